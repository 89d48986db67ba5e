// `graveyar copy` from RocksDB to a real database and back, with servers on each of the three.
import { expect, it, onTestFinished } from 'vitest';
import { live, seenBy, withServer } from '../../support/client/lived-store.ts';
import { graveyar } from '../../support/cql/keyspace-servers.ts';
import { TestDatabase } from '../../support/cql/test-database.ts';
import { eventually } from '../../support/eventually.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { MAIN } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const database = new TestDatabase();

it('moves a store to a keyspace and back', { timeout: 900_000 }, async () => {
  const directory = await temporaryDirectory();
  onTestFinished(() => directory.remove());
  const { flags: place, url } = await database.newKeyspace();
  const [first, last] = [`${directory.path}/first`, `${directory.path}/last`];
  const [before, { clusterId }] = await withServer(first, [], async (client, { log }) => {
    await live(client);
    await eventually('space to be reclaimed', () => log.some(({ message }) => message === 'space reclaimed'));
    return [await seenBy(client), await client.cluster.status()] as const;
  });
  expect(await graveyar(MAIN, 'check', first)).toContain('removed for good');

  await graveyar(MAIN, 'copy', '--from', first, '--to', url, '--keep-identity');
  const back = ['copy', '--from', url, '--to', last, '--keep-identity'];
  const flags = ['--storage', 'cql', ...place, '--authentication', '--port', String(await freePorts(1))];
  const after = await withServer('unused', flags, async (client) => {
    expect(await seenBy(client)).toEqual(before);
    await expect(graveyar(MAIN, ...back)).rejects.toThrow('stop all its servers');
    await graveyar(MAIN, ...back, '--partial');
    expect(await client.append('deleted', [{ type: 'again' }])).toMatchObject({ firstRevision: 3000 });
    return seenBy(client);
  });

  await graveyar(MAIN, ...back);
  expect(await graveyar(MAIN, 'check', last)).toContain('is sound');
  await withServer(last, ['--authentication'], async (client) => {
    expect(await seenBy(client)).toEqual(after);
    expect(await client.cluster.status()).toMatchObject({ clusterId });
  });
});
