/**
 * Writes and reads the blocks of a run, which form a tree. The leaves, of level 0, have the
 * entries. A block of a higher level has the first entry of each of its children. Only the last
 * block of a level may be short, so the numbers of all blocks follow from the number of entries.
 */
import { corruption } from '../record/corruption.ts';
import { Entries } from './entries.ts';
import type { IndexReader, IndexStore, Run, RunSize } from './index-store.ts';
import { ANY_VALUE } from './value-hashes.ts';

/** The first block of a level has the level times this number. */
export const LEVEL_BLOCKS = 2 ** 20;
const LEAVES_AT_ONCE = 32;

/** Returns how many blocks each level has. The last level has only the root. */
export function levelSizes({ entries, width }: RunSize): number[] {
  const sizes = entries === 0 ? [] : [Math.ceil(entries / width)];
  for (let size = sizes[0] ?? 0; size > 1; sizes.push(size)) size = Math.ceil(size / width);
  return sizes;
}

/** Yields the numbers of the blocks in levels of these sizes, in batches. */
export function* blockNumbers(sizes: readonly number[], batchSize: number): Generator<number[]> {
  for (const [level, size] of sizes.entries()) {
    for (let at = 0; at < size; at += batchSize) {
      yield Array.from({ length: Math.min(batchSize, size - at) }, (_, i) => level * LEVEL_BLOCKS + at + i);
    }
  }
}

/** Decodes a block into the list. Returns false if it is missing, or has the wrong length. */
export function decodeBlock(run: Run, number: number, block: Uint8Array | null | undefined, into: Entries): boolean {
  const inLevel = Math.ceil(run.entries / run.width ** Math.floor(number / LEVEL_BLOCKS));
  const length = Math.min(run.width, inLevel - (number % LEVEL_BLOCKS) * run.width);
  return block != null && into.decode(block, run.first).length === length;
}

/** Yields the leaves in order, all in the same list. Throws STORAGE_CORRUPT. */
export async function* leavesOf(reader: IndexReader, run: Run): AsyncGenerator<Entries, undefined> {
  const leaf = new Entries(run.width);
  for (const numbers of blockNumbers(levelSizes(run).slice(0, 1), LEAVES_AT_ONCE)) {
    const blocks = await reader.get(run.id, numbers);
    for (const [i, number] of numbers.entries()) {
      if (decodeBlock(run, number, blocks[i], leaf)) yield leaf;
      else throw corruption(`block ${number} of index run ${run.id}`, 'it is missing or incomplete');
    }
  }
}

/** Takes sorted entries, and stores them as a run. */
export class RunWriter {
  readonly #store: Pick<IndexStore, 'put'>;
  readonly #run: Pick<Run, 'id' | 'width' | 'first' | 'end'>;
  readonly #levels: { readonly open: Entries; closed: number }[] = [];
  #unstored = new Map<number, Uint8Array>();
  #entries = 0;
  #bytes = 0;
  #hasAnyValue = false;

  constructor(store: Pick<IndexStore, 'put'>, run: Pick<Run, 'id' | 'width' | 'first' | 'end'>) {
    this.#store = store;
    this.#run = run;
  }

  /** Whether it is time to {@link store}. */
  get isFull(): boolean {
    return this.#unstored.size >= LEAVES_AT_ONCE;
  }

  /** Adds one entry of a list. */
  add(entries: Entries, at: number): void {
    if (this.#entries++ === 0) this.#hasAnyValue = entries.hashes[at] === ANY_VALUE;
    this.#add(0, entries, at);
  }

  /** Stores the blocks that are complete. */
  async store(): Promise<void> {
    const blocks = this.#unstored;
    this.#unstored = new Map();
    if (blocks.size > 0) await this.#store.put(this.#run.id, blocks);
  }

  /** Stores the remaining blocks, and returns the finished run. */
  async finish(): Promise<Run> {
    for (let level = 0; level < this.#levels.length; level += 1) this.#close(level, level < this.#levels.length - 1);
    await this.store();
    return { ...this.#run, entries: this.#entries, bytes: this.#bytes, hasAnyValue: this.#hasAnyValue };
  }

  #add(level: number, entries: Entries, at: number): void {
    const { open } = (this.#levels[level] ??= { open: new Entries(this.#run.width), closed: 0 });
    if (open.length === this.#run.width) this.#close(level, true);
    open.pushFrom(entries, at);
  }

  #close(number: number, hasParent: boolean): void {
    const level = this.#levels[number];
    if (level === undefined) return;
    const block = level.open.encode(this.#run.first);
    this.#unstored.set(number * LEVEL_BLOCKS + level.closed++, block);
    this.#bytes += block.length;
    if (hasParent) this.#add(number + 1, level.open, 0);
    level.open.length = 0;
  }
}
