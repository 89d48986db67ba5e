// The time up to which a leader calls its store complete.
import { expect, it, onTestFinished } from 'vitest';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { storeTime } from '../../../src/pipeline/store-time.ts';
import type { StoreTimeParts } from '../../../src/pipeline/store-time.ts';
import { append } from '../../support/events.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';

const { signal } = new AbortController();

async function leaderWithEvent(): Promise<StoreTimeParts & { readonly clock: ManualClock }> {
  const clock = new ManualClock();
  const store = await MemoryStore.open();
  const pipeline = createPipeline(store, { clock });
  onTestFinished(() => pipeline.stop());
  await pipeline.append(append('s', [1]), signal);
  await store.awaitLinearizable(signal);
  return { store, pipeline, clock, leadership: { leader: () => ({ self: true }) } as StoreTimeParts['leadership'] };
}

it('never passes an event that has its time, but is not committed yet', async () => {
  const parts = await leaderWithEvent();
  const { store, pipeline, clock } = parts;
  const commit = store.commit.bind(store);
  const begun = Promise.withResolvers<undefined>();
  const released = Promise.withResolvers<undefined>();
  store.commit = (group, epoch) => {
    begun.resolve(undefined);
    return released.promise.then(() => commit(group, epoch));
  };
  const appended = pipeline.append(append('s', [2]), signal);
  await begun.promise;
  const asked = storeTime(parts, signal);
  await yieldToEventLoop();
  clock.advance(3_000);
  expect(await asked.finally(() => released.resolve(undefined))).toBe(0);
  await appended;
  expect(await storeTime(parts, signal)).toBe(clock.micros - 1);
});

it('ignores a jump of the clock, as the times of events do', async () => {
  const parts = await leaderWithEvent();
  const before = parts.clock.micros;
  const pipeline = createPipeline(parts.store, { clock: parts.clock });
  onTestFinished(() => pipeline.stop());
  parts.clock.micros += 365 * 86_400e6;
  expect(await storeTime({ ...parts, pipeline }, signal)).toBe(before - 1);
});
