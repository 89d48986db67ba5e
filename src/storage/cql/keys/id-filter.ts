/**
 * A leader's Bloom filter of the streams that have a head, or of those that have a retention. It
 * saves reading a partition only to learn that a stream is new, or has no metadata.
 *
 * Invariant: the filter rules a key out only after it has read the whole tree of ids. The tree has
 * every key below the mark at which the term began, and its rows never move. The leader itself
 * writes every later key, and adds it here first. So a filter is valid for one term.
 *
 * Lookups that find nothing pay for reading the tree, step by step. A takeover therefore waits for
 * nothing, and a store that seldom misses a key seldom reads the tree.
 */
import { hashText } from '../../record/event-id-hash.ts';
import { keyAfter, keyText } from '../../state/keys.ts';
import { idTreeOf } from './layout.ts';
import { linkedChild } from './spill-tree.ts';
import type { AskedTable, TreeNode } from './spill-tree.ts';

/**
 * The number of hash functions. With one byte for each id, the false positive rate is 1 in 40. A
 * tree with more ids than that is not read to its end.
 */
const PROBES = 4;
/** Scanning this many rows costs the database about as much as reading one partition. */
const ROWS_PER_READ = 16;
/** The limits of one step, which takes one round trip. */
const STEP = { rows: 4096, nodes: 16 };
const EMPTY = new Uint8Array(0);

/** A node of the tree whose rows from `gte` on are not read yet. */
interface Unread {
  readonly node: TreeNode;
  readonly gte: Uint8Array;
}

export class IdFilter {
  readonly #asked: AskedTable;
  readonly #bits: Uint8Array;
  readonly #unread: Unread[];
  #rowsRead = 0;
  /**
   * How many rows of the tree may be read now. Each lookup that finds nothing adds to this credit.
   */
  #credit = 0;
  #isReading = false;

  /** @param kind The first byte of all keys. The table must have the layout of schema 3. */
  constructor(asked: AskedTable, kind: number, bytes: number) {
    this.#asked = asked;
    this.#bits = new Uint8Array(bytes);
    this.#unread = [{ node: idTreeOf(Uint8Array.of(kind)), gte: EMPTY }];
  }

  /** Adds a key. Call it before the key is written. */
  add(key: Uint8Array): void {
    this.#addId(key.subarray(1));
  }

  /** Returns false only if the key does not exist. */
  mayHave(key: Uint8Array): boolean {
    if (this.#unread.length > 0) return true;
    return this.#bitsOf(key.subarray(1)).every((bit) => ((this.#bits[bit >>> 3] ?? 0) & (1 << (bit & 7))) !== 0);
  }

  /**
   * Adds credit for lookups that found nothing, and reads that much of the tree. Rejects like
   * `ask`.
   */
  async missed(lookups: number): Promise<void> {
    this.#credit += lookups * ROWS_PER_READ;
    if (this.#isReading) return;
    this.#isReading = true;
    try {
      while (this.#unread.length > 0 && this.#credit > 0 && this.#rowsRead <= this.#bits.length) {
        // Taking the deepest nodes keeps the list short. After a failure, they are still in it.
        const some = this.#unread.slice(-STEP.nodes);
        const left = await Promise.all(some.map((unread) => this.#read(unread, Math.floor(STEP.rows / some.length))));
        this.#unread.splice(-some.length, some.length, ...left.flat());
      }
    } finally {
      this.#isReading = false;
    }
  }

  /** Adds the next ids of a node, and returns what remains to be read of it and below it. */
  async #read({ node, gte }: Unread, limit: number): Promise<Unread[]> {
    const { table, ask } = this.#asked;
    const range = { part: node.part, gte, lt: null };
    const rows = await ask(() => table.scan(range, { limit, reverse: false, keysOnly: true }));
    this.#rowsRead += rows.length;
    this.#credit -= ROWS_PER_READ + rows.length;
    const last = rows[limit - 1];
    const left: Unread[] = last === undefined ? [] : [{ node, gte: keyAfter(last.row) }];
    for (const { row } of rows) {
      const child = linkedChild({ node, row });
      // The row of the node's count is added too, which does no harm.
      if (child === null) this.#addId(row);
      else left.push({ node: child, gte: EMPTY });
    }
    return left;
  }

  #addId(id: Uint8Array): void {
    for (const bit of this.#bitsOf(id)) this.#bits[bit >>> 3] = (this.#bits[bit >>> 3] ?? 0) | (1 << (bit & 7));
  }

  #bitsOf(id: Uint8Array): number[] {
    const hash = { high: 0, low: 0 };
    hashText(keyText(id), hash);
    const bits: number[] = [];
    for (let probe = 0; probe < PROBES; probe += 1) bits.push((hash.low + probe * hash.high) % (8 * this.#bits.length));
    return bits;
  }
}
