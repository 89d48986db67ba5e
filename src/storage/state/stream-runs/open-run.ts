/**
 * The newest entries of the stream index and the newest stream heads, in memory. One buffer holds
 * them in the layout of the journal (src/storage/FORMAT.md, "Runs of the stream index"), so an
 * entry needs no object of its own.
 *
 * Invariants: readers get copies, because the next run uses the same buffer. The entries of a
 * stream's index ascend.
 */
import { Buffer } from 'node:buffer';
import { assert, defined } from '../../../lib/assert.ts';
import { readU16, readU32, readU64, writeU16 } from '../../../lib/big-endian.ts';
import { corruption } from '../../record/corruption.ts';
import type { KeyValueEntry, ScanOptions } from '../../key-value/key-value.ts';
import { keyKinds, keyText } from '../keys.ts';
import type { KeyRange } from '../keys.ts';
import { COUNT_AT, INDEX_KEY_BYTES, PLACE_BYTES, STREAM_PREFIX_BYTES } from './pack.ts';

/** The size of the length field before a key. */
export const LENGTH_BYTES = 2;
/** The size of a head's value, which begins with the stream number. */
export const HEAD_BYTES = 24;

/** Offsets in an entry of the stream index. */
const REVISION_AT = LENGTH_BYTES + STREAM_PREFIX_BYTES;
const PLACE_AT = LENGTH_BYTES + INDEX_KEY_BYTES;

/** The bytes that the entries take in a run. */
export function journalBytes(entries: readonly KeyValueEntry[]): number {
  return entries.reduce((sum, { key, value }) => sum + LENGTH_BYTES + key.length + value.length, 0);
}

/** Where the first and the newest head of a stream begin. */
interface Head {
  readonly firstAt: number;
  at: number;
}

export class OpenRun {
  readonly #bytes: Buffer;
  #end = 0;
  #writes = 0;
  /** Where the entries of each stream's index begin, by stream number. */
  readonly #index = new Map<number, number[]>();
  /** Where the newest head of each stream begins, by its key with one character per byte. */
  readonly #heads = new Map<string, Head>();
  /** The same heads by stream number, which saves decoding the key of a known stream. */
  readonly #headsByNumber = new Map<number, Head>();
  /** {@link takeSingles} has passed this many streams, and goes on with these iterators. */
  #passed = 0;
  readonly #nextIndex = this.#index.values();
  readonly #nextHead = this.#heads.values();

  /**
   * Takes over the buffer of `merged` if it has the right size. A buffer that has lived as long as
   * a run is freed only by a collection of the whole heap.
   */
  constructor(capacity: number, merged: OpenRun | null = null) {
    this.#bytes =
      merged !== null && merged.#bytes.length === capacity ? merged.#bytes : Buffer.allocUnsafeSlow(capacity);
  }

  /** The number of calls of {@link add}. */
  get writes(): number {
    return this.#writes;
  }

  get streams(): number {
    return this.#index.size;
  }

  get freeBytes(): number {
    return this.#bytes.length - this.#end;
  }

