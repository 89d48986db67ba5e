/**
 * The records of streams that are loaded often, in memory. Must not know heads or retentions: a
 * record never changes, and each load works out anew which revisions it may show.
 *
 * Invariants: an entry has copies of consecutive records of one stream. No entry has erased
 * content: an erasure drops the entry as it is applied, and nothing is added while it is pending.
 * Two generations share the budget. When the younger one is full, the older one is dropped.
 */
import type { ByteBudget } from '../../../lib/flow/byte-budget.ts';
import { LOAD_BYTES_MAX, LOAD_EVENTS_MAX } from '../../../ports/store-reads.ts';
import { StoredRecord } from '../../../record/record.ts';
import type { StoredAppend } from '../../../record/stored-append.ts';
import type { Revisions } from './load-records.ts';

/** The memory of an entry besides its id and records, and of a record besides its bytes. */
const OVERHEAD_BYTES = 400;
/** About as many offers are remembered as the budget has room for short streams. */
const BUDGET_PER_OFFER = 4096;

interface Entry {
  /** Revisions from `first` up to the first record are removed. */
  readonly first: number;
  readonly last: number;
  readonly records: readonly StoredRecord[];
  readonly bytes: number;
}

class Generation {
  readonly entries = new Map<string, Entry>();
  bytes = 0;
}

export class HotStreams {
  readonly #budget: ByteBudget;
  #young = new Generation();
  #old = new Generation();
  #offered = new Set<string>();
  #offeredWeight = 0;

  constructor(budget: ByteBudget) {
    this.#budget = budget;
  }

  /** Returns the records that have these revisions, or null unless all of them are in memory. */
  get(streamId: string, { first, last }: Revisions): readonly StoredRecord[] | null {
    const young = this.#young.entries.get(streamId);
    const entry = young ?? this.#old.entries.get(streamId);
    if (entry === undefined || first < entry.first || last > entry.last) return null;
    if (young === undefined) this.#set(streamId, entry);
    return entry.records.filter(({ firstRevision, count }) => firstRevision <= last && firstRevision + count > first);
  }

  /**
   * Adds what `loadRecords` found for the revisions, if the stream was offered a short while ago.
   * Otherwise cold loads would pay for a copy, and push the hot streams out. No erasure may apply.
   */
  offer(streamId: string, { first, last }: Revisions, records: readonly StoredRecord[]): void {
    if (!this.#offered.has(streamId)) {
      // Long ids count more, so that the ids take at most a 16th of the budget.
      this.#offeredWeight += Math.max(BUDGET_PER_OFFER, 32 * streamId.length);
      if (this.#offeredWeight > this.#budget.limit) {
        this.#offered = new Set<string>();
        this.#offeredWeight = 0;
      }
      this.#offered.add(streamId);
      return;
    }
    const bytes = records.reduce((sum, record) => sum + sizeOf(record), OVERHEAD_BYTES + 2 * streamId.length);
    this.#set(streamId, { first, last, records: records.map(copyOf), bytes });
  }

  /** Follows a write of the state: its appends, and the streams of its erasures. */
  take(appends: readonly StoredAppend[], erased: readonly { readonly streamId: string }[]): void {
    if (this.#young.bytes + this.#old.bytes === 0) return;
    for (const append of appends) {
      const { streamId, firstRevision, count } = append;
      const entry = this.#young.entries.get(streamId) ?? this.#old.entries.get(streamId);
      if (entry === undefined) continue;
      const last = firstRevision + count - 1;
      const bytes = entry.bytes + sizeOf(append);
      const fits = firstRevision === entry.last + 1 && last - entry.first < LOAD_EVENTS_MAX && bytes <= LOAD_BYTES_MAX;
      if (fits) this.#set(streamId, { first: entry.first, last, records: [...entry.records, copyOf(append)], bytes });
      else this.#drop(streamId);
    }
    for (const { streamId } of erased) this.#drop(streamId);
  }

  #set(streamId: string, entry: Entry): void {
    this.#drop(streamId);
    const half = this.#budget.limit / 2;
    if (entry.bytes > half) return;
    if (this.#young.bytes + entry.bytes > half) {
      this.#budget.release(this.#old.bytes);
      this.#old = this.#young;
      this.#young = new Generation();
    }
    this.#young.entries.set(streamId, entry);
    this.#young.bytes += entry.bytes;
    this.#budget.charge(entry.bytes);
  }

  #drop(streamId: string): void {
    const generation = this.#young.entries.has(streamId) ? this.#young : this.#old;
    const entry = generation.entries.get(streamId);
    if (entry === undefined) return;
    generation.entries.delete(streamId);
    generation.bytes -= entry.bytes;
    this.#budget.release(entry.bytes);
  }
}

function sizeOf({ bytes, streamId }: StoredAppend): number {
  return OVERHEAD_BYTES + bytes.length + 2 * streamId.length;
}

/**
 * Copies a record. A view would keep its whole page in memory, with records of other streams that
 * may be erased.
 */
function copyOf({ bytes }: StoredAppend): StoredRecord {
  return new StoredRecord(new Uint8Array(bytes));
}
