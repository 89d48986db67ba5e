/**
 * Answers finite reads. Clients expect an empty answer where our own API refuses: beyond the end of
 * a stream or of the store.
 */
import { isStoreError, streamTombstoned } from '../../../domain/errors.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { decodeRetention } from '../../../domain/removal/retention.ts';
import { readMetadataRules, subjectOf, withTruncation } from '../../../domain/removal/stream-metadata.ts';
import { isSystemEvent } from '../../../domain/system-events.ts';
import { wireEvents } from '../../../storage/record/wire-events.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import type { AllRead, CallerPipeline, EventBatch } from '../../../pipeline/event-pipeline.ts';
import type { ReadResp } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { headRevision } from '../append/run-append.ts';
import { positionsOf } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import type { Positions } from '../values/position.ts';
import { writeStreamName } from '../../../wire/kurrent/stream-name.ts';
import { answer, EventAnswers } from './event-answers.ts';
import type { Answers } from './event-answers.ts';
import { EventMessages } from './event-messages.ts';
import { fieldSearch, inIndex } from './indexes.ts';
import { namedStart } from './named-start.ts';
import type { ReadRequest } from './read-request.ts';

type Request<Kind> = Extract<ReadRequest, { kind: Kind }> & { readonly positions: Positions };

/** What one read works with. */
interface Reading {
  readonly parts: StoreParts;
  /** The pipeline with the caller's rights. */
  readonly pipeline: CallerPipeline;
  readonly answers: EventAnswers;
  readonly signal: AbortSignal;
}

/** KurrentDB reads a stream in pages of this many revisions. */
const KURRENT_PAGE_EVENTS = 32;

const LOCAL = { kind: 'local' } as const;

/** Returns the messages of a read. */
export async function readAnswers(
  parts: StoreParts,
  asked: Extract<ReadRequest, { kind: 'all' | 'stream' | 'derived' }>,
  signal: AbortSignal,
  call: ServedCall,
): Promise<Answers> {
  const pipeline = parts.pipelineOf(call);
  const request = { positions: await positionsOf(parts, signal), ...asked };
  const answers = new EventAnswers(pipeline, request, signal, request.kind === 'all');
  const reading = { parts, pipeline, answers, signal };
  if (request.kind === 'stream') return streamAnswers(reading, request);
  return request.kind === 'all' ? allAnswers(reading, request) : derivedAnswers(reading, request);
}

async function* allAnswers({ parts, pipeline, answers, signal }: Reading, request: Request<'all'>): Answers {
  if (request.read === null) return;
  const { index } = request;
  const all = await inStore(request.read, request, pipeline, signal);
  if (all === null) return;
  const filter = index?.field === undefined ? all.filter : await fieldSearch(index.field, parts, signal);
  const batches =
    index === null
      ? pipeline.readAll(all, signal)
      : inIndex(index, pipeline.readAll({ ...all, filter, limit: null }, signal), all.limit ?? Infinity);
  for await (const batch of untilEnd(batches, parts.warn)) yield* answers.encode(batch);
  request.positions.checkStart();
}

/** A short read is one load, and its answer one write. */
async function* streamAnswers(reading: Reading, request: Request<'stream'>): Answers {
  const { read, wantsLastRevision } = request;
  const { pipeline, answers, signal } = reading;
  try {
    const loaded = subjectOf(read.streamId) === null ? await pipeline.loadStream(read, signal) : null;
    if (loaded === null || loaded.batch === null) {
      yield* streamedAnswers(reading, request, loaded !== null);
      return;
    }
    const { batch, lastRevision } = loaded;
    for (const first of firstRevisionAnswers(request, batch.lastRevision - batch.count + 1, false)) yield first;
    yield* answers.encode(batch, { closing: wantsLastRevision ? lastRevisionContent(lastRevision) : undefined });
  } catch (error) {
    if (isStoreError(error) && error.is('STREAM_TOMBSTONED')) throw streamTombstoned(read.streamId);
    if (!isStoreError(error) || !error.is('STREAM_NOT_FOUND')) throw error;
    yield notFound(read.streamId);
  }
}

/** Answers a read that does not fit into a load, or whose load has found no event. */
async function* streamedAnswers(reading: Reading, request: Request<'stream'>, foundNone: boolean): Answers {
  const { parts, pipeline, answers, signal } = reading;
  const { read, wantsLastRevision } = request;
  const subject = subjectOf(read.streamId);
  let isEmpty = subject === null;
  if (subject !== null) {
    // This checks the permission, and whether the stream is tombstoned.
    const document = await pipeline.metadata(subject, read.consistency, signal);
    yield* metadataAnswers(parts.pipeline, request, document?.deleted === false, signal);
  } else if (!foundNone) {
    // The load has already waited for the consistency.
    for await (const batch of pipeline.readStream({ ...read, consistency: LOCAL }, signal)) {
      if (isEmpty) yield* firstRevisionAnswers(request, batch.lastRevision - batch.count + 1, false);
      isEmpty = false;
      yield* answers.encode(batch);
    }
  }
  if (!wantsLastRevision) return;
  const last = await headRevision(parts.pipeline, read.streamId, signal);
  // The .NET client waits for a message, also if the stream was deleted during the read.
  if (isEmpty) yield* last === null ? [notFound(read.streamId)] : firstRevisionAnswers(request, last + 1, true);
  if (last !== null) yield answer(lastRevisionContent(last));
}

