/**
 * Tracks for each index term (a type or a tag) the position after its last event. This tells
 * without a read of the engine whether a cached posting list is still complete.
 *
 * Invariant: the position is never too low. A hash collision only makes it higher.
 */
import { hashText } from '../../record/event-id-hash.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import { addFacts } from '../index-terms.ts';

/**
 * An append with more events counts as having all terms, because decoding it would delay the write.
 */
const EVENTS_MAX = 512;
/** So do the appends that follow this many terms in one write, which would take much memory. */
const TERMS_MAX = 16_384;
/** Tracking slows appends, so it stops this many events after the last call of `of`. */
const WATCHED_EVENTS = 100_000;

const hash = { high: 0, low: 0 };

export class LastPositionByTerm {
  readonly #ends: Float64Array;
  /** A lower bound for all terms. It covers the events that were not tracked. */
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

  of(term: string): number {
    this.#watched = WATCHED_EVENTS;
    return Math.max(this.#floor, this.#ends[this.#slotOf(term)] ?? Infinity);
  }

  /** Call it with all appends, as they become visible. */
  take(appends: readonly StoredAppend[]): void {
    const terms = new Set<string>();
    let end = 0;
    for (const append of appends) {
      end = append.firstPosition + append.count;
      this.#watched -= append.count;
      if (this.#watched < 0 || append.count > EVENTS_MAX || terms.size > TERMS_MAX) this.#floor = end;
      else addFacts(append, terms, terms);
    }
    for (const term of terms) this.#ends[this.#slotOf(term)] = end;
  }

  #slotOf(term: string): number {
    hashText(term, hash);
    return (hash.high >>> 1) % this.#ends.length;
  }
}
