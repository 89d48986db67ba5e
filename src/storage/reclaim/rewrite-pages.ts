/**
 * Computes what pages look like without removed records and erased content, and which entries that
 * point to them become surplus.
 */
import { keepsAll } from '../../domain/removal/retention.ts';
import { defined } from '../../lib/assert.ts';
import { writeU32 } from '../../lib/big-endian.ts';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import { withoutErased } from '../record/erase-events.ts';
import { recordAfter } from '../state/forgotten-records.ts';
import { currentItems, readHeads } from '../state/state-view.ts';
import type { FetchedPage, StateView } from '../state/state-view.ts';
import type { PositionRange } from '../state/position-ranges.ts';
import type { ReclaimableState } from '../state/reclaimable-state.ts';
import { IndexTerms } from '../state/index-terms.ts';
import { RECORD_LENGTH_SIZE } from '../record/group.ts';
import type { WriteBatch } from '../key-value/key-value.ts';
import { largeRecordKey, pageKey, readStreamIndexKey, streamHeadKey, streamIndexKey, typeKey } from '../state/keys.ts';
import { INLINE_PAGE_BYTES } from '../record/page.ts';
import { StoredRecord } from '../record/record.ts';
import { recordsIn, RemovedRange, stubOf } from '../record/removed-records.ts';
import type { PageItem, RecordStub } from '../record/removed-records.ts';
import { isExpired, remainsOf } from './remains.ts';
import type { StreamState } from './remains.ts';

const NOTHING = new Uint8Array(0);
/** Few lookups run at once, because each may fetch a large record. */
const LOOKUPS_AT_ONCE = 2;

/** A page before and after. */
export interface PageRewrite {
  readonly position: number;
  readonly before: readonly PageItem[];
  /** The same array as `before` if nothing changes. */
  readonly after: readonly PageItem[];
  /** The tombstoned streams whose last record is gone. */
  readonly endedStreams: readonly string[];
}

/**
 * Plans the removal of everything that can go from the pages. Leaves out pages that were merged
 * into a removed range. Records that do not end below the position `below` stay as they are.
 */
export async function planRemoval(
  state: ReclaimableState,
  pages: readonly FetchedPage[],
  below: number,
): Promise<readonly PageRewrite[]> {
  const view = state.view();
  const now = state.lastCreatedAt();
  const found = await itemsOf(view, pages);
  const streams = await streamStates(
    state,
    view,
    found.flatMap(({ before }) => before),
    now,
  );
  const plans: PageRewrite[] = [];
  const dropped = new Set<string>();
  const mayEnd = async (item: StreamItem): Promise<boolean> =>
    state.partitioning === undefined && isOnlyRecord(view, item, dropped);
  for (const { position, before } of found) {
    const endedStreams: string[] = [];
    let changed = false;
    const after: PageItem[] = [];
    for (const item of before) {
      const left = item.firstPosition + item.count > below ? item : await itemLeft(item, streams, now, mayEnd);
      changed ||= left !== item;
      if (left instanceof RemovedRange && !(item instanceof RemovedRange)) {
        dropped.add(indexNameOf(item));
        const stream = streams.get(item.streamId);
        const lastRevision = item.firstRevision + item.count - 1;
        if (stream?.head?.lastRevision === lastRevision) endedStreams.push(item.streamId);
      }
      const last = after.at(-1);
      if (last instanceof RemovedRange && left instanceof RemovedRange) {
        after[after.length - 1] = RemovedRange.of(last.firstPosition, last.count + left.count, last.createdAt);
        changed = true;
      } else after.push(left);
    }
    plans.push({ position, before, after: changed ? after : before, endedStreams });
  }
  return plans;
}

/**
 * Plans the erasure of content in the pages. Removes no records, because the erasure must find the
 * same pages again after a crash.
 */
