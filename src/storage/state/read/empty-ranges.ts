/**
 * Remembers long ranges of positions without events of applications, so that reads jump over them.
 * Each deleted stream leaves a stub and a system event for good, which every read would pass again.
 *
 * Invariant: a range has only reclaimed events and system events, so it stays empty.
 */
import type { ReadDirection } from '../../ports/store-reads.ts';
import { StoredRecord } from '../../record/record.ts';
import type { PageItem } from '../../record/removed-records.ts';
import type { StateView } from '../state-view.ts';
import { readAllBackwards, readAllForwards } from './read-all.ts';

/** Shorter ranges are not remembered, because skipping them costs more than reading them. */
const POSITIONS_MIN = 256;
/** Only the longest ranges are kept. */
const RANGES_MAX = 256;

export class EmptyRanges {
  /** Each range has the positions first <= position < end. No two ranges touch. */
  #ranges: readonly { readonly first: number; readonly end: number }[] = [];

  /** Reads the records of applications, as `read-all.ts` reads all items. Chunks may be empty. */
  async *readAround(view: StateView, from: number, direction: ReadDirection): AsyncGenerator<readonly PageItem[]> {
    const forwards = direction === 'forwards';
    for (let next: number | null = this.#beyond(from, forwards); next !== null;) {
      next = yield* this.#readToRange(view, next, forwards);
    }
  }

  /** Returns the position beyond the next known range, or null at the end of the store. */
  async *#readToRange(view: StateView, from: number, forwards: boolean): AsyncGenerator<PageItem[], number | null> {
    let first = Infinity;
    let end = 0;
    let next = from;
    for await (const items of forwards ? readAllForwards(view, from) : readAllBackwards(view, from)) {
      const records: PageItem[] = [];
      for (const item of items) {
        next = forwards ? item.firstPosition + item.count : item.firstPosition - 1;
        if (item instanceof StoredRecord && !item.isSystem) {
          records.push(item);
          this.#add(first, end);
          first = Infinity;
          end = 0;
        } else {
          first = Math.min(first, item.firstPosition);
          end = Math.max(end, item.firstPosition + item.count);
        }
      }
      // A read that misses its deadline leaves its progress to the next one.
      this.#add(first, end);
      yield records;
      const beyond = this.#beyond(next, forwards);
      if (beyond !== next) return beyond;
    }
    return null;
  }

  /** Returns the nearest position in the direction that is in no range. */
  #beyond(position: number, forwards: boolean): number {
    const range = this.#ranges.find(({ first, end }) => first <= position && position < end);
    if (range === undefined) return position;
    return forwards ? range.end : range.first - 1;
  }

  #add(first: number, end: number): void {
    if (end - first < POSITIONS_MIN) return;
    const touched = this.#ranges.filter((range) => range.first <= end && first <= range.end);
    const joined = {
      first: Math.min(first, ...touched.map((range) => range.first)),
      end: Math.max(end, ...touched.map((range) => range.end)),
    };
    this.#ranges = [joined, ...this.#ranges.filter((range) => !touched.includes(range))]
      .sort((a, b) => b.end - b.first - (a.end - a.first))
      .slice(0, RANGES_MAX);
  }
}
