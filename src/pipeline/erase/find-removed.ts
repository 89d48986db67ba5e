/**
 * Searches what no read returns: removed events, and all revisions of custom metadata. It checks no
 * rights, and changes nothing.
 *
 * Invariant: the archive is asked for a position only after the store has turned out to lack it.
 * Records are archived before they are reclaimed, so none can slip between the two.
 */
import { FieldValues } from '../../domain/query/field-value.ts';
import { wordTest } from '../../domain/query/near-value.ts';
import type { SearchCondition } from '../../domain/query/search.ts';
import { limits } from '../../domain/limits.ts';
import { readDocument } from '../../domain/removal/metadata-document.ts';
import { isSystemStream, metadataStreamOf, subjectOf } from '../../domain/removal/stream-metadata.ts';
import { yieldToEventLoop } from '../../lib/clock.ts';
import { endOf } from '../../storage/ports/record-source.ts';
import { readSummaries } from '../../storage/record/event-summaries.ts';
import { StoredRecord } from '../../storage/record/record.ts';
import { RemovedRange } from '../../storage/record/removed-records.ts';
import type { PageItem } from '../../storage/record/removed-records.ts';
import { eventsOf } from '../../storage/record/stored-append.ts';
import { wireEvents } from '../../storage/record/wire-events.ts';
import { LINEARIZABLE } from '../read/stream-reads.ts';
import { BatchFilter } from '../search/batch-filter.ts';
import type { Cursor, ErasureContext } from './cursor.ts';

/** A selection by a tag or a value. */
interface Wanted {
  readonly prefix: string;
  readonly condition: SearchCondition;
  readonly text: string;
}

/** A batch ends with the record that reaches this many matches, or this many streams. */
const MATCHES_AT_ONCE = limits.erasureRanges;
const STREAMS_AT_ONCE = 256;
/** The search lets other work run after this many bytes. */
const BYTES_AT_ONCE = 256 * 1024;
const NO_DOCUMENT = new Uint8Array(0);

/** Every removal needs metadata, so this is false if no stream with the prefix ever had any. */
export async function mayHaveRemoved(prefix: string, { system, signal }: ErasureContext): Promise<boolean> {
  const listing = { prefix: metadataStreamOf(prefix), after: null, limit: limits.pageSize, consistency: LINEARIZABLE };
  const { streams, next } = await system.listStreams(listing, signal);
  return next !== null || streams.some(({ streamId }) => !isSystemStream(subjectOf(streamId) ?? streamId));
}

/** One batch of the search. */
export class RemovedSearch {
  /** The revisions that match, by stream. They may include events that can still be read. */
  readonly matches = new Map<string, number[]>();
  /** Whether metadata that does not match has the text in an ACL, or under another key. */
  isInOtherMetadata = false;
  readonly #prefix: string;
  readonly #context: ErasureContext;
  readonly #filter: BatchFilter;
  readonly #isInCustom: (custom: string) => boolean;
  readonly #hasWord: (text: string) => boolean;
  readonly #next: { -readonly [Field in keyof Cursor]: Cursor[Field] };
  #count = 0;
  #bytes = 0;

  constructor({ prefix, condition, text }: Wanted, cursor: Cursor, context: ErasureContext) {
    this.#prefix = prefix;
    this.#context = context;
    this.#next = { ...cursor };
    this.#filter = new BatchFilter({ kind: 'search', conditions: [condition] }, () => Promise.resolve());
    const values = 'keys' in condition ? new FieldValues(condition.keys) : null;
    this.#isInCustom = (custom) => values?.passed(Buffer.from(custom), (value) => Number(value === text)) === 1;
    this.#hasWord = wordTest(text);
  }

  /** Searches until the batch is full or late, and returns where the next batch begins. */
  async run(): Promise<Cursor> {
    const next = this.#next;
    // An erasure cannot finish in an unreadable archive, so the caller learns of that at once.
    if (next.from === 0 && (await this.#searchArchive())) return next;
    if ((await this.#searchStore()) && !(await this.#searchArchive())) next.unreached = 'archive';
    return next;
  }

  /** Returns whether it has stopped at an item whose content only the archive may have. */
  async #searchStore(): Promise<boolean> {
    const { system, signal, isLate } = this.#context;
    const next = this.#next;
    for await (const items of system.records(next.from, signal)) {
      for (const item of items) {
        if (next.from >= next.end || this.#isFull) return false;
        if (this.#mayUseArchive && !(item instanceof StoredRecord) && this.#covers(item)) return true;
        await this.#take(item);
      }
      if (isLate()) break;
    }
    return false;
  }

  /** Searches the rest of one file. Returns false if the archive cannot serve the position. */
  async #searchArchive(): Promise<boolean> {
    const next = this.#next;
    const items = this.#mayUseArchive ? await this.#context.archived?.(next.from) : null;
    if (items === 'unreadable') next.unreached = 'archive';
    if (items == null || items === 'unreadable') return false;
    for (const item of items) {
      if (next.from >= next.end || this.#isFull) break;
      if (endOf(item) > next.from) await this.#take(item);
    }
    return true;
  }

  get #mayUseArchive(): boolean {
    return this.#context.archived !== undefined && this.#next.unreached !== 'archive';
  }

  get #isFull(): boolean {
    return this.#count >= MATCHES_AT_ONCE || this.matches.size >= STREAMS_AT_ONCE;
  }

  /** Returns whether the item is, or may have been, a record that the selection covers. */
  #covers(item: PageItem): boolean {
    if (item instanceof RemovedRange) return true;
    const subject = subjectOf(item.streamId) ?? item.streamId;
    return subject.startsWith(this.#prefix) && !isSystemStream(subject);
  }

  async #take(item: PageItem): Promise<void> {
    this.#next.from = endOf(item);
    this.#bytes += item.bytes.length;
    if (this.#bytes >= BYTES_AT_ONCE) {
      this.#bytes = 0;
      await yieldToEventLoop();
    }
    if (!this.#covers(item)) return;
    if (!(item instanceof StoredRecord)) {
      this.#next.passedReclaimed = true;
      return;
    }
    const found = subjectOf(item.streamId) === null ? await this.#inEvents(item) : this.#inMetadata(item);
    for (const { revision } of found) this.matches.getOrInsert(item.streamId, []).push(revision);
    this.#count += found.length;
  }

  async #inEvents(record: StoredRecord): Promise<readonly { readonly revision: number }[]> {
    const found = await this.#filter.matching({ wire: record.wire(0, record.count) });
    if (found === null) return [];
    const { check } = this.#context;
    for (const { event } of check ? wireEvents(found.wire) : []) check?.takeRemoved(event);
    return readSummaries(found.wire);
  }

  #inMetadata(record: StoredRecord): readonly { readonly revision: number }[] {
    return eventsOf(record).filter(({ data }) => {
      const { custom, acl } = readDocument(record.isSystem ? data : NO_DOCUMENT);
      const isMatch = this.#isInCustom(custom);
      this.isInOtherMetadata ||= this.#hasWord(`${isMatch ? '' : custom} ${Object.values(acl ?? {}).join(' ')}`);
      return isMatch;
    });
  }
}