  /** Encodes entries for the journal and for the next {@link add}. They must fit. */
  encode(encoded: readonly Uint8Array[], entries: readonly KeyValueEntry[]): Uint8Array {
    const bytes = this.#bytes;
    let at = this.#end;
    for (const part of encoded) {
      bytes.set(part, at);
      at += part.length;
    }
    for (const { key, value } of entries) {
      assert(value.length === valueBytes(key[0]), 'an entry of the stream index, or a head');
      writeU16(bytes, at, key.length);
      bytes.set(key, at + LENGTH_BYTES);
      bytes.set(value, at + LENGTH_BYTES + key.length);
      at += LENGTH_BYTES + key.length + value.length;
    }
    return bytes.subarray(this.#end, at);
  }

  /** Makes the entries of a journal value visible. It must fit. Throws STORAGE_CORRUPT. */
  add(encoded: Uint8Array): void {
    const bytes = this.#bytes;
    if (encoded.buffer !== bytes.buffer) bytes.set(encoded, this.#end);
    const end = this.#end + encoded.length;
    for (let at = this.#end; at < end;) {
      const keyAt = at + LENGTH_BYTES;
      const keyBytes = readU16(bytes, at);
      const kind = bytes[keyAt];
      const next = keyAt + keyBytes + valueBytes(kind);
      const isOfIndex = kind === keyKinds.streamIndex && keyBytes === INDEX_KEY_BYTES;
      if (next > end || !(isOfIndex || (kind === keyKinds.streamHead && keyBytes > 0))) {
        throw corruption('the journal of the stream index', `its write ${this.#writes} is malformed`);
      }
      if (isOfIndex) this.#addToIndex(readU64(bytes, keyAt + 1), at);
      else this.#addHead(at, keyAt + keyBytes);
      at = next;
    }
    this.#end = end;
    this.#writes += 1;
  }

  /** The value of a head or of an entry of the stream index; undefined if it is not here. */
  get(key: Uint8Array): Uint8Array | undefined {
    if (key[0] === keyKinds.streamHead) {
      const at = this.#heads.get(keyText(key))?.at;
      return at === undefined ? undefined : this.#copy(at).value;
    }
    const starts = this.#index.get(readU64(key, 1)) ?? [];
    const at = starts[this.#countBelow(starts, key)];
    return at !== undefined && this.#compare(at, key) === 0 ? this.#copy(at).value : undefined;
  }

  /** The first heads of a range. Looks at all heads. */
  scanHeads(range: KeyRange, { limit, reverse = false }: ScanOptions): KeyValueEntry[] {
    const gte = keyText(range.gte);
    const lt = keyText(range.lt);
    const names = [...this.#heads.keys()].filter((name) => name >= gte && name < lt).sort();
    return (reverse ? names.reverse() : names)
      .slice(0, limit)
      .map((name) => this.#copy(this.#heads.get(name)?.at ?? 0));
  }

  /** The first entries of a range of the stream index. */
  scanIndex({ gte, lt }: KeyRange, { limit, reverse = false }: ScanOptions): KeyValueEntry[] {
    const first = readU64(gte, 1);
    const last = lt[0] === keyKinds.streamIndex ? readU64(lt, 1) : Infinity;
    const streams = first === last ? [first] : [...this.#index.keys()].filter((one) => one >= first && !(one > last));
    const entries: KeyValueEntry[] = [];
    for (const streamNumber of streams.sort((a, b) => (reverse ? b - a : a - b))) {
      const starts = this.#index.get(streamNumber) ?? [];
      const from = this.#countBelow(starts, gte);
      const to = this.#countBelow(starts, lt);
      for (let i = 0; i < to - from; i++) {
        if (entries.push(this.#copy(starts[reverse ? to - 1 - i : from + i] ?? 0)) === limit) return entries;
      }
    }
    return entries;
  }

  /**
   * Passes the streams up to a share from 0 to 1, oldest first. Returns the entries and heads of
   * those that have only one, and so will probably get no other. The caller must store them.
   */
  takeSingles(share: number): KeyValueEntry[] {
    const entries: KeyValueEntry[] = [];
    for (; this.#passed < share * Math.min(this.#index.size, this.#heads.size); this.#passed += 1) {
      const starts = defined(this.#nextIndex.next().value, 'a stream');
      const { firstAt, at } = defined(this.#nextHead.next().value, 'a head');
      if (starts.length === 1) entries.push(this.#entry(starts[0] ?? 0));
      if (at === firstAt) entries.push(this.#entry(at));
    }
    return entries;
  }

  /**
   * Yields what {@link takeSingles} has not returned: heads, and the entries of each stream in
   * packs of at most `entriesMax`. A stream's first pack replaces the single that it has outgrown.
   */
  *rest(entriesMax: number): Generator<KeyValueEntry> {
    const bytes = this.#bytes;
    for (const [stream, starts] of [...this.#index.values()].entries()) {
      if (stream < this.#passed && starts.length === 1) continue;
      for (let first = 0, end = 1; first < starts.length; end += 1) {
        if (end - first < entriesMax && this.#follows(starts[end], starts[end - 1] ?? 0)) continue;
        const places = Buffer.allocUnsafe((end - first) * PLACE_BYTES);
        for (let i = first, to = 0; i < end; i += 1) {
          const from = (starts[i] ?? 0) + PLACE_AT;
          for (let byte = 0; byte < PLACE_BYTES; byte += 1) places[to++] = bytes[from + byte] ?? 0;
        }
        yield { key: this.#entry(starts[first] ?? 0).key, value: places };
        first = end;
      }
    }
    for (const [stream, { firstAt, at }] of [...this.#heads.values()].entries()) {
      if (stream >= this.#passed || at !== firstAt) yield this.#entry(at);
    }
  }

  /** Returns whether there is an entry at `at`, and it begins where the one at `before` ends. */
  #follows(at: number | undefined, before: number): boolean {
    const bytes = this.#bytes;
    const next = readU64(bytes, before + REVISION_AT) + readU32(bytes, before + PLACE_AT + COUNT_AT);
    return at !== undefined && readU64(bytes, at + REVISION_AT) === next;
  }

  #addHead(at: number, keyEnd: number): void {
    const bytes = this.#bytes;
    const streamNumber = readU64(bytes, keyEnd);
    let head = this.#headsByNumber.get(streamNumber);
    for (let i = at; head !== undefined && i < keyEnd; i += 1)
      if (bytes[i] !== bytes[head.at + i - at]) head = undefined;
    if (head === undefined) {
      const name = bytes.toString('latin1', at + LENGTH_BYTES, keyEnd);
      head = this.#heads.get(name) ?? { firstAt: at, at };
      this.#heads.set(name, head);
      this.#headsByNumber.set(streamNumber, head);
    }
    head.at = at;
  }

  #addToIndex(streamNumber: number, at: number): void {
    const starts = this.#index.get(streamNumber);
    if (starts === undefined) this.#index.set(streamNumber, [at]);
    else starts.push(at);
  }

  /** How many of a stream's entries have a smaller key. */
  #countBelow(starts: readonly number[], key: Uint8Array): number {
    let low = 0;
    let high = starts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compare(starts[middle] ?? 0, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #compare(at: number, key: Uint8Array): number {
    return this.#bytes.compare(key, 0, key.length, at + LENGTH_BYTES, at + LENGTH_BYTES + INDEX_KEY_BYTES);
  }

  #copy(at: number): KeyValueEntry {
    const bytes = this.#bytes;
    const copy = Buffer.allocUnsafe(LENGTH_BYTES + readU16(bytes, at) + valueBytes(bytes[at + LENGTH_BYTES]));
    bytes.copy(copy, 0, at);
    return this.#entry(0, copy);
  }

  #entry(at: number, bytes = this.#bytes): KeyValueEntry {
    const keyAt = at + LENGTH_BYTES;
    const valueAt = keyAt + readU16(bytes, at);
    return { key: bytes.subarray(keyAt, valueAt), value: bytes.subarray(valueAt, valueAt + valueBytes(bytes[keyAt])) };
  }
}

function valueBytes(kind: number | undefined): number {
  return kind === keyKinds.streamIndex ? PLACE_BYTES : HEAD_BYTES;
}
