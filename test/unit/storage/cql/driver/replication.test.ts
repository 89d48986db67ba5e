// What a session does after a change of the replication. `test/acceptance/cql/outage.test.ts`
// changes it on real nodes.
import { Client, types } from 'cassandra-driver';
import { expect, it, onTestFinished, vi } from 'vitest';
import { CqlConnection } from '../../../../../src/storage/cql/driver/cql-connection.ts';
import type { CqlConsistency } from '../../../../../src/storage/cql/driver/cql-connection.ts';
import { followReplication } from '../../../../../src/storage/cql/driver/replication.ts';

type Counts = Readonly<Record<string, string>>;

const INFO = { isSchemaInAgreement: true, queriedHost: '', triedHosts: {} };
const UNAVAILABLE = 0x1000;

/** Only a read of all replicas finds the record. Other tables say whether all were asked. */
async function changed(recorded: Counts, present: Counts, consistency: CqlConsistency = 'quorum') {
  const database = { isNodeDown: false };
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(Client.prototype, 'connect').mockResolvedValue();
  vi.spyOn(Client.prototype, 'execute').mockImplementation((query, _, options) => {
    const asksAll = options?.consistency === types.consistencies.all;
    if (asksAll && database.isNodeDown) return Promise.reject(Object.assign(new Error(), { code: UNAVAILABLE }));
    const row = { asksAll, replication: present, claim: JSON.stringify(recorded) };
    const rows = query.includes('FROM control') && !asksAll ? [] : [row];
    return Promise.resolve({ rows, info: INFO, wasApplied: () => true });
  });
  const place = { contactPoints: ['127.0.0.1'], port: 1, datacenter: 'a', keyspace: 'shop' };
  const session = await CqlConnection.connect({ ...place, consistency, timeoutMillis: 600_000 });
  const other = session.withOwnQueues();
  const advice = await followReplication(session);
  const asksAll = async () => (await other.read('SELECT value FROM state', []))[0]?.['asksAll'];
  return { database, advice, asksAll };
}

it('says nothing of the same replication in another order', async () => {
  const { advice, asksAll } = await changed({ a: '1', b: '2' }, { b: '2', a: '1' });
  expect([advice, await asksAll()]).toEqual([null, false]);
});

it.each<[Counts, Counts, CqlConsistency, boolean]>([
  [{ a: '1' }, { a: '2' }, 'quorum', false],
  [{ a: '1' }, { a: '3' }, 'quorum', true],
  [{ a: '2' }, { a: '3' }, 'quorum', false],
  [{ a: '3' }, { a: '4' }, 'quorum', false],
  [{ a: '3' }, { a: '5' }, 'quorum', true],
  [{ a: '3' }, { a: '2' }, 'quorum', false],
  [{ a: '3' }, { a: '3', b: '3' }, 'quorum', true],
  [{ a: '3' }, { a: '3', b: '3' }, 'local-quorum', false],
])('advises a repair after %j became %j; with %s, it asks all replicas: %s', async (from, to, consistency, all) => {
  const { advice, asksAll } = await changed(from, to, consistency);
  expect(advice).toContain('run a full repair');
  expect(await asksAll()).toBe(all);
});

it('asks a majority while a node is down', async () => {
  const { database, asksAll } = await changed({ a: '3' }, { a: '5' });
  database.isNodeDown = true;
  expect(await asksAll()).toBe(false);
  database.isNodeDown = false;
  expect(await asksAll()).toBe(true);
});
