/**
 * Rejects requests whose positions belong to another store. The positions of an ancestor are valid
 * up to the fork.
 */
import type { Append, StreamAppend } from '../domain/append.ts';
import { StoreError } from '../domain/errors.ts';
import { subjectOfPart } from '../domain/removal/decide-metadata.ts';
import { readDocument } from '../domain/removal/metadata-document.ts';
import { forksIn, isSameStore, LINEAGE_STREAM, sharedWith } from '../domain/store-identity.ts';
import type { ForkPoint, StoreIdentity } from '../domain/store-identity.ts';
import { defined } from '../lib/assert.ts';
import type { StoreReads } from '../storage/ports/store-reads.ts';
import type { AllRead, StreamRead, SubscriptionTarget } from './event-pipeline.ts';
import { awaitCatchUp } from './read/consistency.ts';
import type { ConsistencyParts } from './read/consistency.ts';

/** The newest event that a caller has seen: a revision of a stream, or else a position. */
interface SeenPlace {
  readonly streamId: string | null;
  readonly place: number;
}

/** Returns what the caller of a read has seen, or null if the start of the read does not tell. */
export function seenByRead(read: StreamRead | AllRead): SeenPlace | null {
  const before = read.direction === 'forwards' ? 1 : 0;
  if (!('streamId' in read))
    return read.from?.kind === 'position' ? { streamId: null, place: read.from.position - before } : null;
  return read.fromRevision === null ? null : { streamId: read.streamId, place: read.fromRevision - before };
}

/** Like {@link seenByRead}. */
export function seenBySubscriber(target: SubscriptionTarget): SeenPlace | null {
  const { start } = target;
  return start.kind === 'after'
    ? { streamId: target.kind === 'all' ? null : target.streamId, place: start.value }
    : null;
}

/** What a caller has seen in a store that it names. */
export interface Origin {
  readonly expected: StoreIdentity;
  readonly seen: SeenPlace | null;
}

/**
 * Returns what an append relies on from stores other than `actual`. The list is nearly always
 * empty.
 */
export function foreignOrigins({ streams, condition, checks = [], store }: Append, actual: StoreIdentity): Origin[] {
  const origins: Origin[] = [];
  for (const part of streams) {
    if (part.store !== undefined && !isSameStore(part.store, actual)) {
      for (const seen of seenByPart(part)) origins.push({ expected: part.store, seen });
    }
  }
  if (store === undefined || isSameStore(store, actual)) return origins;
  const checked = checks.flatMap((check) => seenByPart({ ...check, events: [] }));
  const places = [
    ...streams.flatMap(seenByPart),
    ...checked,
    { streamId: null, place: condition?.afterPosition ?? -1 },
  ];
  return [...origins, ...places.map((seen) => ({ expected: store, seen }))];
}

/**
 * Returns the expected revision, and the last one that the part erases or truncates. The value -1
 * stands for no revision.
 */
function seenByPart(part: StreamAppend): SeenPlace[] {
  const { expectedVersion, erasure, change, events } = part;
  const streamId = subjectOfPart(part);
  const expected = expectedVersion.kind === 'revision' ? expectedVersion.revision : -1;
  if (change !== 'set') return [{ streamId, place: Math.max(expected, erasure?.ranges?.at(-1)?.[1] ?? -1) }];
  const truncated = events.map(({ data }) => ({ streamId, place: (readDocument(data).truncateBefore ?? 0) - 1 }));
  // The expected revision is that of the metadata stream.
  return [{ streamId: part.streamId, place: expected }, ...truncated];
}

/**
 * Rejects with STORE_CHANGED unless this store is `expected`, or descends from it and has what the
 * caller has seen there. Rejects with NOT_SERVING when this member has no store yet.
 */
export async function checkOrigin(
  parts: ConsistencyParts,
  expected: StoreIdentity,
  seen: SeenPlace | null,
  signal: AbortSignal,
): Promise<void> {
  const { store } = parts;
  const actual = store.identity;
  if (actual === null) {
    const reason = 'this member belongs to no cluster yet';
    throw new StoreError('NOT_SERVING', `${reason}: ask another member, or try again later`, { reason });
  }
  if (isSameStore(expected, actual)) return;
  if (!store.caughtUp) await awaitCatchUp(parts, signal);
  const refusal = await refusalOfOrigin(store, actual, await readForks(store), { expected, seen });
  if (refusal !== null) throw refusal;
}

/**
 * Rejects with STORE_CHANGED if a caller that names no store may have seen an event that a restore
 * or a fork has lost.
 */
export async function checkUnknownOrigin(
  parts: ConsistencyParts,
  seen: SeenPlace | null,
  signal: AbortSignal,
): Promise<void> {
  const { store } = parts;
  if (seen === null) return;
  if (!store.caughtUp) await awaitCatchUp(parts, signal);
  const [earliest] = (await readForks(store)).toSorted((a, b) => a.position - b.position);
  if (earliest === undefined || (await positionOf(store, seen)) < earliest.position) return;
  const what = seen.streamId === null ? 'position' : 'revision';
  const message =
    `the store was restored or forked at position ${earliest.position}, so ${what} ${seen.place} may refer to an event that was lost: ` +
    `pass the store identity that you saved with it, or set anyStore to continue although events may be skipped`;
  const actual = defined(store.identity, 'the identity of a store with a fork');
  throw new StoreError('STORE_CHANGED', message, { expected: earliest.parent, actual });
}

/**
 * Returns STORE_CHANGED, or null if this store has kept what was seen in the other one. The store
 * must have caught up; `actual` and `forks` are its own.
 */
export async function refusalOfOrigin(
  store: StoreReads,
  actual: StoreIdentity,
  forks: readonly ForkPoint[],
  { expected, seen }: Origin,
): Promise<StoreError | null> {
  const shared = sharedWith(forks, expected);
  if (shared !== null && (await positionOf(store, seen)) < shared) return null;
  const what = typeof seen?.streamId === 'string' ? 'revision' : 'position';
  const changed =
    shared === null && expected.clusterId !== actual.clusterId
      ? `this ${what} was recorded from another store`
      : `the store was restored or forked after this ${what} was recorded`;
  const found = `this is cluster ${actual.clusterId}, lineage ${actual.lineage}`;
  const kept = shared === null ? '' : `, which shares the earlier history only below position ${shared}`;
  const message = `${changed}: ${found}${kept}; the ${what} is not valid here`;
  return new StoreError('STORE_CHANGED', message, { expected, actual });
}

/** Returns the forks in the applied state, oldest first. */
export function readForks(store: Pick<StoreReads, 'readStream'>): Promise<readonly ForkPoint[]> {
  return forksIn(store.readStream(LINEAGE_STREAM, 0, 'forwards'));
}

/** Returns the position of the seen event, or a later position if the event is forgotten. */
async function positionOf(store: StoreReads, seen: SeenPlace | null): Promise<number> {
  if (seen === null || seen.place < 0) return -1;
  const { streamId, place } = seen;
  if (streamId === null) return place;
  const position = await store.positionOf(streamId, place);
  if (position !== null) return position;
  const head = (await store.loadForDecision({ streams: new Map([[streamId, []]]) })).heads.get(streamId);
  return head !== undefined && place <= head.lastRevision ? head.lastPosition : Infinity;
}
