// A projection that keeps up gets removed events from memory. One that is behind has a warning.
import { expect, it, vi } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { RecentAppends } from '../../../src/jobs/projections/recent-appends.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { Reclaimer } from '../../../src/storage/reclaim/reclaimer.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { Scene } from '../../support/projections/scene.ts';
import type { Leader } from '../../support/projections/scene.ts';
import { add, collected, collecting, inStatus } from '../../support/projections/scripts.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';

const SCRIPT = collecting('fromCategory("s")');
const REASON = { reason: 'asked' };
const WARNED = [expect.stringContaining('may have missed events')];
/** Each comes with what it leaves of the events 1 and 2. */
const REMOVALS: [string, (client: GraveyarClient, streamId: string) => Promise<unknown>, number[]][] = [
  ['a deletion', (client, id) => client.deleteStream(id), []],
  ['a tombstone', (client, id) => client.deleteStream(id, { tombstone: true }), []],
  ['a truncation', (client, id) => client.setStreamMetadata(id, { truncateBefore: 1 }), [2]],
  ['a maximum count', (client, id) => client.setStreamMetadata(id, { maxCount: 1 }), [2]],
];

const warnings = async (client: GraveyarClient) => (await client.serverProjections.get('p')).warnings;

/** Creates the projection, and runs `meanwhile` while it waits for the commit of the event 0. */
async function whileBusy(leader: Leader, script: string, meanwhile: () => Promise<unknown>): Promise<void> {
  await leader.client.serverProjections.create('p', script);
  const [paused, resumed] = [Promise.withResolvers<null>(), Promise.withResolvers<null>()];
  leader.intercept = (store) => {
    paused.resolve(null);
    return resumed.promise.then(store);
  };
  await add(leader.client, 's-0', 0);
  await paused.promise;
  await meanwhile().finally(() => resumed.resolve(null));
}

it.each(REMOVALS)('gets the events before %s from memory, but not after a reset', async (_, remove, left) => {
  await using scene = await Scene.open();
  const leader = await scene.lead();
  const { client } = leader;
  const readAll = vi.spyOn(scene.store, 'readAll');
  await whileBusy(leader, SCRIPT, async () => {
    await add(client, 's-1', 1, 2);
    await remove(client, 's-1');
    readAll.mockClear();
  });
  expect(await collected(client, 'p')).toEqual([0, 1, 2]);
  expect(readAll).not.toHaveBeenCalled();
  expect(await warnings(client)).toEqual([]);
  await client.serverProjections.reset('p');
  expect(await collected(client, 'p')).toEqual([0, ...left]);
  expect(await warnings(client)).toEqual([]);
});

it('gets no erased event, and each deletion in its place', async () => {
  await using scene = await Scene.open();
  const leader = await scene.lead();
  const { client } = leader;
  const script = collecting('fromCategory("s").foreachStream()').replace('$any', '$deleted(s) { s.all.push(0) }, $any');
  await whileBusy(leader, script, async () => {
    for (const value of [1, 2]) {
      await add(client, 's-1', value);
      await client.deleteStream('s-1');
    }
    await add(client, 's-2', 'Ann Smith', 3);
    await client.eraseEvents('s-2', [0], REASON);
  });
  expect(await collected(client, 'p', 's-1')).toEqual([1, 0, 2, 0]);
  expect(await client.serverProjections.get('p')).toMatchObject({ handledEvents: 6, warnings: [] });
  expect(await scene.holds('Ann Smith')).toBe(false);
});

it('warns if its memory was too small, also on the next leader, until a reset', async () => {
  await using scene = await Scene.open();
  const first = await scene.lead({ memory: 1 });
  await first.client.setStreamMetadata('s-1', { maxCount: 1 });
  await whileBusy(first, collecting('fromAll()'), () => add(first.client, 's-1', 1, 2));
  expect(await collected(first.client, 'p')).toEqual([0, 2]);
  await first.job.close();
  const { client } = await scene.lead();
  expect(await warnings(client)).toEqual(WARNED);
  await client.serverProjections.reset('p');
  await collected(client, 'p');
  expect(await warnings(client)).toEqual([]);
});