export async function planErasure(
  state: ReclaimableState,
  pages: readonly FetchedPage[],
): Promise<readonly PageRewrite[]> {
  const { erasures } = state;
  return (await itemsOf(state.view(), pages)).map(({ position, before }) => {
    const after = before.map((item) => withoutErased(item, erasures));
    const isChanged = after.some((item, i) => item !== before[i]);
    return { position, before, after: isChanged ? after : before, endedStreams: [] };
  });
}

/**
 * The pages before the first large record, or only that one: it may take 64 MiB, so no step has
 * two.
 */
export function upToLargeRecord<T extends Pick<FetchedPage, 'value'>>(pages: readonly T[]): readonly T[] {
  const large = pages.findIndex(({ value }) => value?.length === 0);
  return large === -1 ? pages : pages.slice(0, Math.max(1, large));
}

interface PageItems {
  readonly position: number;
  readonly before: readonly PageItem[];
}

/** The items of the pages that were not merged into a removed range. */
async function itemsOf(view: StateView, pages: readonly FetchedPage[]): Promise<readonly PageItems[]> {
  const found: PageItems[] = [];
  for (const { position, value } of pages) {
    const before = await currentItems(view, position, value);
    if (before.length > 0) found.push({ position, before });
  }
  return found;
}

/** The states of the streams from which something may be removed. */
async function streamStates(
  { retentions, untilVisible }: ReclaimableState,
  view: StateView,
  items: readonly PageItem[],
  now: number,
): Promise<ReadonlyMap<string, StreamState>> {
  const byStream = Map.groupBy(
    items.flatMap((item) => (item instanceof RemovedRange ? [] : item)),
    ({ streamId }) => streamId,
  );
  const streamIds = [...byStream.keys()];
  if (!retentions.any) return new Map();
  const found = await retentions.of(streamIds);
  const affected = streamIds.filter((_, i) => !keepsAll(defined(found[i], 'one each')));
  const heads = await readHeads(view.keyValue, affected);
  await untilVisible(Math.max(-1, ...heads.map((head) => head?.lastPosition ?? -1)));
  // Retentions are read last: an outdated one, applied to newer events, would remove what the
  // current one keeps.
  const current = await retentions.of(affected);
  const forgotten = await retentions.forgottenBelow(affected);
  const lookups = new ConcurrencyLimit(LOOKUPS_AT_ONCE);
  const states = affected.map(async (streamId, i): Promise<[string, StreamState]> => {
    const retention = defined(current[i], 'one each');
    const forgottenBelow = defined(forgotten[i], 'one each');
    const expired = byStream.get(streamId)?.findLast((item) => isExpired(item, retention, now));
    const next = expired && (await lookups.run(() => recordAfter(view, streamId, expired.firstRevision)));
    const expiredRevision = (next && isExpired(next, retention, now) ? next : expired)?.firstRevision;
    return [streamId, { head: heads[i] ?? null, retention, forgottenBelow, expiredRevision }];
  });
  return new Map(await Promise.all(states));
}

/** `mayEnd` says whether a tombstoned stream may lose its head with this record, its last one. */
async function itemLeft(
  item: PageItem,
  streams: ReadonlyMap<string, StreamState>,
  now: number,
  mayEnd: (item: StreamItem) => Promise<boolean>,
): Promise<PageItem> {
  if (item instanceof RemovedRange) return item;
  const stream = streams.get(item.streamId);
  const remains = stream === undefined ? 'everything' : remainsOf(item, stream, now);
  if (remains === 'everything') return item;
  if (remains === 'ids') return stubOf(item, true);
  if (remains === 'place') {
    const isEnded = stream?.retention.state === 'tombstoned' && (await mayEnd(item));
    if (!isEnded) return stubOf(item, false);
  }
  return RemovedRange.of(item.firstPosition, item.count, item.createdAt);
}

/**
 * Whether the stream index has no record of the stream before this one, except for dropped ones.
 */
async function isOnlyRecord(view: StateView, item: StreamItem, dropped: ReadonlySet<string>): Promise<boolean> {
  const { streamNumber, firstRevision } = item;
  const range = { gte: streamIndexKey(streamNumber, 0), lt: streamIndexKey(streamNumber, firstRevision) };
  const before = await view.keyValue.scan(range, { limit: dropped.size + 1, keysOnly: true });
  return before.every(({ key }) => dropped.has(indexNameOf(readStreamIndexKey(key))));
}

