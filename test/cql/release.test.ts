// A keyspace of the release 0e67bb42 on a real Cassandra: its servers are replaced one by one, it
// opens whole, and a copy moves it to the layout of a new keyspace.
import { randomUUID } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../src/client/index.ts';
import { startCassandra } from '../support/cql/cassandra-server.ts';
import { freePorts } from '../support/processes/free-ports.ts';
import { MAIN, runGraveyar, startServerProcess } from '../support/processes/server-process.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { plain } from '../support/releases/run-release.ts';

const OLD = checkOutRelease('0e67bb42').main;
const TAGGED = { kind: 'query', query: { items: [{ types: ['tick'], tags: ['even'] }] } } as const;
const FIRST = { id: randomUUID(), type: 'first' };

async function graveyar(main: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runGraveyar(args, { main, timeoutMillis: 200_000 });
  if (code !== 0) throw new Error(`graveyar ${args.join(' ')}: ${stdout}${stderr}`);
  return stdout;
}

async function serve(main: string, flags: readonly string[]) {
  const own = ['--storage', 'cql', ...flags, '--port', String(await freePorts(1))];
  const server = await startServerProcess({ main, dataDirectory: 'unused', flags: own });
  const client = new GraveyarClient(server.address, { discover: false, deadlineMillis: 120_000 });
  const stop = async (): Promise<void> => {
    client.close();
    await server.stop();
  };
  onTestFinished(stop);
  return { client, stop };
}

/** Writes every kind of key: the type has more pages than a root of schema 3 takes. */
async function write(client: GraveyarClient, name: string): Promise<void> {
  const ticks = (length: number, bytes: number) =>
    Array.from({ length }, (_, n) => ({ type: 'tick', data: 'x'.repeat(bytes), tags: n % 2 === 0 ? ['even'] : [] }));
  await Promise.all(Array.from({ length: 140 }, (_, n) => client.append(`${name}-${n}`, ticks(2, 1500))));
  for (let append = 0; append < 2; append += 1) await client.append(`${name}-long`, ticks(3000, 1));
  await client.setStreamMetadata(`${name}-long`, { truncateBefore: 5900 });
  await client.deleteStream(`${name}-1`);
  await client.deleteStream(`${name}-2`, { tombstone: true });
}

async function seenBy(client: GraveyarClient): Promise<unknown> {
  const streams = await Array.fromAsync(client.listStreams());
  return {
    streams,
    some: await Array.fromAsync(client.listStreams({ prefix: 'old-1', pageSize: 7 })),
    all: await plain(client.readAll()),
    tagged: await plain(client.readAll({ filter: TAGGED, direction: 'backwards' })),
    byStream: await Promise.all(streams.map(({ streamId }) => plain(client.readStream(streamId)))),
    repeated: (await client.append('first', [FIRST])).firstPosition,
  };
}

it('serves a keyspace of 0e67bb42 beside its servers, and after them', { timeout: 900_000 }, async () => {
  const database = await startCassandra();
  onTestFinished(() => database.stop());
  const { address, datacenter } = database;
  const newPlace = () => {
    const keyspace = `test_${randomUUID().replaceAll('-', '')}`;
    const flags = ['--cql-contact-points', address, '--cql-datacenter', datacenter, '--cql-keyspace', keyspace];
    return { flags, url: `cql://${address}/${keyspace}?datacenter=${datacenter}` };
  };
  const [earlier, later] = [newPlace(), newPlace()];
  await graveyar(OLD, 'cql', 'init', ...earlier.flags, '--create-keyspace', '1');
  const first = await serve(OLD, earlier.flags);
  await first.client.append('first', [FIRST]);
  await write(first.client, 'old');
  const written = await seenBy(first.client);

  // A new server follows an old leader. Then it leads, and an old server follows it.
  await graveyar(MAIN, 'cql', 'init', ...earlier.flags);
  const second = await serve(MAIN, [...earlier.flags, '--cql-accept-unsynced', '--reclaim-rate', '0']);
  expect(await seenBy(second.client)).toEqual(written);
  await write(second.client, 'forwarded');
  await first.stop();
  await second.client.append('led', [{ type: 'led' }]);
  const third = await serve(OLD, earlier.flags);
  await write(third.client, 'new');
  const mixed = await seenBy(second.client);
  expect(await seenBy(third.client)).toEqual(mixed);
  expect(await second.client.cluster.status()).toMatchObject({ role: 'leader', risks: ['unsynced-database'] });
  await expect(graveyar(MAIN, 'check', earlier.url)).rejects.toThrow('stop all its servers');
  await third.stop();
  await second.stop();
  expect(await graveyar(MAIN, 'check', earlier.url)).toContain('is sound');

  await graveyar(MAIN, 'cql', 'init', ...later.flags, '--create-keyspace', '1');
  await expect(graveyar(OLD, 'cql', 'check', ...later.flags)).rejects.toThrow('start the newer version');
  await graveyar(MAIN, 'copy', '--from', earlier.url, '--to', later.url, '--keep-identity');
  expect(await graveyar(MAIN, 'check', later.url)).toContain('is sound');
  expect(await seenBy((await serve(MAIN, later.flags)).client)).toEqual(mixed);
});
