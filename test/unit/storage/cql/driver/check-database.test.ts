// The checks for databases that the tests cannot start: old or unsafe ones. Their answers are
// imitated. `test/acceptance/cluster/cassandra.system.test.ts` has the other checks, and
// `test/acceptance/cli/scylla.test.ts` those of ScyllaDB.
import { expect, it } from 'vitest';
import { checkDatabase } from '../../../../../src/storage/cql/driver/check-database.ts';
import { asFailure } from '../../../../../src/storage/cql/driver/driver-failure.ts';
import { SCHEMA_VERSION } from '../../../../../src/storage/cql/driver/schema.ts';

const FORMAT = { version: SCHEMA_VERSION };
const FIT = { release_version: '4.1.0', value: 'batch' };

const failure = (code: number, message = ''): Error => asFailure(Object.assign(new Error(message), { code })) as Error;

/** Checks a database whose second server differs from a fit one. */
function check(second: Partial<typeof FIT>, acceptsUnsynced = false): Promise<unknown> {
  return checkDatabase(
    {
      keyspace: 'shop',
      read: (_, [name]) => Promise.resolve(name === 'scylla_local' ? [] : [FORMAT]),
      readExpected: () => Promise.resolve([FORMAT]),
      readEach: () => Promise.resolve(new Map(Object.entries({ a: FIT, b: { ...FIT, ...second } }))),
      write: () => Promise.resolve(),
      swap: () => Promise.resolve({ applied: false, row: null }),
    },
    { cqlAcceptUnsynced: acceptsUnsynced, cqlAcceptOldScylla: false },
  );
}

it('needs Cassandra 4.1 on every server', async () => {
  await expect(check({ release_version: '5.0-rc1' })).resolves.toBeDefined();
  await expect(check({ release_version: '4.0.17' })).rejects.toThrow('server b runs Cassandra 4.0.17');
  await expect(check({ release_version: '4.0.17' }, true)).rejects.toThrow('Cassandra 4.0.17');
});

it('needs a synced commit log on every server', async () => {
  await expect(check({ value: 'group' })).resolves.toBeDefined();
  await expect(check({ value: 'periodic' })).rejects.toThrow(/server b .* cassandra.yaml/);
  await expect(check({ value: 'periodic' }, true)).resolves.toBeDefined();
});

it('does not conclude from "unavailable" that nothing was done', () => {
  expect(failure(0x1000)).toMatchObject({ outcome: 'unknown' });
});
