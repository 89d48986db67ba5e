// Folding a system stream into memory.
import { expect, it, onTestFinished } from 'vitest';
import { notServing } from '../../../../src/domain/errors.ts';
import { SystemStream } from '../../../../src/pipeline/system/system-stream.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import type { CallerPipeline } from '../../../../src/pipeline/event-pipeline.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';
import { eventId } from '../../../support/events.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const { signal } = new AbortController();

async function append(pipeline: CallerPipeline, streamId: string, ...ids: number[]): Promise<void> {
  const empty = new Uint8Array(0);
  const events = ids.map((id) => {
    return { id: eventId(id), type: `$t${id}`, data: empty, contentType: '', metadata: empty, tags: [] };
  });
  await pipeline.append({ streams: [{ streamId, events, expectedVersion: { kind: 'any' } }], condition: null }, signal);
}

it('passes on each event once and in order, existing and new ones, even after failed reads', async () => {
  const store = await MemoryStore.open();
  const pipeline = createPipeline(store);
  const clock = new ManualClock();
  await append(pipeline, '$group-s', 1, 2);
  let failures = 0;
  const readStream = store.readStream.bind(store);
  store.readStream = (...query) => {
    if (failures-- > 0) throw notServing('a snapshot is arriving');
    return readStream(...query);
  };
  const folded: string[] = [];
  const stream = new SystemStream(store, '$group-s', ({ type }) => folded.push(type), clock);
  onTestFinished(async () => {
    stream.stop();
    await pipeline.stop();
  });
  await stream.settled();
  expect(folded).toEqual(['$t1', '$t2']);

  failures = 2;
  await append(pipeline, '$other', 3);
  await append(pipeline, '$group-s', 4, 5);
  const done = stream.folded(3, signal);
  while (failures >= 0) {
    await new Promise(setImmediate);
    clock.advance(100);
  }
  await done;
  await append(pipeline, '$group-s', 6);
  await stream.current(signal);
  expect(folded).toEqual(['$t1', '$t2', '$t4', '$t5', '$t6']);
  expect(stream.nextRevision).toBe(5);
});
