/**
 * The first pass of a check: reads every page and record in the order of positions, and looks up
 * all entries that should point to them.
 */
import { StoreError } from '../../domain/errors.ts';
import { corruption } from '../record/corruption.ts';
import { erasuresIn } from '../state/erasures.ts';
import { retentionsIn } from '../state/retentions.ts';
import { currentItems } from '../state/state-view.ts';
import type { StateView } from '../state/state-view.ts';
import { addFacts } from '../state/index-terms.ts';
import type { KeyValueEntry } from '../key-value/key-value.ts';
import {
  erasureKey,
  positionOfKey,
  retentionKey,
  streamHeadKey,
  streamIndexKey,
  tagKey,
  textTagKey,
  typeKey,
} from '../state/keys.ts';
import { INLINE_PAGE_BYTES, PAGE_BYTES } from '../record/page.ts';
import { StoredRecord, verifyRecord } from '../record/record.ts';
import { recordsIn, RecordStub, RemovedRange } from '../record/removed-records.ts';
import type { PageItem } from '../record/removed-records.ts';
import { decodeHead, encodeLocation, encodePendingErasure } from '../state/values.ts';
import type { EventIdCheck } from './check-event-ids.ts';
import { ExpectedEntries } from './expected-entries.ts';
import type { ProblemList } from './problem-list.ts';

const EMPTY = new Uint8Array(0);

/** The numbers according to the records, to be compared with the numbers of entries. */
export interface RecordCounts {
  /** The position after the last event. */
  end: number;
  lastCreatedAt: number;
  pages: number;
  records: number;
  events: number;
  /** Number of events that are removed for good. */
  removedEvents: number;
  /** Number of records that are the last of their stream, according to its head. */
  lastRecords: number;
  /** Number of streams with metadata. */
  retentions: number;
  /** Number of erasures that are not carried out yet. */
  erasures: number;
  largeRecords: number;
  types: number;
  tags: number;
}

/**
 * Pass it all pages in order, then call `finish`; the counts are complete after that. Damage is
 * added to the problem list.
 */
export class RecordCheck {
  readonly counts: RecordCounts = {
    end: 0,
    lastCreatedAt: 0,
    pages: 0,
    records: 0,
    events: 0,
    removedEvents: 0,
    lastRecords: 0,
    retentions: 0,
    erasures: 0,
    largeRecords: 0,
    types: 0,
    tags: 0,
  };
  readonly #view: StateView;
  readonly #problems: ProblemList;
  readonly #eventIds: EventIdCheck | null;
  readonly #expected: ExpectedEntries;
  readonly #erasedThrough: number;

  /**
   * @param eventIds Receives every readable record, unless it is null.
   * @param erasedThrough Erasures at or above this position must have an entry.
   */
  constructor(view: StateView, problems: ProblemList, eventIds: EventIdCheck | null, erasedThrough: number) {
    this.#erasedThrough = erasedThrough;
    this.#eventIds = eventIds;
    this.#view = view;
    this.#problems = problems;
    this.#expected = new ExpectedEntries(view.keyValue, problems);
  }

