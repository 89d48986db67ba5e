/**
 * Loads the facts that decisions need. Stream heads that are not in memory come from one batched
 * read. Event ids are then looked up for streams that exist; nearly all are known to be new without
 * any read.
 */
import type { DecisionFacts, DecisionNeed, StreamHead } from '../../domain/append.ts';
import type { EventId } from '../../domain/event.ts';
import { KEEP_ALL } from '../../domain/removal/retention.ts';
import type { Retention } from '../../domain/removal/retention.ts';
import { metadataStreamOf } from '../../domain/removal/stream-metadata.ts';
import { defined } from '../../lib/assert.ts';
import type { EventIdIndex, WantedId } from './event-id-index/event-id-index.ts';
import { RecordStub, RemovedRange } from '../record/removed-records.ts';
import type { PageItem } from '../record/removed-records.ts';
import { isForgottenRecord } from './forgotten-records.ts';
import { newestMetadata } from './read/newest-metadata.ts';
import type { RecentHeads } from './recent-heads.ts';
import type { Retentions } from './retentions.ts';
import { itemWith, pageWith, readHeads } from './state-view.ts';
import type { StateView } from './state-view.ts';

/**
 * Records are verified in at most this many concurrent reads, each with at least SHARE_MIN
 * candidates, because repeated events mostly share records.
 */
const READS_AT_ONCE = 16;
const SHARE_MIN = 8;

interface WantedEvent extends WantedId {
  readonly streamId: string;
}

interface Candidate {
  readonly position: number;
  readonly wanted: WantedEvent;
}

/** Access to the event id index. */
interface EventIdSource {
  readonly index: EventIdIndex;
  /** Waits for the write in progress, if any. */
  readonly settle: () => Promise<void> | null;
}

/** Loads what `need` asks for, as specified by `Store.loadForDecision`. Throws STORAGE_CORRUPT. */
export async function loadDecisionFacts(
  view: StateView,
  need: DecisionNeed,
  recent: RecentHeads,
  retentions: Retentions,
  eventIds: EventIdSource,
): Promise<DecisionFacts> {
  const heads = new Map<string, StreamHead>();
  const unknown: string[] = [];
  for (const streamId of need.streams.keys()) {
    const head = recent.get(streamId);
    if (head === undefined) unknown.push(streamId);
    else heads.set(streamId, head);
  }
  const found = unknown.length === 0 ? [] : await readHeads(view.keyValue, unknown);
  for (const [i, streamId] of unknown.entries()) {
    const head = found[i];
    if (head !== null && head !== undefined) heads.set(streamId, head);
  }
  const jumping = need.firstRevisions === undefined ? [] : await loadJumping(view, need.firstRevisions, heads);
  return {
    heads,
    retentions: await loadRetentions(retentions, need),
    documents: await loadDocuments(view, jumping.concat(need.documents ?? []), need, heads),
    revisions: await loadRevisions(view, need, heads, eventIds),
  };
}

/** Returns the streams that may jump and have metadata. Adds their metadata streams to `heads`. */
async function loadJumping(
  view: StateView,
  firstRevisions: ReadonlyMap<string, number>,
  heads: Map<string, StreamHead>,
): Promise<string[]> {
  const streamIds = [...firstRevisions].flatMap(([streamId, revision]) =>
    revision > (heads.get(streamId)?.lastRevision ?? -1) + 1 ? streamId : [],
  );
  const found = streamIds.length === 0 ? [] : await readHeads(view.keyValue, streamIds.map(metadataStreamOf));
  for (const [i, streamId] of streamIds.entries()) {
    const head = found[i] ?? null;
    if (head !== null) heads.set(metadataStreamOf(streamId), head);
  }
  return streamIds.filter((streamId) => heads.has(metadataStreamOf(streamId)));
}

const NO_RETENTIONS: ReadonlyMap<string, Retention> = new Map();
const NO_DOCUMENTS: ReadonlyMap<string, Uint8Array> = new Map();

async function loadRetentions(retentions: Retentions, need: DecisionNeed): Promise<ReadonlyMap<string, Retention>> {
  if (!retentions.any) return NO_RETENTIONS;
  const streamIds = [...need.streams.keys()];
  if (!streamIds.some(retentions.mayLimit)) return NO_RETENTIONS;
  const found = await retentions.of(streamIds);
  return new Map(streamIds.map((streamId, i) => [streamId, found[i] ?? KEEP_ALL]));
}

