/**
 * Finds the entries of a hash in a run. The upper blocks of the runs are cached, so a search
 * usually fetches one leaf. Runs never change, so the cache is never stale.
 */
import { dropOldest } from '../../lib/collections/drop-oldest.ts';
import { Entries } from './entries.ts';
import type { IndexReader, Run } from './index-store.ts';
import { decodeBlock, LEVEL_BLOCKS, levelSizes } from './run-blocks.ts';

/** An event that may have the value of a lookup. */
export interface Hit {
  readonly position: number;
  readonly page: number;
}

export interface Hits {
  readonly hits: readonly Hit[];
  /** The hits are complete up to this position, from which the search must go on. */
  readonly next: number;
}

/** These blocks take at most 2.5 MiB, and lead to the leaves of 67 million entries. */
const CACHED_BLOCKS = 256;

export class RunSearch {
  readonly #reader: IndexReader;
  readonly #upper = new Map<string, Entries>();
  readonly #leaf = new Entries();

  constructor(reader: IndexReader) {
    this.#reader = reader;
  }

  /**
   * Returns the hits in the leaf where a search from this position begins, which may lie on either
   * side of it. `next` is infinite if the run has no more. Returns null if a block is missing.
   */
  async find(run: Run, hash: number, from: number, forwards: boolean): Promise<Hits | null> {
    let next = forwards ? Infinity : -Infinity;
    let child = 0;
    for (let level = levelSizes(run).length - 1; level > 0; level -= 1) {
      const block = await this.#upperBlock(run, level * LEVEL_BLOCKS + child);
      if (block === null) return null;
      const at = Math.max(0, block.countUpTo(hash, from) - 1);
      if (forwards && at + 1 < block.length && block.hashes[at + 1] === hash) next = block.positions[at + 1] ?? 0;
      child = child * run.width + at;
    }
    const [bytes] = await this.#reader.get(run.id, [child]);
    const leaf = this.#leaf;
    if (!decodeBlock(run, child, bytes, leaf)) return null;
    if (!forwards && child > 0 && leaf.hashes[0] === hash) next = (leaf.positions[0] ?? 0) - 1;
    const hits: Hit[] = [];
    for (let at = leaf.countUpTo(hash, -1); at < leaf.length && leaf.hashes[at] === hash; at += 1) {
      hits.push(hitAt(leaf, at));
    }
    return { hits, next };
  }

  async #upperBlock(run: Run, number: number): Promise<Entries | null> {
    const key = `${run.id} ${number}`;
    let block = this.#upper.get(key);
    if (block === undefined) {
      const [bytes] = await this.#reader.get(run.id, [number]);
      block = new Entries(run.width);
      if (!decodeBlock(run, number, bytes, block)) return null;
    }
    this.#upper.delete(key);
    dropOldest(this.#upper.set(key, block), CACHED_BLOCKS);
    return block;
  }
}

/** Returns an entry without its hash. */
export function hitAt({ positions, pages }: Entries, at: number): Hit {
  return { position: positions[at] ?? 0, page: pages[at] ?? 0 };
}
