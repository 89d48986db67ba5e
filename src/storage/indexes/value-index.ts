/**
 * One index of a member: its stored runs, and its *memtable*, the newer entries in memory. A
 * restart loses the memtable, and the builder reads its events again.
 *
 * Invariant: the runs and the memtable together have the entries of all events below `end`.
 */
import type { IndexDefinition } from '../../domain/query/index-definition.ts';
import { partitionPoint } from '../../lib/collections/partition-point.ts';
import { MiB } from '../../lib/sizes.ts';
import type { Page } from '../record/page.ts';
import { StoredRecord } from '../record/record.ts';
import { Entries } from './entries.ts';
import type { Run } from './index-store.ts';
import { hitAt } from './run-search.ts';
import type { Hit, Hits, RunSearch } from './run-search.ts';
import { ANY_VALUE, hasherOf } from './value-hashes.ts';
import type { Hasher } from './value-hashes.ts';

/** What an index needs to know of a page. */
export type IndexedPage = Pick<Page, 'position' | 'appends'>;

/** A memtable of this length takes 0.7 MiB, and accepts no more events. */
const MEMTABLE_ENTRIES_MAX = 32_768;
/** One call examines about this many bytes, which bounds how long it blocks the thread. */
const BYTES_AT_ONCE = MiB;
/** The fixed work for an event counts as this many bytes. */
const EVENT_BYTES = 128;
/** The memtable gives a lookup as many hits at once as a leaf does. */
const MEMTABLE_HITS_MAX = 512;

export class ValueIndex {
  readonly definition: IndexDefinition;
  /** The entries that are in no stored run yet, in the order of positions. */
  readonly memtable = new Entries();
  runs: readonly Run[];
  end: number;
  /** The size of the events that a restart would read again. */
  memtableEventBytes = 0;
  /** A run in which a lookup has missed a block. Reads avoid the index while it has this run. */
  damagedRun: Run | null = null;
  readonly #hasher: Hasher;
  #page = 0;
  readonly #push = (hash: number): void => this.memtable.push(hash, this.end, this.#page);

  constructor(definition: IndexDefinition, runs: readonly Run[] = []) {
    this.definition = definition;
    this.runs = runs;
    this.end = this.storedEnd;
    this.#hasher = hasherOf(definition);
  }

  /** The position at which the memtable begins. */
  get storedEnd(): number {
    return this.runs.at(-1)?.end ?? 0;
  }

  /** Forgets the memtable, and the runs that reach beyond this position. */
  truncate(position: number): void {
    this.runs = this.runs.filter(({ end }) => end <= position);
    this.end = this.storedEnd;
    this.memtable.length = 0;
    this.memtableEventBytes = 0;
    this.damagedRun = null;
  }

  /**
   * Indexes the events of these pages from `end` on, as many as the limits allow. Returns whether
   * `end` has advanced.
   */
  add(pages: readonly IndexedPage[]): boolean {
    const before = this.end;
    let examined = 0;
    for (const { position, appends } of pages) {
      if (position > this.end) break;
      this.#page = position;
      for (const item of appends) {
        const end = item.firstPosition + item.count;
        if (!(item instanceof StoredRecord)) {
          this.end = Math.max(this.end, end);
          continue;
        }
        for (; this.end < end; this.end += 1) {
          if (this.memtable.length >= MEMTABLE_ENTRIES_MAX || examined >= BYTES_AT_ONCE) return this.end > before;
          const ordinal = this.end - item.firstPosition;
          examined += EVENT_BYTES + this.#hasher(item, ordinal, this.#push);
          this.memtableEventBytes += item.count === 1 ? item.bytes.length : item.wireLength(ordinal, ordinal + 1);
        }
      }
    }
    return this.end > before;
  }

  /**
   * Returns the next hits from a position below `end` on, in the direction. It searches at most
   * `runsMax` runs. Returns null if a run was deleted meanwhile, or is damaged.
   */
  async find(
    search: RunSearch,
    hashes: readonly number[],
    from: number,
    forwards: boolean,
    runsMax: number,
  ): Promise<Hits | null> {
    const sign = forwards ? 1 : -1;
    const ahead = this.runs.filter((run) => run.entries > 0 && (forwards ? run.end > from : run.first <= from));
    const runs = forwards ? ahead : ahead.reverse();
    const [unread] = runs.splice(runsMax);
    const bound = forwards ? (unread?.first ?? this.end) : (unread?.end ?? 0) - 1;
    const all = [...hashes, ANY_VALUE];
    const parts =
      Math.max(from, bound) < this.storedEnd ? [] : all.map((hash) => this.#inMemtable(hash, from, forwards));
    const searches = runs.flatMap((run) =>
      (run.hasAnyValue ? all : hashes).map(async (hash) => {
        const found = await search.find(run, hash, from, forwards);
        if (found === null && this.runs.includes(run)) this.damagedRun = run;
        return found;
      }),
    );
    for (const found of await Promise.all(searches)) {
      if (found === null) return null;
      parts.push(found);
    }
    const next = parts.reduce((nearest, part) => (sign * part.next < sign * nearest ? part.next : nearest), bound);
    const isInRange = ({ position }: Hit): boolean => sign * position >= sign * from && sign * position < sign * next;
    const hits = parts.flatMap((part) => part.hits.filter(isInRange));
    return { hits: hits.sort((a, b) => sign * (a.position - b.position)), next };
  }

  #inMemtable(hash: number, from: number, forwards: boolean): Hits {
    const { memtable } = this;
    const hashes = memtable.hashes.subarray(0, memtable.length);
    const before = partitionPoint(
      memtable.length,
      (at) => (memtable.positions[at] ?? 0) < (forwards ? from : from + 1),
    );
    const after = (at: number): number => {
      if (forwards) return hashes.indexOf(hash, at + 1);
      return at === 0 ? -1 : hashes.lastIndexOf(hash, at - 1);
    };
    const hits: Hit[] = [];
    for (let at = after(forwards ? before - 1 : before); at !== -1; at = after(at)) {
      if (hits.length === MEMTABLE_HITS_MAX) return { hits, next: memtable.positions[at] ?? 0 };
      hits.push(hitAt(memtable, at));
    }
    return { hits, next: forwards ? Infinity : -Infinity };
  }
}
