/**
 * Collects the distinct types and tags of a page, for the keys of their indexes. Tags are kept only
 * as the hashes that their keys need: a page can have 320,000, and a string for each costs more
 * than the rest of its key.
 */
import { hashText, hashUtf8 } from '../record/event-id-hash.ts';
import { StoredRecord } from '../record/record.ts';
import type { StoredAppend } from '../record/stored-append.ts';
import { hashedTagKey } from './keys.ts';

/** Among this many tags, a map finds the repetitions. For more, sorting takes less memory. */
const RECENT_MAX = 1024;
const hash = { high: 0, low: 0 };

/** The terms of the page at a position. */
interface PageTerms {
  readonly terms: IndexTerms;
  readonly position: number;
}

export class IndexTerms {
  readonly types = new Set<string>();
  /** The two halves of each hash. */
  readonly #halves: number[] = [];
  /** The low halves of recent hashes, by their high halves. */
  readonly #recent = new Map<number, number>();

  /** Adds the terms of the events from `from` up to, but not including, `to`. */
  add(append: StoredAppend, from = 0, to = append.count): void {
    for (let ordinal = from; ordinal < to; ordinal += 1) {
      if (ordinal > 0 && append.repeatsFacts(ordinal)) continue;
      if (append instanceof StoredRecord) {
        this.types.add(append.typeAndTags(ordinal, this.#addTagAt));
        continue;
      }
      const { type, tags } = append.facts(ordinal);
      this.types.add(type);
      for (const tag of tags) {
        hashText(tag, hash);
        this.#addHash();
      }
    }
  }

  /** Returns the key of each tag in the page at this position. */
  *tagKeys(position: number): Generator<Uint8Array> {
    const halves = this.#distinctHalves();
    for (let at = 0; at < halves.length; at += 2) yield hashedTagKey(halves[at + 1] ?? 0, halves[at] ?? 0, position);
  }

  /**
   * Calls `put` with the tags' keys of all these pages, nearly in the order of keys. RocksDB
   * inserts them a third faster then, because neighbours share their path through its skip list.
   */
  static putTagKeys(pages: readonly PageTerms[], put: (key: Uint8Array) => void): void {
    const lists = pages.map(({ terms }) => terms.#distinctHalves());
    const count = lists.reduce((sum, { length }) => sum + length / 2, 0);
    if (count === 0) return;
    // Each number has the first 20 bits of a hash, and then the place of that hash among all.
    const order = new Float64Array(count);
    const pageOf = new Int32Array(count);
    const firsts: number[] = [];
    let place = 0;
    for (const [page, halves] of lists.entries()) {
      firsts.push(place);
      for (let at = 1; at < halves.length; at += 2, place += 1) {
        order[place] = ((halves[at] ?? 0) >>> 12) * 2 ** 32 + place;
        pageOf[place] = page;
      }
    }
    for (const number of order.sort()) {
      const page = pageOf[number >>> 0] ?? 0;
      const at = 2 * ((number >>> 0) - (firsts[page] ?? 0));
      put(hashedTagKey(lists[page]?.[at + 1] ?? 0, lists[page]?.[at] ?? 0, pages[page]?.position ?? 0));
    }
  }

  /** Drops the tags that `other` has too, and those that only share their hash with one of them. */
  dropTagsOf(other: IndexTerms): void {
    const kept = other.#hashes();
    let at = 0;
    const left = this.#hashes().filter((one) => {
      while (at < kept.length && (kept[at] ?? 0n) < one) at += 1;
      return kept[at] !== one;
    });
    this.#halves.length = 0;
    this.#recent.clear();
    for (const half of new Int32Array(left.buffer)) this.#halves.push(half);
  }

  readonly #addTagAt = (bytes: Uint8Array, start: number, end: number): void => {
    hashUtf8(bytes, start, end, hash);
    this.#addHash();
  };

  #addHash(): void {
    // V8 stores signed 32-bit integers without an object.
    const [high, low] = [hash.high | 0, hash.low | 0];
    if (this.#recent.get(high) === low) return;
    if (this.#recent.size === RECENT_MAX) this.#recent.clear();
    this.#recent.set(high, low);
    this.#halves.push(low, high);
  }

  #distinctHalves(): ArrayLike<number> {
    return this.#halves.length === 2 * this.#recent.size ? this.#halves : new Int32Array(this.#hashes().buffer);
  }

  /** Returns the distinct hashes, in order. */
  #hashes(): BigUint64Array {
    const sorted = new BigUint64Array(Int32Array.from(this.#halves).buffer).sort();
    return sorted.filter((one, at) => one !== sorted[at - 1]);
  }
}

/** Adds the distinct types and tags of the append's events. */
export function addFacts(append: StoredAppend, types: Set<string>, tags: Set<string>): void {
  for (let ordinal = 0; ordinal < append.count; ordinal += 1) {
    if (ordinal > 0 && append.repeatsFacts(ordinal)) continue;
    const facts = append instanceof StoredRecord ? append.indexTerms(ordinal) : append.facts(ordinal);
    types.add(facts.type);
    for (const tag of facts.tags) tags.add(tag);
  }
}
