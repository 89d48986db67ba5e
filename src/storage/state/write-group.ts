/**
 * Writes a group to the event state, page by page. Needs no reads, because everything was decided
 * before. src/storage/FORMAT.md documents the keys. The same group makes the same changes on
 * every replica.
 */
import type { StreamHead } from '../../domain/append.ts';
import type { WorkSlices } from '../../lib/flow/work-slices.ts';
import type { EncodedGroup, ItemGroup } from '../record/group.ts';
import type { WriteBatch } from '../key-value/key-value.ts';
import { IndexTerms } from './index-terms.ts';
import { largeRecordKey, pageKey, streamHeadKey, streamIndexKey, typeKey } from './keys.ts';
import { INLINE_PAGE_BYTES, pagesOf } from '../record/page.ts';
import type { Page } from '../record/page.ts';
import { RecordStub, RemovedRange } from '../record/removed-records.ts';
import type { StoredAppend } from '../record/stored-append.ts';
import { journalOfPages } from './stream-runs/journal-of-pages.ts';
import { encodeHead, encodeLocation } from './values.ts';

const EMPTY = new Uint8Array(0);

/** Finding the terms of an append with fewer events takes less than a slice. */
const LARGE_EVENTS = 512;
const STEP_EVENTS = 32;

/**
 * Finds the terms of large appends ahead of their write, which is synchronous. Null when there are
 * no large appends.
 */
export function findIndexTermsAhead(
  appends: readonly StoredAppend[],
  slices: WorkSlices,
): Promise<ReadonlyMap<StoredAppend, IndexTerms>> | null {
  const large = appends.filter(({ count }) => count >= LARGE_EVENTS);
  return large.length === 0 ? null : findIndexTerms(large, slices);
}

async function findIndexTerms(
  appends: readonly StoredAppend[],
  slices: WorkSlices,
): Promise<ReadonlyMap<StoredAppend, IndexTerms>> {
  const found = new Map<StoredAppend, IndexTerms>();
  for (const append of appends) {
    const terms = new IndexTerms();
    for (let from = 0; from < append.count; from += STEP_EVENTS) {
      terms.add(append, from, Math.min(from + STEP_EVENTS, append.count));
      if (slices.over) await slices.next();
    }
    found.set(append, terms);
  }
  return found;
}

/**
 * Writes everything of the group except its event ids and stream heads. It collects the heads in
 * `heads` by stream id; the last one wins. A bulk load gets the heads at once instead. `found` has
 * the result of {@link findIndexTermsAhead}. Returns the pages of the group.
 */
export function writeGroup(
  batch: WriteBatch,
  group: EncodedGroup | ItemGroup,
  heads: Map<string, StreamHead>,
  found: ReadonlyMap<StoredAppend, IndexTerms> | null = null,
): readonly Page[] {
  const pages = [...pagesOf(group)];
  const written = pages.map((page) => ({ terms: writePage(batch, page, found), position: page.position }));
  IndexTerms.putTagKeys(written, (key) => batch.put(key, EMPTY));
  if (batch.putJournal !== undefined) batch.putJournal(journalOfPages(pages));
  else for (const page of pages) writePlaces(batch, page, heads);
  return pages;
}

/** Returns the head that a stream has when this is its last append. */
export function headAfter(append: StoredAppend | RecordStub): StreamHead {
  const { streamNumber, firstRevision, firstPosition, count } = append;
  return { streamNumber, lastRevision: firstRevision + count - 1, lastPosition: firstPosition + count - 1 };
}

/** Writes the heads of streams. */
export function writeHeads(batch: WriteBatch, heads: ReadonlyMap<string, StreamHead>): void {
  for (const [streamId, head] of heads) batch.put(streamHeadKey(streamId), encodeHead(head));
}

function writePlaces(batch: WriteBatch, page: Page, heads: Map<string, StreamHead>): void {
  for (const append of page.appends) {
    if (append instanceof RemovedRange) continue;
    const { streamNumber, firstRevision, firstPosition, count } = append;
    batch.put(
      streamIndexKey(streamNumber, firstRevision),
      encodeLocation({ firstPosition, count, pagePosition: page.position }),
    );
    heads.set(append.streamId, headAfter(append));
  }
}

/** Writes all but the keys of the page's tags. */
function writePage(batch: WriteBatch, page: Page, found: ReadonlyMap<StoredAppend, IndexTerms> | null): IndexTerms {
  const [first] = page.appends;
  // A stub stays in its page, as when this member had reclaimed the record itself.
  const isLarge = page.bytes.length > INLINE_PAGE_BYTES && !(first instanceof RecordStub);
  const large = isLarge ? first : undefined;
  batch.put(pageKey(page.position), large === undefined ? page.bytes : EMPTY);
  if (large !== undefined) batch.put(largeRecordKey(page.position), large.bytes);
  // A large append has a page for itself.
  const known = large === undefined || found === null ? undefined : found.get(large as StoredAppend);
  const terms = known ?? new IndexTerms();
  for (const append of known === undefined ? page.appends : []) {
    if (!(append instanceof RemovedRange || append instanceof RecordStub)) terms.add(append);
  }
  for (const type of terms.types) batch.put(typeKey(type, page.position), EMPTY);
  return terms;
}
