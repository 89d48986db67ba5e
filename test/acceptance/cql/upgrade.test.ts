// On a real database, servers of the last release are replaced one by one, and then come back,
// while a client appends. Keyspaces of earlier releases open after a full stop.
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { graveyar, serve, untilLeading } from '../../support/cql/keyspace-servers.ts';
import type { KeyspaceServer } from '../../support/cql/keyspace-servers.ts';
import { TestDatabase } from '../../support/cql/test-database.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { MAIN } from '../../support/processes/server-process.ts';
import { checkOutRelease, LAST_RELEASE, RELEASES } from '../../support/releases/checkout.ts';
import { plain } from '../../support/releases/run-release.ts';

const TAGGED = { kind: 'query', query: { items: [{ types: ['made'], tags: ['kept'] }] } } as const;
const STREAMS = 40;

const database = new TestDatabase();

/** Creates streams, extends those of earlier rounds, and removes events in every way. */
async function write({ client }: KeyspaceServer, round: number): Promise<void> {
  const event = { type: 'made', data: { round }, tags: ['kept'] };
  const expectedVersion = round === 0 ? 'no-stream' : round - 1;
  await Promise.all(
    Array.from({ length: STREAMS }, async (_, n) => {
      await client.append(`item-${round}-${n}`, [event, event], { expectedVersion: 'no-stream' });
      await client.append(`item-all-${n}`, [event], { expectedVersion });
    }),
  );
  await client.append(`item-${round}-0`, [{ ...event, data: 'x'.repeat(300_000) }]);
  await client.setStreamMetadata(`item-${round}-1`, { truncateBefore: 1 });
  await client.deleteStream(`item-${round}-2`);
  const position = await client.eraseEvents('item-all-0', [round], { reason: 'a test' });
  // A wait fails beside an older server.
  await expect.poll(async () => (await client.cluster.erasure(position)).done, { timeout: 300_000 }).toBe(true);
}

async function seenBy({ client }: KeyspaceServer) {
  const streams = await Array.fromAsync(client.listStreams({ prefix: 'item-' }));
  return {
    streams,
    tagged: await plain(client.readAll({ filter: TAGGED })),
    byStream: await Promise.all(streams.map(({ streamId }) => plain(client.readStream(streamId)))),
  };
}

/** Appends numbers until the returned function is called. That rejects if any append has failed. */
function keepAppending(servers: readonly KeyspaceServer[]): () => Promise<number[]> {
  const addresses = servers.map(({ address }) => address);
  const client = new GraveyarClient(addresses, { deadlineMillis: 120_000 });
  onTestFinished(() => client.close());
  const done = new AbortController();
  const acknowledged: number[] = [];
  const failure = (async () => {
    for (let number = 0; !done.signal.aborted; number++) {
      const expectedVersion = number === 0 ? 'no-stream' : number - 1;
      await client.append('numbers', [{ type: 'counted', data: number }], { expectedVersion });
      acknowledged.push(number);
    }
  })().catch((error: unknown) => error);
  return async () => {
    done.abort();
    expect(await failure).toBeUndefined();
    return acknowledged;
  };
}

it.each(RELEASES.slice(2, -1))('a keyspace of %s opens whole after a full stop', { timeout: 900_000 }, async (name) => {
  const { main } = checkOutRelease(name);
  const { flags, url } = await database.newKeyspace(main);
  const old = await serve(main, flags);
  await write(old, 0);
  const seen = await seenBy(old);
  // A killed server stays listed.
  old.kill('SIGKILL');
  await old.exited;

  const current = await serve(MAIN, flags);
  expect(await seenBy(current)).toEqual(seen);
  await write(current, 1);
  expect((await seenBy(current)).streams).toHaveLength(seen.streams.length + STREAMS - 1);
  await current.stop();
  await expect
    .poll(() => graveyar(MAIN, 'check', url).catch(String), { timeout: 120_000, interval: 2000 })
    .toContain('is sound');
});

it('upgrades from the last release and goes back, and no append fails', { timeout: 900_000 }, async () => {
  const old = checkOutRelease(LAST_RELEASE).main;
  const { flags, url } = await database.newKeyspace(old);
  const ports = await freePorts(2);
  const start = (main: string, turn: number): Promise<KeyspaceServer> =>
    serve(main, [...flags, '--name', `server-${turn % 2}`, '--port', String(ports[turn % 2])]);
  let leader = await start(old, 0);
  await untilLeading(leader);
  let follower = await start(old, 1);
  const finish = keepAppending([leader, follower]);
  await write(follower, 0);
  let seen = await seenBy(leader);

  for (const [turn, main] of [MAIN, MAIN, old, old].entries()) {
    expect(await leader.stop()).toMatchObject({ code: 0 });
    leader = follower;
    await untilLeading(leader);
    follower = await start(main, turn);
    expect(await seenBy(follower)).toEqual(seen);
    await write(follower, turn + 1);
    const before = seen;
    seen = await seenBy(leader);
    expect(seen.streams).toHaveLength(before.streams.length + STREAMS - 1);
    expect(await seenBy(follower)).toEqual(seen);
  }

  const acknowledged = await finish();
  for (const server of [follower, leader]) {
    expect(await Array.fromAsync(server.client.readStream('numbers'), (event) => event.json())).toEqual(acknowledged);
    await server.stop();
  }
  expect(await graveyar(MAIN, 'check', url)).toContain('is sound');
});
