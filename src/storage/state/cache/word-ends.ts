/**
 * Knows for each type and tag a position from which no event has it. So a cached part of its index
 * is known to be complete, without a look at the engine.
 *
 * Invariant: the position is never too low. Words share slots, which only makes it higher.
 */
import { hashText } from '../../../record/event-id-hash.ts';
import type { StoredAppend } from '../../../record/stored-append.ts';
import { addFacts } from '../write-group.ts';

/** Finding the words of a larger append would hold up the write. It counts as having all words. */
const EVENTS_MAX = 512;
/** Appends pay for this only while reads ask: for so many events after the last question. */
const WATCHED_EVENTS = 100_000;

const hash = { high: 0, low: 0 };

export class WordEnds {
  readonly #ends: Float64Array;
  /** The position for all words. */
  #floor: number;
  #watched = 0;

  /** `end` is the number of events so far. */
  constructor(size: number, end: number) {
    this.#ends = new Float64Array(Math.ceil(size));
    this.#floor = end;
  }

  get bytes(): number {
    return this.#ends.byteLength;
  }

  of(word: string): number {
    this.#watched = WATCHED_EVENTS;
    return Math.max(this.#floor, this.#ends[this.#slotOf(word)] ?? Infinity);
  }

  /** Call it with all appends, as they become visible. */
  take(appends: readonly StoredAppend[]): void {
    const words = new Set<string>();
    let end = 0;
    for (const append of appends) {
      end = append.firstPosition + append.count;
      this.#watched -= append.count;
      if (this.#watched < 0 || append.count > EVENTS_MAX) this.#floor = end;
      else addFacts(append, words, words);
    }
    for (const word of words) this.#ends[this.#slotOf(word)] = end;
  }

  #slotOf(word: string): number {
    hashText(word, hash);
    return (hash.high >>> 1) % this.#ends.length;
  }
}
