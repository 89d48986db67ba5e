/**
 * A pipeline whose answers the test chooses, for behavior that the real one shows only by chance:
 * slow answers, failures, answers out of order. Other calls throw.
 */
import type { Append, AppendResult } from '../../../src/domain/append.ts';
import type { EventBatch, EventPipeline } from '../../../src/pipeline/event-pipeline.ts';
import { ReadResponse } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { eventId } from '../events.ts';

function notExpected(): never {
  throw new Error('not expected by the test');
}

/** A pipeline with the given methods. Loads do not fit, and all others throw. */
export function scriptedPipeline(given: Partial<EventPipeline>): EventPipeline {
  return {
    identity: null,
    awaitsImport: () => Promise.resolve(false),
    forks: () => Promise.resolve([]),
    move: { state: null },
    append: notExpected,
    appendSequence: notExpected,
    readStream: notExpected,
    readAll: notExpected,
    loadStream: () => Promise.resolve(null),
    loadAll: () => Promise.resolve(null),
    subscribe: notExpected,
    listStreams: notExpected,
    metadata: notExpected,
    records: notExpected,
    stop: () => Promise.resolve(),
    ...given,
  };
}

/** An append that waits until the test answers it. */
export interface HeldAppend {
  readonly append: Append;
  readonly signal: AbortSignal;
  /** Answers with this position for the first event. */
  succeed(position: number): void;
  fail(error: Error): void;
}

/**
 * A pipeline that holds every append until the test answers it. `held` lists them in order of
 * arrival.
 */
export function holdingPipeline(): { readonly pipeline: EventPipeline; readonly held: HeldAppend[] } {
  const held: HeldAppend[] = [];
  const append = (asked: Append, signal: AbortSignal): Promise<readonly AppendResult[]> =>
    new Promise((resolve, reject) => {
      const succeed = (position: number): void => resolve([resultAt(position)]);
      held.push({ append: asked, signal, succeed, fail: reject });
    });
  return { pipeline: scriptedPipeline({ append }), held };
}

/** The result of an append with one event. */
export function resultAt(position: number): AppendResult {
  return {
    firstRevision: position,
    lastRevision: position,
    firstPosition: position,
    lastPosition: position,
    duplicate: false,
  };
}

/** A batch with one event at a position, with `bytes` bytes of data. */
export function batchAt(position: number, bytes: number): EventBatch {
  const wire = ReadResponse.encode({
    events: [
      {
        id: eventId(position),
        type: 't',
        data: Buffer.alloc(bytes),
        contentType: '',
        metadata: Buffer.alloc(0),
        tags: [],
        streamId: 's',
        revision: position,
        erased: false,
        position,
        createdAt: 1,
      },
    ],
  }).finish();
  return { wire, count: 1, lastRevision: position, lastPosition: position };
}
