/**
 * Reads old entries in the background for the Raft core, which cannot wait for a disk.
 *
 * Invariants: one range is read at a time, in the order of the requests, and only the last one is
 * kept. That bounds the memory. The listener is called after each, and must ask again for what it
 * still needs.
 */
import type { Entry } from '../../../raft/messages.ts';

/** Learns how each read has ended. */
export interface LoadListener {
  loaded(): void;
  /** The entries are damaged, or the disk has failed. */
  failed(error: unknown): void;
}

type ReadRange = () => Promise<readonly Entry[]>;

export class EntryLoader {
  readonly #listener: LoadListener;
  /** The reads by their first index. The applier and each follower wait for one. */
  readonly #wanted = new Map<number, ReadRange>();
  #loaded: readonly Entry[] = [];
  #isRunning = false;

  constructor(listener: LoadListener) {
    this.#listener = listener;
  }

  /** Returns the loaded entries from `lo` on and below `hi`; none if `lo` is not among them. */
  get(lo: number, hi: number): readonly Entry[] {
    const first = this.#loaded[0]?.index ?? Infinity;
    return lo < first ? [] : this.#loaded.slice(lo - first, hi - first);
  }

  /** Queues the read of the entries from `lo` on, unless it is queued already. */
  request(lo: number, read: ReadRange): void {
    this.#wanted.set(lo, read);
    if (!this.#isRunning) this.#run().catch((error: unknown) => this.#listener.failed(error));
  }

  /** Frees the loaded entries. */
  release(): void {
    this.#loaded = [];
  }

  /** Drops the reads that have not begun. */
  stop(): void {
    this.#wanted.clear();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    for (const [lo, read] of this.#wanted) {
      this.#loaded = await read();
      if (this.#wanted.delete(lo)) this.#listener.loaded();
    }
    this.#isRunning = false;
  }
}
