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

async function restartedAfter(days: number) {
  const clock = new ManualClock();
  const store = await MemoryStore.open(clock);
  const before = createPipeline(store, { clock });
  const events = [proposed(0, { type: METADATA_EVENT_TYPE, data: Buffer.from('{"$maxAge":86400}') })];
  const limit: StreamAppend = { streamId: metadataStreamOf('aging'), events, expectedVersion: ANY, change: 'set' };
  await before.append(transaction([limit]), signal);
  await before.stop();
  clock.advance(days * DAY);
  const pipeline = createPipeline(store, { clock });
  onTestFinished(async () => {
    await pipeline.stop();
    await store.close();
  });
  return { clock, append: (streamId: string) => pipeline.append(transaction([part(streamId, [1])]), signal) };
}

it('within the maximum clock step, events are accepted at once', async () => {
  const { append } = await restartedAfter(30);
  expect(await append('aging')).toMatchObject([{ duplicate: false }]);
});

it('beyond it, a stream with a maximum age refuses events until event time follows the clock', async () => {
  const { clock, append } = await restartedAfter(31);
  await expect(append('aging')).rejects.toThrow(/"aging" would get an old time.*--max-clock-step/);
  expect(await append('lasting')).toMatchObject([{ duplicate: false }]);
  clock.advance(15 * MINUTE);
  expect(await append('aging')).toMatchObject([{ duplicate: false }]);
});
