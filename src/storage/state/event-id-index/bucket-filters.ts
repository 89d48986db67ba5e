/**
 * Bloom filters of buckets, in memory. They rule out most buckets that do not contain a hash, which
 * saves fetching them. Filters are only hints: a filter is built when its bucket is written or
 * fetched, and may be evicted at any time.
 *
 * Memory is bounded: filters are held in chunks of 256 buckets, and beyond the limit the oldest
 * chunk is evicted for a written bucket. A fetched one evicts nothing: in a store with more buckets
 * than filters, each fetch would replace 256 filters by one.
 */
import { readU32 } from '../../../lib/big-endian.ts';
import { ENTRY_BYTES } from './id-bucket.ts';

const CHUNK_BITS = 8;
const CHUNK_BUCKETS = 2 ** CHUNK_BITS;
/**
 * For the usual 256 entries of a bucket: 16 bits per entry and 8 probes. 1 in 1,700 absent hashes
 * passes.
 */
const FILTER_BYTES = 512;
const PROBES = 8;
const CHUNK_BYTES = CHUNK_BUCKETS * (FILTER_BYTES + 1);

interface Chunk {
  readonly bits: Uint8Array;
  /** 1 for each bucket whose filter is built. */
  readonly known: Uint8Array;
}

export class BucketFilters {
  readonly #chunksMax: number;
  /** Chunks by run and number. `#order` lists them from oldest to newest. */
  readonly #chunks = new Map<number, Map<number, Chunk>>();
  #order: { readonly run: number; readonly chunk: number }[] = [];

  /** @param bytesMax Approximate memory limit. */
  constructor(bytesMax: number) {
    this.#chunksMax = Math.max(1, Math.floor(bytesMax / CHUNK_BYTES));
  }

  /** Memory of all filters, in bytes. */
  get bytes(): number {
    return this.#order.length * CHUNK_BYTES;
  }

  /**
   * Whether the bucket may contain the hash; false means that it does not. `run` must be unique
   * among runs.
   */
  mayHave(run: number, bucket: number, high: number, low: number): boolean {
    const chunk = this.#chunks.get(run)?.get(bucket >>> CHUNK_BITS);
    const inChunk = bucket & (CHUNK_BUCKETS - 1);
    if (chunk === undefined || chunk.known[inChunk] === 0) return true;
    const base = inChunk * FILTER_BYTES;
    const step = stepOf(high, low);
    let hash = low;
    for (let probe = 0; probe < PROBES; probe += 1) {
      const bit = bitOf(hash);
      if (((chunk.bits[base + (bit >>> 3)] ?? 0) & (1 << (bit & 7))) === 0) return false;
      hash = (hash + step) | 0;
    }
    return true;
  }

  /** Like {@link learn}, but only if that evicts no other filter. */
  learnIfFree(run: number, bucket: number, entries: Uint8Array): void {
    const isFree = this.#order.length < this.#chunksMax || this.#chunks.get(run)?.has(bucket >>> CHUNK_BITS) === true;
    if (isFree) this.learn(run, bucket, entries);
  }

  /** Builds the filter of a bucket, unless it exists. */
  learn(run: number, bucket: number, entries: Uint8Array): void {
    const chunk = this.#chunkOf(run, bucket >>> CHUNK_BITS);
    const inChunk = bucket & (CHUNK_BUCKETS - 1);
    if (chunk.known[inChunk] === 1) return;
    chunk.known[inChunk] = 1;
    const base = inChunk * FILTER_BYTES;
    for (let at = 0; at < entries.length; at += ENTRY_BYTES) {
      const low = readU32(entries, at + 4);
      const step = stepOf(readU32(entries, at), low);
      let hash = low;
      for (let probe = 0; probe < PROBES; probe += 1) {
        const bit = bitOf(hash);
        const byte = base + (bit >>> 3);
        chunk.bits[byte] = (chunk.bits[byte] ?? 0) | (1 << (bit & 7));
        hash = (hash + step) | 0;
      }
    }
  }

  /** Drops the filters of a run. */
  forget(run: number): void {
    this.#chunks.delete(run);
    this.#order = this.#order.filter((one) => one.run !== run);
  }

  #chunkOf(run: number, number: number): Chunk {
    let chunks = this.#chunks.get(run);
    if (chunks === undefined) {
      chunks = new Map();
      this.#chunks.set(run, chunks);
    }
    let chunk = chunks.get(number);
    if (chunk === undefined) {
      chunk = { bits: new Uint8Array(CHUNK_BUCKETS * FILTER_BYTES), known: new Uint8Array(CHUNK_BUCKETS) };
      chunks.set(number, chunk);
      this.#order.push({ run, chunk: number });
      if (this.#order.length > this.#chunksMax) this.#forgetOldest();
    }
    return chunk;
  }

  #forgetOldest(): void {
    const oldest = this.#order.shift();
    if (oldest !== undefined) this.#chunks.get(oldest.run)?.delete(oldest.chunk);
  }
}

/** One of the filter's 4,096 bits, chosen by the upper bits of a 32-bit hash. */
function bitOf(hash: number): number {
  return hash >>> 20;
}

/** The distance between probes: odd, and independent of the low half. */
function stepOf(high: number, low: number): number {
  return (Math.imul(high ^ (low >>> 15), 0x9e37_79b1) | 1) >>> 0;
}
