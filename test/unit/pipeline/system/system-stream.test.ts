// Folding a system stream into memory.
import { expect, it, onTestFinished, vi } from 'vitest';
import { notServing } from '../../../../src/domain/errors.ts';
import { SystemStream } from '../../../../src/pipeline/system/system-stream.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import type { CallerPipeline } from '../../../../src/pipeline/event-pipeline.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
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

/** Follows a stream of two events. Reads fail while `world.failure` is set. */
async function following(failure: Error | null) {
  const store = await MemoryStore.open();
  const pipeline = createPipeline(store);
  const clock = new ManualClock();
  await append(pipeline, '$group-s', 1, 2);
  await store.awaitLinearizable(signal);
  const world = { failure, folded: Array<string>() };
  const readStream = store.readStream.bind(store);
  store.readStream = (...query) => {
    if (world.failure !== null) throw world.failure;
    return readStream(...query);
  };
  const fold = ({ type }: { readonly type: string }): void => {
    if (type === '$t13') throw new Error('a defect');
    world.folded.push(type);
  };
  const reports = { logger: { ...silentLogger, info: vi.fn(), warn: vi.fn() }, onProblem: vi.fn(), onFatal: vi.fn() };
  const stream = new SystemStream(store, '$group-s', fold, clock, reports);
  onTestFinished(async () => {
    stream.stop();
    await pipeline.stop();
  });
  return { pipeline, clock, world, reports, stream };
}

it('reports failed reads, and then passes on each event once and in order', async () => {
  const { pipeline, clock, world, reports, stream } = await following(notServing('a snapshot is arriving'));
  await append(pipeline, '$other', 3);
  await append(pipeline, '$group-s', 4, 5);
  expect(reports.logger.info.mock.calls).toMatchObject([['cannot follow the stream $group-s; retrying', {}]]);
  world.failure = null;
  clock.advance(100);
  await stream.folded(3, signal);
  await append(pipeline, '$group-s', 6);
  await stream.current(signal);
  expect(world.folded).toEqual(['$t1', '$t2', '$t4', '$t5', '$t6']);
  expect(stream.nextRevision).toBe(5);
  expect(reports.onProblem.mock.calls).toEqual([['does not serve (a snapshot is arriving)'], [null]]);
});

it('passes on new events while the store cannot be read', async () => {
  const { pipeline, world, reports, stream } = await following(null);
  await stream.settled();
  world.failure = notServing('clients hold all memory for reads');
  await append(pipeline, '$group-s', 3);
  await stream.folded(2, signal);
  expect(world.folded).toEqual(['$t1', '$t2', '$t3']);
  expect(reports.onProblem).not.toHaveBeenCalled();
});

it.each([null, new Error('a defect')])('stops on a bug in the fold, or in a read: %s', async (failure) => {
  const { pipeline, reports, stream } = await following(failure);
  await append(pipeline, '$group-s', 13);
  await expect(stream.folded(2, signal)).rejects.toThrow('internal error');
  await expect(stream.current(signal)).rejects.toThrow('internal error');
  expect(reports.onFatal.mock.calls).toEqual([[new Error('a defect')]]);
  expect(reports.onProblem).toHaveBeenLastCalledWith('cannot follow the stream $group-s: internal error');
});