function lastRevisionContent(revision: number): ReadResp['content'] {
  return { $case: 'lastStreamPosition', lastStreamPosition: BigInt(revision) };
}

/**
 * KurrentDB tells where a stream's events begin if the first page of a forwards read is empty. For
 * a read without events, `first` is the stream's next revision.
 */
function firstRevisionAnswers(
  { read, wantsLastRevision }: Request<'stream'>,
  first: number,
  isEmpty: boolean,
): Uint8Array[] {
  const gap = first - (read.fromRevision ?? 0);
  const gapMin = isEmpty ? 1 : Math.min(KURRENT_PAGE_EVENTS, read.limit ?? Infinity);
  if (!wantsLastRevision || read.direction === 'backwards' || read.limit === 0 || gap < gapMin) return [];
  return [answer({ $case: 'firstStreamPosition', firstStreamPosition: BigInt(first) })];
}

/** `isLive`: the stream that the metadata describes is not deleted. */
async function* metadataAnswers(
  unguarded: CallerPipeline,
  request: Request<'stream'>,
  isLive: boolean,
  signal: AbortSignal,
): Answers {
  const out = new EventMessages({ pipeline: unguarded, form: request, signal });
  for await (const { wire } of unguarded.readStream(request.read, signal)) {
    for (const { event } of wireEvents(wire)) {
      // An inherited event is not metadata, and the right to read metadata does not cover it.
      if (!isSystemEvent(event)) continue;
      await out.addListed(isLive ? withoutDeletion(event) : event);
      yield out.take();
    }
  }
}

/** Clients change metadata by writing back what they read, which must not delete a stream again. */
function withoutDeletion(event: RecordedEvent): RecordedEvent {
  if (!readMetadataRules(event.data).deletes) return event;
  return { ...event, data: withTruncation(event.data, String(decodeRetention(event.metadata).removedBelow)) };
}

/** Such a stream exists once the caller can see an event of it. */
async function* derivedAnswers(
  { parts, pipeline, answers, signal }: Reading,
  { read, filter, wantsLastRevision, positions, named }: Request<'derived'>,
): Answers {
  const { direction, limit, consistency, fromRevision } = read;
  // There is nothing after the end, or before the start.
  const isEmpty = named === null && fromRevision === (direction === 'forwards' ? Number.MAX_SAFE_INTEGER : 0);
  const whole = { direction, from: null, limit, filter, consistency };
  const all = isEmpty ? null : await inStore(whole, { named, positions }, pipeline, signal);
  let exists = false;
  if (all !== null) {
    for await (const batch of untilEnd(pipeline.readAll(all, signal), parts.warn)) {
      exists = true;
      yield* answers.encode(batch);
    }
  }
  positions.checkStart();
  if (exists && !wantsLastRevision) return;
  const newest = { direction: 'backwards', from: null, limit: 1, filter, consistency } as const;
  for await (const { lastPosition } of pipeline.readAll(newest, signal)) {
    exists = true;
    if (wantsLastRevision) yield answer(lastRevisionContent(positions.numbering(read.streamId).write(lastPosition)));
  }
  if (!exists) yield notFound(read.streamId);
}

/** Returns the read from the place that the client has named, or null if nothing is before it. */
async function inStore(
  whole: AllRead,
  { named, positions }: Pick<Request<'all'>, 'named' | 'positions'>,
  pipeline: CallerPipeline,
  signal: AbortSignal,
): Promise<AllRead | null> {
  const read = whole.includeSystem === true ? { ...whole, importedEnd: positions.importedEnd } : whole;
  if (named === null) return read;
  const bound = read.direction === 'forwards' ? 'at' : 'backwards';
  const position = await namedStart({ pipeline, positions, filter: read.filter, signal }, named, bound);
  return position < 0 ? null : { ...read, from: { kind: 'position', position } };
}

async function* untilEnd(
  batches: AsyncIterable<EventBatch>,
  warn: StoreParts['warn'],
): AsyncGenerator<EventBatch, void, undefined> {
  try {
    yield* batches;
  } catch (error) {
    if (!isStoreError(error) || !error.is('BEYOND_END')) throw error;
    warn('a read got no events, because its position is beyond the end; it may be from another store', error.details);
  }
}

function notFound(streamId: string): Uint8Array {
  return answer({ $case: 'streamNotFound', streamNotFound: { streamIdentifier: writeStreamName(streamId) } });
}
