/**
 * Implements the pipeline's interface on top of the SDK, so the contract suites of the pipeline
 * also run over gRPC, through client, wire and server. Converts SDK errors back to store errors,
 * and encodes batches again.
 */
import type {
  GraveyarClient,
  NewEvent,
  RecordedEvent,
  SubscriptionTarget as ClientTarget,
} from '../../../src/client/index.ts';
import {
  AppendConditionFailedError,
  BeyondEndError,
  EventIdConflictError,
  GraveyarError,
  InvalidArgumentError,
  OverloadedError,
  StreamNotFoundError,
  StreamTombstonedError,
  WrongExpectedVersionError,
} from '../../../src/client/index.ts';
import type { Expected } from '../../../src/client/new-event.ts';
import type { Append, AppendResult, ExpectedVersion, StreamAppend } from '../../../src/domain/append.ts';
import type { ErasureRequest } from '../../../src/domain/removal/erasure.ts';
import { StoreError, streamTombstoned } from '../../../src/domain/errors.ts';
import { ReadResponse } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { readDocument } from '../../../src/domain/removal/metadata-document.ts';
import type {
  AllRead,
  EventBatch,
  EventPipeline,
  ReadConsistency,
  StreamRead,
  SubscriptionMessage,
  SubscriptionTarget,
} from '../../../src/pipeline/event-pipeline.ts';

/** A pipeline behind the client's connection. `stopServer` becomes its `stop`. */
export function pipelineOver(client: GraveyarClient, stopServer: () => Promise<void>): EventPipeline {
  return {
    identity: null,
    awaitsImport: () => Promise.resolve(false),
    forks: () => Promise.resolve([]),
    move: { state: null },
    records: () => {
      throw new Error('no client can read records');
    },
    append: (append, signal) => translated(runAppend(client, append, signal), signal),
    appendSequence: () => Promise.reject(new Error('the contracts send no sequences')),
    readStream: (read, signal) =>
      batches(client.readStream(read.streamId, { ...readOptions(read), ...from(read.fromRevision), signal }).batches()),
    readAll: (read, signal) => batches(client.readAll({ ...allOptions(read), signal }).batches()),
    loadStream: () => Promise.resolve(null),
    loadAll: () => Promise.resolve(null),
    subscribe: (target, signal) =>
      messages(client.subscribe(clientTarget(target), { signal, store: 'any' }).messages()),
    listStreams: async (query, signal) => {
      // Page tokens are opaque to clients, so find the first page after `after` by listing.
      const consistency = clientConsistency(query.consistency);
      const streams = [];
      for await (const stream of client.listStreams({ prefix: query.prefix, consistency, pageSize: 1000, signal })) {
        if (query.after !== null && Buffer.compare(Buffer.from(stream.streamId), Buffer.from(query.after)) <= 0)
          continue;
        if (streams.length === query.limit) return { streams, next: streams.at(-1)?.streamId ?? null };
        streams.push(stream);
      }
      return { streams, next: null };
    },
    metadata: async (streamId, consistency, signal) => {
      const options = { consistency: clientConsistency(consistency), signal };
      const { metadata, revision, deleted } = await client.streamMetadata(streamId, options);
      return revision === null
        ? null
        : {
            data: Buffer.from(JSON.stringify(metadata)),
            revision,
            deleted,
            removedBelow: metadata.truncateBefore ?? 0,
          };
    },
    stop: stopServer,
  };
}

function runAppend(client: GraveyarClient, append: Append, signal: AbortSignal): Promise<readonly AppendResult[]> {
  const [only] = append.streams;
  const { erasure } = append.streams.at(-1) ?? {};
  if (only !== undefined && erasure !== undefined) return eraseEvents(client, only, erasure, signal);
  if (only?.change !== undefined) return changeStream(client, only, signal);
  if (only !== undefined && append.streams.length === 1 && append.condition === null) {
    const options = { expectedVersion: expectedOf(only.expectedVersion), signal };
    return client.append(only.streamId, only.events.map(newEvent), options).then((result) => [result]);
  }
  const parts = append.streams.map((part) => ({
    streamId: part.streamId,
    events: part.events.map(newEvent),
    expectedVersion: expectedOf(part.expectedVersion),
  }));
  if (append.condition === null) return client.transaction(parts, { signal });
  const { query, afterPosition } = append.condition;
  const condition = afterPosition === null ? { query } : { query, afterPosition };
  return client.transaction(parts, { condition, signal });
}

/** Erases through the SDK. An erasure after a deletion is one call. */
async function eraseEvents(
  client: GraveyarClient,
  { expectedVersion, change }: StreamAppend,
  { streamId, ranges, reason }: ErasureRequest,
  signal: AbortSignal,
): Promise<readonly AppendResult[]> {
  const options = { reason, expectedVersion: expectedOf(expectedVersion), signal };
  const position =
    change === undefined
      ? await client.eraseEvents(streamId, ranges ?? 'all', options)
      : await client.eraseStream(streamId, { ...options, tombstone: change === 'tombstone' });
  return [{ firstRevision: 0, lastRevision: 0, firstPosition: position, lastPosition: position, duplicate: false }];
}

