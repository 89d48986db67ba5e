// A server that starts long after its newest event gives events old times at first. Readers judge
// ages by the clock, so such events must not be acknowledged in a stream with a maximum age.
import { expect, it, onTestFinished } from 'vitest';
import type { StreamAppend } from '../../../../src/domain/append.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf } from '../../../../src/domain/removal/stream-metadata.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import { ANY, part, proposed, transaction } from '../../../support/events.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';

const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;
const { signal } = new AbortController();

function limitOf(streamId: string, document = '{"$maxAge":86400}', id = 0): StreamAppend {
  const events = [proposed(id, { type: METADATA_EVENT_TYPE, data: Buffer.from(document) })];
  return { streamId: metadataStreamOf(streamId), events, expectedVersion: ANY, change: 'set' };
}

async function restartedAfter(days: number) {
  const clock = new ManualClock();
  const store = await MemoryStore.open(clock);
  const before = createPipeline(store, { clock });
  await before.append(transaction([limitOf('aging')]), signal);
  await before.stop();
  clock.advance(days * DAY);
  const pipeline = createPipeline(store, { clock });
  onTestFinished(async () => {
    await pipeline.stop();
    await store.close();
  });
  return {
    clock,
    append: (streamId: string) => pipeline.append(transaction([part(streamId, [1])]), signal),
    limit: (...limit: Parameters<typeof limitOf>) => pipeline.append(transaction([limitOf(...limit)]), signal),
  };
}

it('within the maximum clock step, events are accepted at once', async () => {
  const { append } = await restartedAfter(30);
  expect(await append('aging')).toMatchObject([{ duplicate: false }]);
});

it('beyond it, a stream with a maximum age refuses events until event time follows the clock', async () => {
  const { clock, append } = await restartedAfter(31);
  await expect(append('aging')).rejects.toThrow(/"aging" could get an old time.*--max-clock-step/);
  expect(await append('lasting')).toMatchObject([{ duplicate: false }]);
  clock.advance(15 * MINUTE);
  expect(await append('aging')).toMatchObject([{ duplicate: false }]);
});

it('meanwhile, a stream with events gets no first maximum age, which could remove them at once', async () => {
  const { append, limit } = await restartedAfter(31);
  await append('lasting');
  await expect(limit('lasting')).rejects.toThrow(/"lasting" could get an old time.*--max-clock-step/);
  await limit('lasting', '{"$maxCount":5}');
  await limit('empty');
  await limit('aging', '{"$maxAge":172800}', 1);
});
