/**
 * Finds the records of a page that may match a query, without decoding the others. It counts the
 * types and tags of an event that the query names, by their hashes.
 *
 * Invariant: it never misses a match. A record that it cannot parse is decoded, and so reported.
 */
import { Buffer } from 'node:buffer';
import type { Query } from '../../../domain/query/query.ts';
import { readVarint, varintEnd } from '../../../lib/varint.ts';
import { EVENT_TAG, ID, TAGS, TYPE } from '../../../lib/protobuf/event-fields.ts';
import { recordsOfPage } from '../../record/page.ts';
import { eventsStartAt, RECORD_VERSION } from '../../record/record.ts';
import type { StoredRecord } from '../../record/record.ts';

export class QueryPrefilter {
  readonly #hashes = new Set<number>();
  /** A bit for the length of each term, modulo 32. It rules most terms out without a hash. */
  #lengths = 0;
  /** Every match has at least this many of the terms. */
  readonly #needed: number;

  constructor({ items }: Query) {
    for (const term of items.flatMap(({ types, tags }) => [...types, ...tags])) {
      const bytes = Buffer.from(term);
      this.#hashes.add(hashOf(bytes, 0, bytes.length));
      this.#lengths |= 1 << bytes.length;
    }
    this.#needed = Math.min(...items.map(({ types, tags }) => Math.min(1, types.length) + new Set(tags).size));
  }

  /** Returns copies of the records. Throws STORAGE_CORRUPT. */
  readonly select = (page: Uint8Array): StoredRecord[] =>
    recordsOfPage(page, (start, end) => page[start] !== RECORD_VERSION || this.#mayMatch(page, start, end));

  #mayMatch(page: Uint8Array, start: number, end: number): boolean {
    let at = eventsStartAt(page, start);
    while (at < end && page[at] === EVENT_TAG) {
      const message = varintEnd(page, at + 1);
      at = message + readVarint(page, at + 1);
      if (at > end || this.#countTerms(page, message, at) >= this.#needed) return true;
    }
    return at !== end;
  }

  /** An event begins with its id, its type and its tags. */
  #countTerms(page: Uint8Array, start: number, end: number): number {
    let count = 0;
    for (let at = start; at < end;) {
      const field = page[at];
      if (field !== ID && field !== TYPE && field !== TAGS) break;
      const length = readVarint(page, at + 1);
      at = varintEnd(page, at + 1) + length;
      if (at > end) return Infinity;
      if (field === ID || (this.#lengths & (1 << length)) === 0) continue;
      if (this.#hashes.has(hashOf(page, at - length, at))) count += 1;
    }
    return count;
  }
}

function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0;
  for (let at = start; at < end; at += 1) hash = (Math.imul(hash, 131) + (bytes[at] ?? 0)) | 0;
  return hash;
}