it.each(REMOVALS)('warns after a pause only if %s has removed events that it lacks', async (_, remove, left) => {
  const state = await EventState.open(new MemoryKeyValue());
  await using scene = await Scene.open(MemoryStore.over(state));
  const { client } = await scene.lead();
  const nothing = (): Promise<void> => Promise.resolve();
  const parts = {
    clock: systemClock,
    report: () => undefined,
    bytesPerSecond: 0,
    forgetLog: nothing,
    trimLog: nothing,
  };
  const reclaim = () =>
    new Reclaimer({ ...parts, state: state.reclaimable }).pass('full', new AbortController().signal);
  const fill = (streamId: string) => add(client, streamId, 1).then(() => add(client, streamId, 2));
  const pause = async (removed: string, before: (streamId: string) => Promise<unknown>, after = nothing) => {
    await client.serverProjections.stop('p');
    await before(removed);
    await remove(client, removed);
    await after();
    await client.serverProjections.start('p');
    await collected(client, 'p');
    return warnings(client);
  };
  await fill('s-1');
  await client.serverProjections.create('p', SCRIPT);
  await collected(client, 'p');
  expect(await pause('s-1', nothing)).toEqual([]);
  expect(await pause('unrelated', fill, reclaim)).toEqual([]);
  const hidden = await pause('s-2', fill);
  const reclaimed = await pause('s-3', fill, reclaim);
  expect(await collected(client, 'p')).toEqual([1, 2, ...left, ...left]);
  const beforeReset = await pause('s-4', (id) => fill(id).then(() => client.serverProjections.reset('p')));
  expect([hidden, reclaimed, beforeReset]).toEqual([WARNED, WARNED, WARNED]);
  expect(reclaimed).not.toEqual(hidden);
});

it('gets past a fault when the event is deleted', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await client.serverProjections.create('p', collecting('fromAll()', 'throw new Error("no")'));
  await add(client, 'a', 1);
  await inStatus(client, 'p', 'faulted');
  await client.deleteStream('a');
  await client.serverProjections.start('p');
  expect(await collected(client, 'p')).toBeUndefined();
});

it('answers only for what fits into its memory, and has no gap', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const recent = new RecentAppends(1_300);
  const stop = scene.store.onApplied((appends) => recent.add(appends));
  const count = (from: number, end: number) => (from < recent.firstHeld(end) ? undefined : recent.since(from).length);
  for (const n of [0, 1, 2]) await add(client, 'a', n);
  await scene.store.waitForApplied(3, AbortSignal.timeout(60_000));
  expect([count(0, 3), count(1, 3), count(1, 4)]).toEqual([undefined, 2, undefined]);
  stop();
  for (const n of [3, 4]) await add(client, 'a', n);
  await scene.store.waitForApplied(5, AbortSignal.timeout(60_000));
  for await (const chunk of scene.store.readAll(4, 'forwards')) recent.add(chunk);
  expect([count(2, 5), count(4, 5)]).toEqual([undefined, 1]);
});

it('gets a state that is not cached with a load, which concurrent reads share', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead({ memory: 1 });
  await add(client, 'a', 1, 2, 3);
  await client.serverProjections.create('p', collecting('fromAll()'));
  await collected(client, 'p');
  const readStream = vi.spyOn(scene.store, 'readStream');
  await add(client, 'b', 4);
  expect(await collected(client, 'p')).toEqual([1, 2, 3, 4]);
  expect(readStream).not.toHaveBeenCalled();
});

it('warns of a new link whose target is removed, but not of an old one', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const link = () => client.append('links', [{ type: '$>', data: '0@s-1' }]);
  const warnings = () => collected(client, 'p').then(async () => (await client.serverProjections.get('p')).warnings);
  await add(client, 's-1', 1);
  await client.deleteStream('s-1');
  await link();
  await client.serverProjections.create('p', collecting('fromStream("links")'));
  expect(await warnings()).toEqual([]);
  await link();
  expect(await warnings()).toEqual(WARNED);
});