async function loadDocuments(
  view: StateView,
  streamIds: readonly string[],
  { streams }: DecisionNeed,
  heads: ReadonlyMap<string, StreamHead>,
): Promise<ReadonlyMap<string, Uint8Array>> {
  if (streamIds.length === 0) return NO_DOCUMENTS;
  const documents = new Map<string, Uint8Array>();
  const load = async (streamId: string): Promise<void> => {
    const metadataStream = metadataStreamOf(streamId);
    // Most deleted streams have no metadata. A read for each of them would make all appends wait.
    if (streams.has(metadataStream) && !heads.has(metadataStream)) return;
    const newest = await newestMetadata(view, metadataStream);
    if (newest !== null) documents.set(streamId, newest.event(newest.count - 1).data);
  };
  for (let from = 0; from < streamIds.length; from += READS_AT_ONCE) {
    await Promise.all(streamIds.slice(from, from + READS_AT_ONCE).map(load));
  }
  return documents;
}

/** Finds candidates in the index, and reads their records to see which ones have the id. */
async function loadRevisions(
  view: StateView,
  need: DecisionNeed,
  heads: ReadonlyMap<string, StreamHead>,
  { index, settle }: EventIdSource,
): Promise<Map<string, Map<EventId, number>>> {
  const wanted: WantedEvent[] = [];
  for (const [streamId, { streamNumber }] of heads) {
    for (const event of need.streams.get(streamId) ?? []) wanted.push({ streamId, streamNumber, event });
  }
  const revisions = new Map<string, Map<EventId, number>>();
  if (wanted.length === 0) return revisions;
  const candidates: Candidate[] = [];
  await index.find(wanted, view.end, settle, (i, position) => {
    candidates.push({ position, wanted: defined(wanted[i], 'the wanted event id') });
  });
  if (candidates.length === 0) return revisions;
  candidates.sort((a, b) => a.position - b.position);
  await Promise.all((await sharesOf(view, candidates)).map((share) => verify(view, share, revisions)));
  return revisions;
}

/**
 * Divides ascending candidates among the reads. Those that begin in the same page stay together: it
 * may hold a record of 64 MiB.
 */
async function sharesOf(view: StateView, candidates: readonly Candidate[]): Promise<readonly Candidate[][]> {
  const size = Math.max(SHARE_MIN, Math.ceil(candidates.length / READS_AT_ONCE));
  if (candidates.length <= size) return [[...candidates]];
  const starts = candidates.filter((_, i) => i % size === 0);
  const pages = await Promise.all(starts.map(({ position }) => pageWith(view, position)));
  const shares = Map.groupBy(candidates, (_, i) => pages[Math.floor(i / size)]);
  return [...shares.values()];
}

/**
 * Adds the candidates that have the id. Candidates are in ascending order of positions. An id can
 * occur twice if the first event was removed and forgotten; the newer one counts.
 */
async function verify(
  view: StateView,
  candidates: readonly Candidate[],
  revisions: Map<string, Map<EventId, number>>,
): Promise<void> {
  let item: PageItem | null = null;
  let hasIds = false;
  for (const { position, wanted } of candidates) {
    const { streamId, streamNumber, event } = wanted;
    if (item === null || position >= item.firstPosition + item.count) {
      item = await itemWith(view, position);
      hasIds = await isRecognized(view, item);
    }
    if (item instanceof RemovedRange || !hasIds) continue;
    const ordinal = position - item.firstPosition;
    if (item.streamNumber !== streamNumber || item.eventId(ordinal) !== event.id) continue;
    const ofStream = revisions.getOrInsertComputed(streamId, () => new Map<EventId, number>());
    ofStream.set(event.id, Math.max(ofStream.get(event.id) ?? 0, item.firstRevision + ordinal));
  }
}

/** The ids of a forgotten record must not count, because other members may have reclaimed them. */
async function isRecognized(view: StateView, item: PageItem): Promise<boolean> {
  if (item instanceof RemovedRange || (item instanceof RecordStub && !item.hasIds)) return false;
  return !(await isForgottenRecord(view, item));
}
