// A keyspace of the release 0e67bb42 on a real database: it opens whole after a full stop,
// and a copy moves it to the layout of a new keyspace.
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { graveyar, serve } from '../../support/cql/keyspace-servers.ts';
import { TestDatabase } from '../../support/cql/test-database.ts';
import { MAIN } from '../../support/processes/server-process.ts';
import { checkOutRelease } from '../../support/releases/checkout.ts';
import { plain } from '../../support/releases/run-release.ts';

const OLD = checkOutRelease('0e67bb42').main;
const TAGGED = { kind: 'query', query: { items: [{ types: ['tick'], tags: ['even'] }] } } as const;
const ADVICE = /runs a release before 0\.7\.0.*upgrade all members to 0\.8\.0 first/;
const FIRST = { id: randomUUID(), type: 'first' };

const database = new TestDatabase();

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

it('serves a keyspace of 0e67bb42 after its servers, and not beside them', { timeout: 900_000 }, async () => {
  const earlier = await database.newKeyspace(OLD);
  const first = await serve(OLD, earlier.flags);
  await first.client.append('first', [FIRST]);
  await write(first.client, 'old');
  const written = await seenBy(first.client);

  await graveyar(MAIN, 'cql', 'init', ...earlier.flags);
  const flags = [...earlier.flags, '--cql-accept-unsynced', '--reclaim-rate', '0'];
  await expect(serve(MAIN, flags)).rejects.toThrow(ADVICE);
  expect(await seenBy(first.client)).toEqual(written);
  await first.stop();
  const second = await serve(MAIN, flags);
  expect(await seenBy(second.client)).toEqual(written);

  // An old server that starts later is named, and the new one keeps serving.
  const third = await serve(OLD, earlier.flags);
  await expect.poll(() => JSON.stringify(second.log)).toMatch(ADVICE);
  await write(second.client, 'new');
  const extended = await seenBy(second.client);
  expect(await second.client.cluster.status()).toMatchObject({ role: 'leader', risks: ['unsynced-database'] });
  await expect(graveyar(MAIN, 'check', earlier.url)).rejects.toThrow('stop all its servers');
  await third.stop();
  await second.stop();
  expect(await graveyar(MAIN, 'check', earlier.url)).toContain('is sound');

  const later = await database.newKeyspace();
  await expect(graveyar(OLD, 'cql', 'check', ...later.flags)).rejects.toThrow('start the newer version');
  await graveyar(MAIN, 'copy', '--from', earlier.url, '--to', later.url, '--keep-identity');
  expect(await graveyar(MAIN, 'check', later.url)).toContain('is sound');
  expect(await seenBy((await serve(MAIN, later.flags)).client)).toEqual(extended);
});
