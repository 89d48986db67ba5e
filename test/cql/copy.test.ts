// `graveyar copy` from RocksDB to a real Cassandra and back, with servers on each of the three.
import { randomUUID } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import { live, seenBy, withServer } from '../support/client/lived-store.ts';
import { startCassandra } from '../support/cql/cassandra-server.ts';
import { eventually } from '../support/eventually.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { runGraveyar } from '../support/processes/server-process.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

async function graveyar(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runGraveyar(args, { timeoutMillis: 200_000 });
  if (code !== 0) throw new Error(`graveyar ${args.join(' ')}: ${stderr}`);
  return stdout;
}

it('moves a store to Cassandra and back', { timeout: 900_000 }, async () => {
  const directory = await temporaryDirectory();
  onTestFinished(() => directory.remove());
  const database = await startCassandra();
  onTestFinished(() => database.stop());
  const { address, datacenter } = database;
  const keyspace = `test_${randomUUID().replaceAll('-', '')}`;
  const place = ['--cql-contact-points', address, '--cql-datacenter', datacenter, '--cql-keyspace', keyspace];
  const url = `cql://${address}/${keyspace}?datacenter=${datacenter}`;
  const [first, last] = [`${directory.path}/first`, `${directory.path}/last`];
  await graveyar('cql', 'init', ...place, '--create-keyspace', '1');
  const [before, { clusterId }] = await withServer(first, [], async (client, { log }) => {
    await live(client);
    await eventually('space to be reclaimed', () => log.some(({ message }) => message === 'space reclaimed'));
    return [await seenBy(client), await client.cluster.status()] as const;
  });
  expect(await graveyar('check', first)).toContain('removed for good');

  await graveyar('copy', '--from', first, '--to', url, '--keep-identity');
  const back = ['copy', '--from', url, '--to', last, '--keep-identity'];
  const flags = ['--storage', 'cql', ...place, '--authentication', '--port', String(await freePorts(1))];
  const after = await withServer('unused', flags, async (client) => {
    expect(await seenBy(client)).toEqual(before);
    await expect(graveyar(...back)).rejects.toThrow('stop all its servers');
    await graveyar(...back, '--partial');
    expect(await client.append('deleted', [{ type: 'again' }])).toMatchObject({ firstRevision: 3000 });
    return seenBy(client);
  });

  await graveyar(...back);
  expect(await graveyar('check', last)).toContain('is sound');
  await withServer(last, ['--authentication'], async (client) => {
    expect(await seenBy(client)).toEqual(after);
    expect(await client.cluster.status()).toMatchObject({ clusterId });
  });
});
