/**
 * Finds the answer for a repeated append. The decision knows only the revisions of the existing
 * events, but the caller must also get the positions that it got the first time.
 *
 * Invariant: nothing is changed here, so the next decisions need not wait for the lookups.
 */
import type { AppendResult, StreamAppend } from '../../domain/append.ts';
import type { Duplicate, DuplicatePart } from '../../domain/decide.ts';
import { isStoreError, StoreError } from '../../domain/errors.ts';
import { subjectOfPart } from '../../domain/removal/decide-metadata.ts';
import { mayForget } from '../../domain/removal/kept-ids.ts';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import type { Store } from '../../storage/ports/store.ts';
import type { DecisionOverlay } from './decision-overlay.ts';
import type { InFlightState } from './in-flight-state.ts';

/**
 * A group looks up this many positions of repeated events at a time. A thousand lookups at once
 * delay all other reads, so the leader would count as stalled, and at each retry its successor too.
 */
const LOOKUPS_MAX = 8;

/** Where positions are found. An append leaves `inFlight` only after `store` has applied it. */
export interface PositionSources {
  readonly view: DecisionOverlay;
  readonly inFlight: InFlightState;
  readonly store: Store;
  readonly lookups: ConcurrencyLimit;
}

/** Returns the sources for one group, whose lookups in the store share one limit. */
export function positionSources(view: DecisionOverlay, inFlight: InFlightState, store: Store): PositionSources {
  return { view, inFlight, store, lookups: new ConcurrencyLimit(LOOKUPS_MAX) };
}

/**
 * Finds the revisions and positions that a repeated append got the first time. It never rejects
 * with a StoreError. Call it right after the decision, because later decisions change the view.
 */
export async function locateDuplicate(
  { parts, deletions }: Duplicate,
  sources: PositionSources,
): Promise<readonly AppendResult[] | StoreError> {
  try {
    const located = Promise.all(parts.map((part) => locatePart(part, sources)));
    if (deletions === undefined) return await located;
    const end = located.then((results) => Math.max(...results.map(({ lastPosition }) => lastPosition)));
    const count = deletions.parts.length;
    const found = await Promise.all(deletions.parts.map((part) => locateDeletion(part, end, count, sources)));
    return found.every((result) => result !== null) ? [...(await located), ...found] : deletions.conflict;
  } catch (error) {
    if (isStoreError(error)) return error;
    throw error;
  }
}

async function locatePart(part: DuplicatePart, sources: PositionSources): Promise<AppendResult> {
  const { streamId, firstRevision, lastRevision } = part;
  const first = positionOf(streamId, firstRevision, sources);
  const last = lastRevision === firstRevision ? first : positionOf(streamId, lastRevision, sources);
  const [firstPosition, lastPosition] = await Promise.all([first, last]);
  return { firstRevision, lastRevision, firstPosition, lastPosition, duplicate: true };
}

/**
 * A transaction stores its `count` deletions right after its last event, whose position is
 * `lastEvent`. Resolves with null if the metadata of the stream did not change there, or if the
 * stream still has events from before.
 */
async function locateDeletion(
  part: StreamAppend,
  lastEvent: Promise<number>,
  count: number,
  sources: PositionSources,
): Promise<AppendResult | null> {
  const { view } = sources;
  const subject = subjectOfPart(part);
  const retention = view.retention(subject);
  const { state, forgottenBelow, skippedBelow = 0 } = retention;
  const hasNewEvents = (view.stream(subject)?.head.lastRevision ?? -1) >= forgottenBelow;
  let high = view.stream(part.streamId)?.head.lastRevision;
  const end = await lastEvent;
  if (high === undefined) return null;
  const locate = (revision: number): Promise<AppendResult> =>
    locatePart({ streamId: part.streamId, firstRevision: revision, lastRevision: revision }, sources);
  // A tombstone is final, and the store forgets the metadata events before it.
  if (part.change === 'tombstone') return state === 'tombstoned' ? locate(high) : null;
  if (forgottenBelow === 0) return null;
  // If the first event after the deletion is forgotten, no retry can prove the deletion.
  const ifForgotten = mayForget(subject, retention) ? -1 : undefined;
  if (hasNewEvents && (await positionOf(subject, Math.max(forgottenBelow, skippedBelow), sources, ifForgotten)) < end)
    return null;
  // A binary search finds the first event of the metadata stream after `end`.
  let low = 0;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if ((await positionOf(part.streamId, middle, sources)) > end) high = middle;
    else low = middle + 1;
  }
  const found = await locate(low);
  return found.lastPosition > end && found.lastPosition <= end + count ? found : null;
}

async function positionOf(
  streamId: string,
  revision: number,
  { view, inFlight, store, lookups }: PositionSources,
  ifForgotten?: number,
): Promise<number> {
  const head = view.stream(streamId)?.head;
  if (revision === head?.lastRevision) return head.lastPosition;
  if (revision === 0 && head !== undefined) return head.streamNumber;
  const position =
    inFlight.stream(streamId)?.positionOf(revision) ?? (await lookups.run(() => store.positionOf(streamId, revision)));
  if (position !== null) return position;
  if (ifForgotten !== undefined) return ifForgotten;
  const reason = `stream "${streamId}" was deleted, or these events were removed from it, while the append was checked for duplicates`;
  throw new StoreError('OUTCOME_UNKNOWN', `${reason}; repeat the append`, { reason });
}