type StreamItem = Pick<RecordStub, 'streamNumber' | 'firstRevision'>;

function indexNameOf({ streamNumber, firstRevision }: StreamItem): string {
  return `${streamNumber} ${firstRevision}`;
}

/**
 * Adds the changes of a planned page to a write: the page itself, and entries that point to it.
 * `isMerged`: the page becomes part of the removed range before it.
 */
export function writeRewrite(
  batch: WriteBatch,
  { position, before, after, endedStreams }: PageRewrite,
  isMerged: boolean,
): void {
  const [old] = before;
  if (old instanceof StoredRecord && isLarge(old)) batch.delete(largeRecordKey(position));
  if (isMerged) batch.delete(pageKey(position));
  else writePage(batch, position, after);
  const kept = new Set(after.flatMap((item) => (item instanceof RemovedRange ? [] : [item.firstPosition])));
  for (const item of before) {
    if (item instanceof RemovedRange || kept.has(item.firstPosition)) continue;
    batch.delete(streamIndexKey(item.streamNumber, item.firstRevision));
  }
  deleteSurplusFacts(batch, position, before, after);
  for (const streamId of endedStreams) batch.delete(streamHeadKey(streamId));
}

/** Writes a page with these items. */
export function writePage(batch: WriteBatch, position: number, items: readonly PageItem[]): void {
  const [first] = items;
  if (items.length === 1 && first instanceof StoredRecord && isLarge(first)) {
    batch.put(pageKey(position), NOTHING);
    batch.put(largeRecordKey(position), first.bytes);
  } else batch.put(pageKey(position), encodeItems(items));
}

function deleteSurplusFacts(
  batch: WriteBatch,
  position: number,
  before: readonly PageItem[],
  after: readonly PageItem[],
): void {
  const [terms, left] = [new IndexTerms(), new IndexTerms()];
  for (const item of before) if (item instanceof StoredRecord) terms.add(item);
  for (const item of after) if (item instanceof StoredRecord) left.add(item);
  for (const type of terms.types) if (!left.types.has(type)) batch.delete(typeKey(type, position));
  terms.dropTagsOf(left);
  for (const key of terms.tagKeys(position)) batch.delete(key);
}

/** Whether the record is stored under its own key when it is alone in its page. */
function isLarge({ bytes }: StoredRecord): boolean {
  return RECORD_LENGTH_SIZE + bytes.length > INLINE_PAGE_BYTES;
}

function encodeItems(items: readonly PageItem[]): Uint8Array {
  return Buffer.concat(
    items.flatMap(({ bytes }) => {
      const length = Buffer.alloc(RECORD_LENGTH_SIZE);
      writeU32(length, 0, bytes.length);
      return [length, bytes];
    }),
  );
}

/** Returns the records that the page loses, or that lose content. */
export function changedBy({ before, after }: PageRewrite): readonly StoredRecord[] {
  if (after === before) return [];
  const kept = new Set(after);
  return recordsIn(before).filter((record) => !kept.has(record));
}

/** Makes the write that carries out these plans, once the bundles that they outdate are gone. */
export function writePlans(
  { bundles, keyValue }: ReclaimableState,
  plans: readonly PageRewrite[],
  fill: (batch: WriteBatch) => void,
): Promise<void> {
  return bundles?.change(plans.flatMap(changedBy), () => keyValue.write(fill)) ?? keyValue.write(fill);
}

/** Returns the positions of all events in the page. */
export function positionsOf({ position, before }: PageItems): PositionRange {
  return [position, before.reduce((end, { count }) => end + count, position)];
}

/** The bytes of a page's items. */
export function sizeOf(items: readonly PageItem[]): number {
  return items.reduce((sum, { bytes }) => sum + RECORD_LENGTH_SIZE + bytes.length, 0);
}
