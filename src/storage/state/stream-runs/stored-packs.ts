/**
 * Finds and deletes single entries of the stream index in the packs of an engine.
 *
 * Invariant: a read that runs beside a deletion misses no other entry. A deletion moves the rest of
 * a pack only to larger keys, and a forward scan looks at smaller keys first.
 */
import { Buffer } from 'node:buffer';
import { defined } from '../../../lib/assert.ts';
import { readU64 } from '../../../lib/big-endian.ts';
import type { KeyValue, KeyValueEntry, ScanOptions, WriteBatch } from '../../key-value/key-value.ts';
import { keyAfter, keyText } from '../keys.ts';
import type { KeyRange } from '../keys.ts';
import { INDEX_KEY_BYTES, pack, placeIn, STREAM_PREFIX_BYTES, unpack } from './pack.ts';

/** Twice the streams of a run, so that a pass in the order of positions reads each pack once. */
const REMEMBERED_MAX = 8192;

/** A scan tries this many packs first. */
const FEW_PACKS = 16;

interface Scanned {
  readonly entries: KeyValueEntry[];
  /** Whether more packs would add no entry. */
  readonly isComplete: boolean;
}

export class StoredPacks {
  readonly #engine: KeyValue;
  /** The last pack that was read, by stream number. Null while a deletion is being written. */
  #remembered: Map<number, KeyValueEntry> | null = new Map();

  constructor(engine: KeyValue) {
    this.#engine = engine;
  }

  /** The values of keys of the stream index, in the same order; null for a missing key. */
  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    const packs = await this.#packsWith(keys);
    return keys.map((key, i) => {
      const packed = packs[i] ?? null;
      return packed === null ? null : placeIn(packed, key);
    });
  }

  /** The first entries of a range of the stream index, with their values. */
  async scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    const { limit } = options;
    // Long streams mostly have full packs, of which few are enough.
    const few = await this.#scan(range, options, Math.min(limit, FEW_PACKS));
    return few.isComplete ? few.entries : (await this.#scan(range, options, limit)).entries;
  }

  async #scan({ gte, lt }: KeyRange, { limit, reverse = false }: ScanOptions, packsMax: number): Promise<Scanned> {
    const before = reverse || !isWithinStream(gte) ? [] : await this.#packBefore(gte);
    const from = reverse ? gte.subarray(0, STREAM_PREFIX_BYTES) : gte;
    const packs = await this.#engine.scan({ gte: from, lt }, { limit: packsMax, reverse });
    const entries: KeyValueEntry[] = [];
    let lowest = gte;
    for (const packed of [...before, ...packs]) {
      const wanted = unpack(packed).filter(
        ({ key }) => Buffer.compare(key, lowest) >= 0 && Buffer.compare(key, lt) < 0,
      );
      entries.push(...(reverse ? wanted.reverse() : wanted));
      if (entries.length >= limit) break;
      // A deletion may have split the pack before the range meanwhile.
      const last = packed === before[0] ? wanted.at(-1) : undefined;
      if (last !== undefined) lowest = keyAfter(last.key);
    }
    const isComplete = entries.length >= limit || packs.length < packsMax || packsMax === limit;
    return { entries: entries.slice(0, limit), isComplete };
  }

  /** Deletes the entries, atomically with the changes of `more`. One call at a time. */
  async delete(keys: readonly Uint8Array[], more: (batch: WriteBatch) => void): Promise<void> {
    const deleted = new Set(keys.map(keyText));
    const packs = new Map(
      (await this.#packsWith(keys)).flatMap((one) => (one === null ? [] : [[keyText(one.key), one]])),
    );
    this.#remembered = null;
    await this.#engine.write((batch) => {
      for (const packed of packs.values()) {
        const left = unpack(packed).filter(({ key }) => !deleted.has(keyText(key)));
        batch.delete(packed.key);
        for (const { key, value } of pack(left, Infinity)) batch.put(key, value);
      }
      more(batch);
    });
    this.forget();
  }

  /** Must be called after a write that may have replaced packs. */
  forget(): void {
    this.#remembered = new Map();
  }

  /** For each key, the pack that has its entry; null if there is none. */
  async #packsWith(keys: readonly Uint8Array[]): Promise<(KeyValueEntry | null)[]> {
    const known = this.#remembered ?? new Map<number, KeyValueEntry>();
    // Most entries begin a pack, or are in the pack of the entry before them.
    const values = await this.#engine.getMany(keys);
    const packs: (KeyValueEntry | null)[] = [];
    for (const [i, key] of keys.entries()) {
      const streamNumber = readU64(key, 1);
      const value = values[i] ?? null;
      const has = (one: KeyValueEntry | undefined): boolean => one !== undefined && placeIn(one, key) !== null;
      let packed = value === null ? known.get(streamNumber) : { key, value };
      if (!has(packed)) [packed] = await this.#packBefore(keyAfter(key));
      packs.push(has(packed) ? defined(packed, 'a pack') : null);
      if (known.size >= REMEMBERED_MAX) known.clear();
      if (packed !== undefined) known.set(streamNumber, packed);
    }
    return packs;
  }

  /** The last pack of the key's stream that begins before the key, if there is one. */
  #packBefore(key: Uint8Array): Promise<KeyValueEntry[]> {
    return this.#engine.scan({ gte: key.subarray(0, STREAM_PREFIX_BYTES), lt: key }, { limit: 1, reverse: true });
  }
}

/** Whether entries of the key's stream may come before it. */
function isWithinStream(key: Uint8Array): boolean {
  return key.length > INDEX_KEY_BYTES || readU64(key, STREAM_PREFIX_BYTES) !== 0;
}
