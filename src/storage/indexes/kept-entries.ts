/**
 * The entries of events that have lost only some fields. An entry does not say which field it is
 * of. So an erasure removes all entries of such an event, and puts these in their place.
 */
import type { StoredRecord } from '../record/record.ts';
import { Entries } from './entries.ts';
import { hasherOf } from './value-hashes.ts';
import type { Hasher } from './value-hashes.ts';
import type { ValueIndex } from './value-index.ts';

/** This many entries take 5 MiB. */
const ENTRIES_MAX = 262_144;

export class KeptEntries {
  readonly #kept: Map<ValueIndex, { readonly hasher: Hasher; readonly entries: Entries }>;
  #length = 0;

  /** An index that is made later has read only rewritten pages, and needs no change. */
  constructor(indexes: readonly ValueIndex[]) {
    this.#kept = new Map(indexes.map((one) => [one, { hasher: hasherOf(one.definition), entries: new Entries() }]));
  }

  get isFull(): boolean {
    return this.#length >= ENTRIES_MAX;
  }

  covers(index: ValueIndex): boolean {
    return this.#kept.has(index);
  }

  /** Takes the next erased event. One that has lost all its content has no entries. */
  add(record: StoredRecord, ordinal: number, page: number): void {
    for (const { hasher, entries } of this.#kept.values()) {
      hasher(record, ordinal, (hash) => {
        entries.push(hash, record.firstPosition + ordinal, page);
        this.#length += 1;
      });
    }
  }

  /** Returns the entries with first <= position < end, in the order of positions. */
  between(index: ValueIndex, first: number, end: number): Entries {
    const { entries = new Entries() } = this.#kept.get(index) ?? {};
    const found = new Entries();
    for (let at = 0; at < entries.length; at += 1) {
      const position = entries.positions[at] ?? 0;
      if (first <= position && position < end) found.pushFrom(entries, at);
    }
    return found;
  }
}
