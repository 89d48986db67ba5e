/**
 * Keeps the manifest and the stored runs in step with the indexes in memory.
 *
 * Invariant: a run that no index has is deleted only after a manifest that says so is stored.
 */
import { Buffer } from 'node:buffer';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import { MiB } from '../../lib/sizes.ts';
import { readManifest } from './index-store.ts';
import type { IndexStore, IndexManifest, Run, RunSize } from './index-store.ts';
import type { Indexes } from './indexes.ts';
import { blockNumbers, levelSizes, RunWriter } from './run-blocks.ts';
import { isOfContent } from './value-hashes.ts';
import { ValueIndex } from './value-index.ts';

/** A run of this size has files of its own. Compacting around it is cheaper than compacting it. */
export const LARGE_RUN_BYTES = 64 * MiB;
const FIRST_RUN = 1;
const NO_RUNS = { from: Infinity, to: 0 };
const DELETES_AT_ONCE = 512;

export class StoredRuns {
  /** See `IndexManifest`. */
  erasedBelow = 0;
  readonly #store: IndexStore;
  readonly #indexes: Indexes;
  /** All runs that may have blocks, by their ids. */
  readonly #known = new Map<number, RunSize>();
  readonly #writing = new Set<number>();
  readonly #saving = new ConcurrencyLimit(1);
  #nextRun = FIRST_RUN;
  #saved = '';
  /** The engine's files may have blocks of deleted runs with from <= id < to. */
  #deleted = NO_RUNS;

  constructor(store: IndexStore, indexes: Indexes) {
    this.#store = store;
    this.#indexes = indexes;
  }

  /** Gives the indexes their stored runs. All erasures below `erasedBelow` count as done. */
  async open(erasedBelow: number): Promise<void> {
    const manifest = await readManifest(this.#store);
    this.erasedBelow = erasedBelow;
    if (manifest === null) return this.#store.clear?.();
    this.#nextRun = manifest.nextRun;
    this.#deleted = { from: FIRST_RUN, to: manifest.nextRun };
    for (const run of [...manifest.unused, ...manifest.indexes.flatMap(({ runs }) => runs)])
      this.#known.set(run.id, run);
    // An erasure that the manifest lacks was carried out by a release without indexes.
    const isStale = manifest.erasedBelow < erasedBelow;
    this.#indexes.list = manifest.indexes.map(
      ({ definition, runs }) => new ValueIndex(definition, isStale && isOfContent(definition) ? [] : runs),
    );
    await this.#save();
  }

  /**
   * Has `fill` write a run of at most the planned entries. An index must have it when `fill` ends.
   */
  async write(
    plan: Pick<Run, 'first' | 'end' | 'entries' | 'width'>,
    fill: (writer: RunWriter) => Promise<void>,
  ): Promise<void> {
    const run = { id: this.#nextRun++, ...plan };
    this.#known.set(run.id, run);
    this.#writing.add(run.id);
    try {
      await this.#save();
      await fill(new RunWriter(this.#store, run));
    } finally {
      this.#writing.delete(run.id);
    }
    await this.#save();
  }

  /** Deletes the runs that no index has. Returns whether there were any. */
  async sweep(signal: AbortSignal): Promise<boolean> {
    const dead = this.#unused().filter(({ id }) => !this.#writing.has(id));
    await this.#save();
    for (const run of dead) {
      for (const blocks of blockNumbers(levelSizes(run), DELETES_AT_ONCE)) {
        signal.throwIfAborted();
        await this.#store.delete(run.id, blocks);
      }
      this.#known.delete(run.id);
      this.#deleted = { from: Math.min(this.#deleted.from, run.id), to: Math.max(this.#deleted.to, run.id + 1) };
    }
    // Otherwise each start would delete these runs again, and compact all others.
    await this.#save();
    return dead.length > 0;
  }

  /** Removes all deleted runs from the files of the engine. */
  async compact(signal: AbortSignal): Promise<void> {
    const deleted = this.#deleted;
    const large = this.#used().flatMap(({ id, bytes }) => (bytes >= LARGE_RUN_BYTES && id < deleted.to ? id : []));
    let { from } = deleted;
    for (const to of [...large.sort((a, b) => a - b), deleted.to]) {
      signal.throwIfAborted();
      if (from < to) await this.#store.compact?.(from, to, signal);
      from = Math.max(from, to + 1);
    }
    if (this.#deleted === deleted) this.#deleted = NO_RUNS;
  }

  #used(): Run[] {
    return this.#indexes.list.flatMap(({ runs }) => runs);
  }

  #unused(): RunSize[] {
    const used = new Set(this.#used().map(({ id }) => id));
    return [...this.#known.values()].flatMap(({ id, entries, width }) => (used.has(id) ? [] : { id, entries, width }));
  }

  #save(): Promise<void> {
    return this.#saving.run(async () => {
      if (this.#nextRun === FIRST_RUN) return;
      const text = JSON.stringify({
        nextRun: this.#nextRun,
        erasedBelow: this.erasedBelow,
        indexes: this.#indexes.list.map(({ definition, runs }) => ({ definition, runs })),
        unused: this.#unused(),
      } satisfies IndexManifest);
      if (text !== this.#saved) await this.#store.writeManifest(Buffer.from(text));
      this.#saved = text;
    });
  }
}
