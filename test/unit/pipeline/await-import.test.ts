// What the pipeline does for imports: sequences of appends, and the times while it awaits them.
import { expect, it, onTestFinished } from 'vitest';
import type { StreamAppend } from '../../../src/domain/append.ts';
import { validateSequence } from '../../../src/domain/validate/validate-sequence.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { part } from '../../support/events.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';
import { expectSubcode } from '../../support/subcodes.ts';

const { signal } = new AbortController();
const at = (createdAt: number, id: number): StreamAppend => ({ ...part('s', [id]), createdAt });
const sequence = (...parts: StreamAppend[]) => ({ streams: parts });

async function awaiting() {
  const clock = new ManualClock();
  const store = await MemoryStore.open(clock);
  onTestFinished(() => store.close());
  /** Each append has a new pipeline, as after a restart or a failover. */
  const append = async (...parts: StreamAppend[]) => {
    const pipeline = createPipeline(store, { clock, append: { awaitsImport: true } });
    try {
      const results = await pipeline.appendSequence(sequence(...parts), signal);
      await store.awaitLinearizable(signal);
      const times = (await Array.fromAsync(store.records(0))).flat().map(({ createdAt }) => createdAt);
      return { results, times, settled: await pipeline.appends.settle(times.at(-1) ?? 0) };
    } finally {
      await pipeline.stop();
    }
  };
  return { now: clock.nowMicros(), append };
}

it('holds the time of the store and of its backups back until an application writes, and never again', async () => {
  const { now, append } = await awaiting();
  await append(part('$users', [1]));
  await append(at(50, 2));
  expect(await append(part('$users', [3]))).toMatchObject({ times: [1, 50, 50], settled: 50 });
  await append(part('s', [4]));
  expect(await append(part('$users', [5]))).toMatchObject({ times: [1, 50, 50, now, now, now], settled: now });
});

it('skips the repeated parts of a sequence, and ends it at a part that cannot have its time', async () => {
  const { now, append } = await awaiting();
  const { results, times } = await append(at(5, 1), at(7, 2), at(5, 1), at(7, 3), at(6, 4), at(8, 5));
  expect(results.map(({ duplicate }) => duplicate)).toEqual([false, false, true, false]);
  expect(times).toEqual([5, 7, 7]);
  await expect(append(at(6, 4))).rejects.toThrow('before the time of the newest event');
  await expectSubcode(append(at(6, 4)), 'TIME_BEFORE_NEWEST');
  await expect(append(at(now + 60_000_001, 4))).rejects.toThrow("ahead of the server's clock");
  expect((await append(at(now + 60_000_000, 4))).times).toEqual([5, 7, 7, now]);
});

it('limits a sequence to 1,000 appends', () => {
  const parts = Array.from({ length: 1001 }, (_, n) => at(1, n));
  expect(validateSequence(sequence(...parts.slice(1))).streams).toHaveLength(1000);
  expect(() => validateSequence(sequence(...parts))).toThrow('1,000');
});

it('finds the positions of a repeated sequence with one read for each event, and few at a time', async () => {
  const store = await MemoryStore.open(new ManualClock());
  const pipeline = createPipeline(store);
  onTestFinished(() => pipeline.stop().then(() => store.close()));
  const append = sequence(...Array.from({ length: 100 }, (_, n) => at(1, n)));
  const first = await pipeline.appendSequence(append, signal);
  await store.awaitLinearizable(signal);
  const positionOf = store.positionOf.bind(store);
  const running: number[] = [];
  let ended = 0;
  store.positionOf = (...place) => {
    running.push(running.length + 1 - ended);
    return positionOf(...place).finally(() => (ended += 1));
  };
  expect(await pipeline.appendSequence(append, signal)).toEqual(
    first.map((result) => ({ ...result, duplicate: true })),
  );
  // The head of the stream has the positions of its first and last event.
  expect([running.length, Math.max(...running)]).toEqual([98, 8]);
});