  /** Checks the next pages, in order. */
  async pages(entries: readonly KeyValueEntry[]): Promise<void> {
    for (const { key, value } of entries) {
      const position = positionOfKey(key);
      const { end } = this.counts;
      if (position !== end) {
        this.#problems.add(
          position > end ? 'gap' : 'order',
          `the page at position ${position} follows position ${end - 1}: ${position > end ? `${position - end} events are missing` : 'they overlap'}`,
        );
      }
      const items = await this.#problems.guard(() => this.#itemsOf(position, value));
      this.counts.end = position;
      this.counts.pages += 1;
      if (items !== undefined) this.#page(position, items);
      await this.#expected.settle();
    }
  }

  /** Looks up the remaining expected entries. */
  finish(): Promise<void> {
    return this.#expected.settle(true);
  }

  async #itemsOf(position: number, value: Uint8Array): Promise<PageItem[]> {
    if (Number.isNaN(position)) throw corruption('a page', 'its key is not a position');
    if (value.length === 0) this.counts.largeRecords += 1;
    const items = await currentItems(this.#view, position, value);
    const records = recordsIn(items);
    for (const record of records) verifyRecord(record);
    const isInline = value.length <= INLINE_PAGE_BYTES || items[0] instanceof RecordStub;
    // A CQL log keeps a large stub like a large record.
    const alone = value.length === 0 ? (items[0]?.bytes.length ?? 0) + 4 > INLINE_PAGE_BYTES : isInline;
    // An erased event without content is two bytes longer than before.
    const bytesMax = PAGE_BYTES + 2 * records.reduce((sum, record) => sum + erasedIn(record), 0);
    // Erased fields may make a page of any size.
    const hasGrown = items.length > 1 && records.some(({ hasErasedFields }) => hasErasedFields);
    if (!hasGrown && (!alone || (items.length > 1 && value.length > bytesMax))) {
      throw corruption(`page at position ${position}`, `it has ${items.length} records in ${value.length} bytes`);
    }
    return items;
  }

  #page(page: number, items: readonly PageItem[]): void {
    const types = new Set<string>();
    const tags = new Set<string>();
    for (const item of items) {
      this.#place(item);
      if (!(item instanceof RemovedRange)) this.#record(page, item);
      if (item instanceof StoredRecord) addFacts(item, types, tags);
    }
    this.counts.types += types.size;
    this.counts.tags += tags.size;
    for (const type of types) {
      this.#expected.expectValue(typeKey(type, page), EMPTY, () => `type index entry of "${type}" for page ${page}`);
    }
    for (const tag of tags) {
      const name = (): string => `tag index entry of "${tag}" for page ${page}`;
      this.#expected.expectValue(tagKey(tag, page), EMPTY, name, textTagKey(tag, page));
    }
  }

  /** Checks that the item follows the one before it. */
  #place(item: PageItem): void {
    const { firstPosition, count, createdAt } = item;
    const { counts } = this;
    const name = `record at position ${firstPosition}`;
    if (firstPosition !== counts.end) this.#problems.add('gap', `${name} follows position ${counts.end - 1}`);
    if (createdAt < counts.lastCreatedAt) this.#problems.add('order', `${name} is older than the record before it`);
    counts.end = firstPosition + count;
    counts.lastCreatedAt = Math.max(counts.lastCreatedAt, createdAt);
    counts.events += count;
    if (!(item instanceof StoredRecord)) counts.removedEvents += count;
    this.#eventIds?.item(item);
  }

  #record(page: number, record: StoredRecord | RecordStub): void {
    const { firstPosition, firstRevision, count, streamNumber, streamId } = record;
    const { counts } = this;
    const name = `record at position ${firstPosition}`;
    // An imported stream may begin above revision 0. The check of the stream index judges that gap.
    if (firstRevision === 0 ? streamNumber !== firstPosition : streamNumber > firstPosition) {
      this.#problems.add('order', `${name}, revision ${firstRevision}, has stream number ${streamNumber}`);
    }
    counts.records += 1;
    const place = encodeLocation({ firstPosition, count, pagePosition: page });
    this.#expected.expectValue(
      streamIndexKey(streamNumber, firstRevision),
      place,
      () => `stream index entry of "${streamId}" revision ${firstRevision}`,
    );
    const erasures = record instanceof StoredRecord ? erasuresIn([record]) : [];
    for (const { position, streamId: erased, ...erasure } of erasures) {
      if (position < this.#erasedThrough) continue;
      counts.erasures += 1;
      const key = erasureKey(erased, position);
      this.#expected.expectValue(key, encodePendingErasure(erasure), () => `erasure in stream "${erased}"`);
    }
    this.#expected.expect(
      'head',
      streamHeadKey(streamId),
      () => `head of stream "${streamId}"`,
      (value) => this.#judgeHead(value, record),
    );
  }

  #judgeHead(value: Uint8Array, record: StoredRecord | RecordStub): string | null {
    const lastRevision = record.firstRevision + record.count - 1;
    const lastPosition = record.firstPosition + record.count - 1;
    let head;
    try {
      head = decodeHead(value);
    } catch (error) {
      if (error instanceof StoreError) return error.message;
      throw error;
    }
    if (head.streamNumber !== record.streamNumber)
      return `has stream number ${head.streamNumber}, but its record has ${record.streamNumber}`;
    if (head.lastRevision < lastRevision)
      return `ends at revision ${head.lastRevision}, but revision ${lastRevision} exists`;
    if (head.lastRevision > lastRevision) return null;
    this.counts.lastRecords += 1;
    for (const [subject, retention] of record instanceof StoredRecord ? retentionsIn([record]) : []) {
      this.counts.retentions += 1;
      this.#expected.expectValue(retentionKey(subject), retention, () => `retention of stream "${subject}"`);
    }
    return head.lastPosition === lastPosition ? null : `ends at position ${head.lastPosition}, not ${lastPosition}`;
  }
}

/** Number of erased events in the record. */
function erasedIn(record: StoredRecord): number {
  let erased = 0;
  for (let ordinal = 0; ordinal < record.count; ordinal += 1) if (record.event(ordinal).erased === true) erased += 1;
  return erased;
}
