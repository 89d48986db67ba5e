// A projection that is a little behind gets the same events from memory as from the store.
import { expect, it, vi } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { RecentAppends } from '../../../src/jobs/projections/recent-appends.ts';
import { Scene } from '../../support/projections/scene.ts';
import { add, collected, collecting } from '../../support/projections/scripts.ts';

const REMOVALS: [string, (client: GraveyarClient) => Promise<unknown>, number[]][] = [
  ['a deletion', (client) => client.deleteStream('a'), [3, 4]],
  ['a truncation', (client) => client.setStreamMetadata('a', { truncateBefore: 1 }), [2, 3, 4]],
  ['an erasure', (client) => client.eraseEvents('a', [1], { reason: 'asked' }), [1, 3, 4]],
  [
    'a maximum count from before',
    (client) => add(client, 'short', 5).then(() => add(client, 'short', 6)),
    [1, 2, 3, 6, 4],
  ],
];

async function fallBehind(client: GraveyarClient): Promise<void> {
  await client.setStreamMetadata('short', { maxCount: 1 });
  await client.serverProjections.create('p', collecting('fromAll()'));
  await collected(client, 'p');
  await client.serverProjections.stop('p');
  await add(client, 'a', 1);
  await add(client, 'a', 2);
  await add(client, 'b', 3);
}

it('needs no read of the store', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await fallBehind(client);
  const readAll = vi.spyOn(scene.store, 'readAll');
  await client.serverProjections.start('p');
  expect(await collected(client, 'p')).toEqual([1, 2, 3]);
  expect(readAll).not.toHaveBeenCalled();
});

it.each(REMOVALS)('misses what %s has removed', async (_, remove, expected) => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await fallBehind(client);
  await remove(client);
  await add(client, 'b', 4);
  await client.serverProjections.start('p');
  expect(await collected(client, 'p')).toEqual(expected);
});

it('answers only for what fits into its memory, and has no gap', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const recent = new RecentAppends(scene.store, 20_000);
  const stop = scene.store.onApplied((appends) => recent.add(appends));
  const count = async (from: number, end: number) => (await recent.since(from, end))?.length;
  for (const n of [0, 1, 2]) await add(client, 'a', n);
  await scene.store.waitForApplied(3, AbortSignal.timeout(60_000));
  expect([await count(0, 3), await count(1, 3), await count(1, 4)]).toEqual([undefined, 2, undefined]);
  stop();
  for (const n of [3, 4]) await add(client, 'a', n);
  await scene.store.waitForApplied(5, AbortSignal.timeout(60_000));
  for await (const chunk of scene.store.readAll(4, 'forwards')) recent.add(chunk);
  expect([await count(2, 5), await count(4, 5)]).toEqual([undefined, 1]);
});

it('gets a state that is not cached with a load, which concurrent reads share', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead({ memory: 1 });
  await fallBehind(client);
  await client.serverProjections.start('p');
  await collected(client, 'p');
  const readStream = vi.spyOn(scene.store, 'readStream');
  await add(client, 'b', 4);
  expect(await collected(client, 'p')).toEqual([1, 2, 3, 4]);
  expect(readStream).not.toHaveBeenCalled();
});