/** Changes a stream's metadata through the SDK methods for it. */
async function changeStream(
  client: GraveyarClient,
  { streamId, events, expectedVersion, change }: StreamAppend,
  signal: AbortSignal,
): Promise<readonly AppendResult[]> {
  const subject = streamId.slice('$$'.length);
  const options = { expectedVersion: expectedOf(expectedVersion), signal };
  if (change !== 'set') {
    const position = await client.deleteStream(subject, { ...options, tombstone: change === 'tombstone' });
    return [{ firstRevision: 0, lastRevision: 0, firstPosition: position, lastPosition: position, duplicate: false }];
  }
  const { maxCount, maxAgeSeconds, truncateBefore, custom } = readDocument(events[0]?.data ?? new Uint8Array(0));
  const metadata = {
    ...(maxCount === null ? {} : { maxCount }),
    ...(maxAgeSeconds === null ? {} : { maxAgeSeconds }),
    ...(truncateBefore === null ? {} : { truncateBefore }),
    custom: JSON.parse(custom) as Record<string, unknown>,
  };
  const revision = await client.setStreamMetadata(subject, metadata, options);
  return [{ firstRevision: revision, lastRevision: revision, firstPosition: 0, lastPosition: 0, duplicate: false }];
}

function newEvent(event: NewEvent): NewEvent {
  return event;
}

function readOptions(read: StreamRead | AllRead): {
  direction: 'forwards' | 'backwards';
  consistency: ReturnType<typeof clientConsistency>;
  limit?: number;
} {
  const { direction, limit } = read;
  return { direction, consistency: clientConsistency(read.consistency), ...(limit === null ? {} : { limit }) };
}

function from(value: number | null): { from?: number } {
  return value === null ? {} : { from: value };
}

function allOptions(read: AllRead): Parameters<GraveyarClient['readAll']>[0] & object {
  const filter = read.filter === null ? {} : { filter: read.filter };
  if (read.from?.kind === 'time') return { ...readOptions(read), ...filter, from: { createdAt: read.from.micros } };
  return { ...readOptions(read), ...filter, ...from(read.from?.position ?? null) };
}

function clientConsistency(
  consistency: ReadConsistency,
): 'linearizable' | 'local' | { readonly atLeastPosition: number } {
  return consistency.kind === 'at-least' ? { atLeastPosition: consistency.position } : consistency.kind;
}

function clientTarget(target: SubscriptionTarget): ClientTarget {
  const { start } = target;
  const after = start.kind === 'beginning' ? {} : { after: start.kind === 'end' ? ('end' as const) : start.value };
  if (target.kind === 'stream') return { stream: target.streamId, ...after };
  return target.filter === null ? after : { filter: target.filter, ...after };
}

function batchOf(events: readonly RecordedEvent[]): EventBatch {
  const wire = ReadResponse.encode({
    events: events.map((event) => {
      const { id, type, contentType, streamId, revision, position, createdAt, erased } = event;
      const [data, metadata, tags] = [Buffer.from(event.data), Buffer.from(event.metadata), [...event.tags]];
      return { id, type, data, contentType, metadata, tags, streamId, revision, position, createdAt, erased };
    }),
  }).finish();
  const last = events.at(-1);
  if (last === undefined) throw new Error('a batch must have events');
  return { wire, count: events.length, lastRevision: last.revision, lastPosition: last.position };
}

async function* batches(source: AsyncIterable<readonly RecordedEvent[]>): AsyncGenerator<EventBatch> {
  try {
    for await (const events of source) yield batchOf(events);
  } catch (error) {
    throw storeError(error);
  }
}

async function* messages(
  source: ReturnType<ReturnType<GraveyarClient['subscribe']>['messages']>,
): AsyncGenerator<SubscriptionMessage> {
  try {
    for await (const message of source) {
      if (message.kind === 'events') yield { kind: 'events', batch: batchOf(message.events) };
      else if (message.kind === 'confirmed') yield { ...message, nextPosition: message.nextPosition ?? 0 };
      else yield message;
    }
  } catch (error) {
    throw storeError(error);
  }
}

async function translated<T>(call: Promise<T>, signal: AbortSignal): Promise<T> {
  try {
    return await call;
  } catch (error) {
    // The SDK rejects with the signal's reason; the pipeline has an error code for it.
    if (signal.aborted) throw new StoreError('CANCELLED', 'aborted', { reason: 'the signal' }, { cause: error });
    throw storeError(error);
  }
}

function storeError(error: unknown): unknown {
  if (!(error instanceof GraveyarError)) return error;
  const { message } = error;
  if (error instanceof InvalidArgumentError) {
    return new StoreError('INVALID_ARGUMENT', message, { field: error.field, limit: error.limit });
  }
  if (error instanceof WrongExpectedVersionError) {
    const { streamId, expected, actualRevision } = error;
    return new StoreError('WRONG_EXPECTED_VERSION', message, { streamId, expected, actualRevision });
  }
  if (error instanceof EventIdConflictError) {
    const { streamId, eventId, revision, reason } = error;
    return new StoreError('EVENT_ID_CONFLICT', message, { streamId, eventId, revision, reason });
  }
  if (error instanceof AppendConditionFailedError) {
    const { position, afterPosition } = error;
    return new StoreError('APPEND_CONDITION_FAILED', message, { position, afterPosition });
  }
  if (error instanceof StreamNotFoundError) {
    return new StoreError('STREAM_NOT_FOUND', message, { streamId: error.streamId });
  }
  if (error instanceof BeyondEndError) {
    const { streamId, requested, end } = error;
    return new StoreError('BEYOND_END', message, { streamId, requested, end });
  }
  if (error instanceof StreamTombstonedError) return streamTombstoned(error.streamId);
  if (error instanceof OverloadedError) {
    return new StoreError('OVERLOADED', message, { queue: error.queue, limit: error.limit });
  }
  if (error.code === 'UNAVAILABLE' || error.code === 'NOT_SERVING') {
    return new StoreError('NOT_SERVING', message, { reason: message });
  }
  return new StoreError('OUTCOME_UNKNOWN', message, { reason: message });
}

/** Converts an expected version of the domain to the SDK's form. */
function expectedOf(version: ExpectedVersion): Expected {
  return version.kind === 'revision' ? version.revision : version.kind;
}
