/**
 * Finds the place after which a new consumer group begins.
 */
import type { GroupSource } from '../../../domain/consumer-group.ts';
import type { StoreIdentity } from '../../../domain/store-identity.ts';
import type { AllRead, EventPipeline, SubscriptionStart } from '../../../pipeline/event-pipeline.ts';
import { visibilityOf } from './event-source.ts';
import type { SourceParts } from './event-source.ts';
import type { GroupDefinition } from '../state/records.ts';
import { eventFrom, lastEvent, LINEARIZABLE } from '../../../pipeline/read/stream-reads.ts';

/**
 * Where a consumer group begins. `time`: with the first event created at or after it. `revision`:
 * with this revision of its stream, which need not exist yet.
 */
export type GroupStart =
  | SubscriptionStart
  | { readonly kind: 'time'; readonly micros: number }
  | { readonly kind: 'revision'; readonly revision: number };

/**
 * The place before the first event to deliver; null when that is the first of all. Rejects as a
 * subscription with the same start does, for example with BEYOND_END.
 */
export async function startPlace(
  parts: SourceParts,
  definition: Pick<GroupDefinition, 'source' | 'aclNames' | 'webhook'>,
  start: GroupStart,
  store: StoreIdentity | undefined,
  signal: AbortSignal,
): Promise<number | null> {
  const { pipeline } = parts;
  const { source } = definition;
  // Also checks the filter, the place and the store.
  const checked = start.kind === 'time' || start.kind === 'revision' ? END : start;
  const next = await nextPosition(pipeline, source, checked, store, signal);
  if (start.kind === 'revision') return before(start.revision);
  if (start.kind === 'beginning') return null;
  if (start.kind === 'after') return start.value;
  if (source.kind === 'stream') return placeInStream(pipeline, source.streamId, start, signal);
  // Starting at a hidden or unrelated event would reveal when that event was created.
  const visibility = visibilityOf(parts, definition);
  const events = visibility === null ? { filter: null, includeSystem: true } : { ...source, visibility };
  const first = start.kind === 'time' ? await positionAtTime(pipeline, events, start.micros, signal) : null;
  return before(first ?? next);
}

const END: SubscriptionStart = { kind: 'end' };

/** The first position that a subscription with this start examines. */
async function nextPosition(
  pipeline: EventPipeline,
  source: GroupSource,
  start: SubscriptionStart,
  store: StoreIdentity | undefined,
  signal: AbortSignal,
): Promise<number> {
  for await (const message of pipeline.subscribe({ ...source, start, store }, signal)) {
    if (message.kind === 'confirmed') return message.nextPosition;
  }
  return 0;
}

/** The position of the first of these events created at or after a time; null: there is none. */
async function positionAtTime(
  pipeline: EventPipeline,
  events: Pick<AllRead, 'filter' | 'includeSystem' | 'visibility'>,
  micros: number,
  signal: AbortSignal,
): Promise<number | null> {
  const from = { kind: 'time', micros } as const;
  const read = { ...events, direction: 'forwards', from, limit: 1 } as const;
  for await (const { lastPosition } of pipeline.readAll({ ...read, consistency: LINEARIZABLE }, signal)) {
    return lastPosition;
  }
  return null;
}

/** Returns the last revision that the stream has before this start, or null if it has none. */
export async function placeInStream(
  pipeline: EventPipeline,
  streamId: string,
  start: Extract<GroupStart, { readonly kind: 'end' | 'time' }>,
  signal: AbortSignal,
): Promise<number | null> {
  const last = await lastEvent(pipeline, streamId, signal);
  if (last === null) return null;
  if (start.kind === 'end' || last.createdAt < start.micros) return last.revision;
  // Times never go back, so the first event of that time is found by halving.
  let low = 0;
  let high = last.revision;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const event = await eventFrom(pipeline, streamId, middle, signal);
    if (event === null || event.createdAt >= start.micros) high = middle;
    else low = event.revision + 1;
  }
  return before(low);
}

function before(place: number): number | null {
  return place === 0 ? null : place - 1;
}
