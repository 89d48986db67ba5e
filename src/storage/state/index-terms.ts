/**
 * Collects the distinct types and tags of a page, for the keys of their indexes. A page can have
 * 320,000 tags, so many tags are kept only as the hashes that their keys need.
 */
import { hashText } from '../../record/event-id-hash.ts';
import { StoredRecord } from '../../record/record.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import { hashedTagKey, tagKey } from './keys.ts';

/** Up to this many tags are kept as text, which is faster. */
const TEXTS_MAX = 1024;
const hash = { high: 0, low: 0 };

export class IndexTerms {
  readonly types = new Set<string>();
  readonly #texts = new Set<string>();
  /** The two halves of each hash, with repetitions. */
  readonly #halves: number[] = [];

  /** Adds the terms of the events from `from` up to, but not including, `to`. */
  add(append: StoredAppend, from = 0, to = append.count): void {
    for (let ordinal = from; ordinal < to; ordinal += 1) {
      addFacts(append, this.types, this.#texts, ordinal, ordinal + 1);
      if (this.#texts.size > TEXTS_MAX) this.#hashTexts();
    }
  }

  /** Returns the key of each tag in the page at this position. */
  *tagKeys(position: number): Generator<Uint8Array> {
    if (this.#halves.length === 0) {
      for (const tag of this.#texts) yield tagKey(tag, position);
      return;
    }
    const halves = new Uint32Array(this.#hashes().buffer);
    for (let at = 0; at < halves.length; at += 2) yield hashedTagKey(halves[at + 1] ?? 0, halves[at] ?? 0, position);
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
    for (const half of new Int32Array(left.buffer)) this.#halves.push(half);
  }

  #hashTexts(): void {
    for (const tag of this.#texts) {
      hashText(tag, hash);
      this.#halves.push(hash.low | 0, hash.high | 0);
    }
    this.#texts.clear();
  }

  /** Returns the distinct hashes, in order. */
  #hashes(): BigUint64Array {
    this.#hashTexts();
    const sorted = new BigUint64Array(Int32Array.from(this.#halves).buffer).sort();
    return sorted.filter((one, at) => one !== sorted[at - 1]);
  }
}

/** Adds the distinct types and tags of the events from `from` up to, but not including, `to`. */
export function addFacts(
  append: StoredAppend,
  types: Set<string>,
  tags: Set<string>,
  from = 0,
  to = append.count,
): void {
  for (let ordinal = from; ordinal < to; ordinal += 1) {
    if (ordinal > 0 && append.repeatsFacts(ordinal)) continue;
    const facts = append instanceof StoredRecord ? append.indexTerms(ordinal) : append.facts(ordinal);
    types.add(facts.type);
    for (const tag of facts.tags) tags.add(tag);
  }
}
