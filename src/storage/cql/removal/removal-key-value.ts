/**
 * The key-value port of the reclaimer, over a CQL database. It turns the reclaimer's atomic write
 * into steps, after each of which reads are right and an erasure still finds its content:
 *
 * 1. the entry of the intent log;
 * 2. type and tag entries, which no read needs for removed or erased events;
 * 3. the pages;
 * 4. their old chunks, and their entries in the stream index;
 * 5. the progress.
 *
 * A failure ends the term. The next leader does step 4 from the intent log, and the rest anew.
 */
import { notServing } from '../../../domain/errors.ts';
import { defined } from '../../../lib/assert.ts';
import type { KeyValue, KeyValueEntry, ScanOptions, WriteBatch } from '../../key-value/key-value.ts';
import { writeU32 } from '../../../lib/big-endian.ts';
import { RECORD_LENGTH_SIZE } from '../../record/group.ts';
import type { Garbage } from '../../state/garbage.ts';
import { keyKinds, keyText, kindRange, metaKeys, positionOfKey, readStreamIndexKey } from '../../state/keys.ts';
import type { KeyRange } from '../../state/keys.ts';
import { decodePosition, encodePosition } from '../../state/values.ts';
import { KeyWriter } from '../keys/key-writer.ts';
import { placeOf } from '../keys/layout.ts';
import { chunkLocations } from '../log/group-rows.ts';
import { deleteEntries } from './delete-entries.ts';
import { emptyUnused } from './leftovers.ts';
import { NOTES, writeErased } from './notes.ts';
import type { RemovalDatabase } from './removing-term.ts';
import { planRewrite, writeRewrite } from './rewrite-log.ts';
import type { PageChanges } from './rewrite-log.ts';

export interface RemovalKeyValueParts extends RemovalDatabase {
  readonly random: () => number;
  /** Resolves when the pages up to this position may be rewritten. */
  readonly untilWritable: (position: number) => Promise<void>;
}

type Change = readonly [key: Uint8Array, value: Uint8Array | null];

export class RemovalKeyValue implements KeyValue {
  readonly #parts: RemovalKeyValueParts;
  readonly #writer: KeyWriter;
  readonly #garbage: Garbage;

  constructor(parts: RemovalKeyValueParts, garbage: Garbage) {
    this.#garbage = garbage;
    this.#parts = parts;
    this.#writer = new KeyWriter({ table: parts.tables.state, ask: parts.term.ask });
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    const { term, tables, reader } = this.#parts;
    if (keys[0] !== metaKeys.reclaim) return reader.getMany(keys);
    return [...(await term.ask(() => tables.state.get([NOTES.reclaim])))];
  }

  scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    return this.#parts.reader.scan(range, options);
  }

  async write(fill: (batch: WriteBatch) => void): Promise<void> {
    const { term, tables } = this.#parts;
    const changes = new Map<string, Change>();
    fill({
      put: (key, value) => changes.set(keyText(key), [key, value]),
      delete: (key) => changes.set(keyText(key), [key, null]),
    });
    const kinds = Map.groupBy(changes.values(), ([key]) => key[0]);
    const keysOf = (kind: number): Uint8Array[] => (kinds.get(kind) ?? []).map(([key]) => key);
    const pages = pagesIn(kinds.get(keyKinds.page) ?? [], kinds.get(keyKinds.largeRecord) ?? []);
    const words = [...keysOf(keyKinds.type), ...keysOf(keyKinds.tag)];
    if (pages.size > 0) await this.#rewrite(pages, words, keysOf(keyKinds.streamIndex));
    const progress = changes.get(keyText(metaKeys.reclaim))?.[1] ?? null;
    // If two stamps are equal, the greater value wins, and the values of a pass ascend.
    const stamp = term.log.next;
    if (progress !== null) {
      const surplus = { ...NOTES.surplus, value: encodePosition(this.#garbage.events) };
      await term.ask(() => tables.state.write([{ ...NOTES.reclaim, value: progress }, surplus], stamp));
    }
    const erased = changes.get(keyText(metaKeys.erased))?.[1] ?? null;
    if (erased !== null) await this.#endErasures(decodePosition(erased));
  }

  /** Deletes entries of the stream, type and tag indexes. Their pages must be writable. */
  deleteEntries(keys: readonly Uint8Array[]): Promise<void> {
    const { term, reader } = this.#parts;
    return deleteEntries({ reader, writer: this.#writer, stamp: term.markedEnd }, keys);
  }

  // Writes are durable when they settle, and the database's operator compacts its files.
  readonly flush = nothing;
  readonly compact = nothing;
  readonly renew = nothing;
  readonly close = nothing;
  readonly approximateSize = (): Promise<number> => Promise.resolve(0);
  readonly gauges = (): Promise<ReadonlyMap<string, number>> => Promise.resolve(new Map());

  async #rewrite(pages: PageChanges, words: readonly Uint8Array[], places: readonly Uint8Array[]): Promise<void> {
    const { term, random, untilWritable } = this.#parts;
    await untilWritable(Math.max(...pages.keys()));
    const rewrite = await planRewrite(this.#parts, pages, random);
    const records = places
      .map(readStreamIndexKey)
      .map((key): [number, number] => [key.streamNumber, key.firstRevision]);
    const entry = { buckets: [...rewrite.buckets.keys()], pages: [...rewrite.chunked], records };
    try {
      // This also proves that the reclaimer has not decided on heads that a later leader wrote.
      if (!(await term.intentLog.allowsRewrite(entry))) throw deposed();
      await this.deleteEntries(words);
      if (!(await writeRewrite(this.#parts, rewrite))) throw deposed();
      await emptyUnused(this.#parts, rewrite.chunked.flatMap(chunkLocations));
      await this.deleteEntries(places);
    } catch (error) {
      term.end(error);
      throw error;
    }
  }

  /** The entries of the erasures below `end` are exactly those with stamps up to it. */
  async #endErasures(end: number): Promise<void> {
    const { term, tables } = this.#parts;
    const { part } = placeOf(kindRange('erasure').gte, tables.state.layout);
    await term.ask(() => writeErased(tables.state, end));
    await term.ask(() => tables.state.drop({ part, gte: Uint8Array.of(0), lt: null }, end));
  }
}

/** Returns the error that ends a term after a later term has begun. */
export function deposed(): Error {
  return notServing('another node leads');
}

function nothing(): Promise<void> {
  return Promise.resolve();
}

/** In the log, a large record is the content of its page. */
function pagesIn(pages: readonly Change[], largeRecords: readonly Change[]): PageChanges {
  const large = new Map(largeRecords.map(([key, value]) => [positionOfKey(key), value]));
  return new Map(
    pages.map(([key, value]) => {
      const position = positionOfKey(key);
      if (value === null || value.length > 0) return [position, value];
      const record = defined(large.get(position), 'the record of a large page');
      const length = Buffer.alloc(RECORD_LENGTH_SIZE);
      writeU32(length, 0, record.length);
      return [position, Buffer.concat([length, record])];
    }),
  );
}
