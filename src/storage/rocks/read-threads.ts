/**
 * Spreads the reads of RocksDB over Node's thread pool. A multi-get reads its blocks one after the
 * other, which takes seconds on a network volume. But each trip to the pool costs more than a key
 * that is in memory. So a multi-get is divided as far as keys have lately kept the server waiting.
 *
 * Invariants: reads never take the whole pool, unless it has one thread. A call that waits for its
 * first thread comes before the further threads of other calls.
 */
import { performance } from 'node:perf_hooks';
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';

/** The first keys that are not in memory come without a warning. */
export const SHARE_KEYS_MAX = 64;
/** A share has as many keys as are expected to take this long. */
const SHARE_MILLIS = 1;
/** The estimate follows about this many of the last keys. */
const ESTIMATE_KEYS = 32;
const DEFAULT_POOL_SIZE = 4;

/**
 * Returns how many threads reads may take, for a value of `UV_THREADPOOL_SIZE`. The others are for
 * the log, the state's writes, and work in the background.
 */
export function readThreadsOf(poolSetting: string | undefined): number {
  // libuv starts one thread if the setting is no number.
  const size = poolSetting === undefined ? DEFAULT_POOL_SIZE : Number.parseInt(poolSetting, 10) || 1;
  return Math.max(1, Math.min(size, DEFAULT_POOL_SIZE) - 1, Math.floor(size / 2));
}

export class ReadThreads {
  readonly count: number;
  readonly #limit: ConcurrencyLimit;
  readonly #idleMillis: () => number;
  #keyMillis = SHARE_MILLIS;

  /**
   * `idleMillis` is the total time in which the event loop had nothing to do. By the wall clock, a
   * busy server would take its own delay for that of the disk, and make more work for itself.
   */
  constructor(count: number, idleMillis = (): number => performance.nodeTiming.idleTime) {
    this.count = count;
    this.#limit = new ConcurrencyLimit(count);
    this.#idleMillis = idleMillis;
  }

  /** Runs a read that takes one thread. */
  run<T>(read: () => Promise<T>): Promise<T> {
    return this.#limit.run(read);
  }

  /** Returns the values of all keys, in their order. It settles only when no `get` is running. */
  async getMany<K, V>(keys: readonly K[], get: (share: readonly K[]) => Promise<V[]>): Promise<V[]> {
    if (keys.length <= this.#shareKeys) return this.run(() => this.#timed(keys, get));
    const shares: Promise<V[]>[] = [];
    let next = 0;
    const work = async (isHelper: boolean): Promise<void> => {
      while (next < keys.length && !(isHelper && this.#limit.isAwaited)) {
        const share = this.#timed(keys.slice(next, (next += this.#shareKeys)), get);
        shares.push(share);
        if (next < keys.length && this.#limit.hasRoom) void this.run(() => work(true));
        // A failure ends the work, and is thrown below.
        await share.catch(() => (next = keys.length));
      }
    };
    await this.run(() => work(false));
    await Promise.allSettled(shares);
    return (await Promise.all(shares)).flat();
  }

  get #shareKeys(): number {
    return Math.min(SHARE_KEYS_MAX, Math.ceil(SHARE_MILLIS / this.#keyMillis));
  }

  async #timed<K, V>(keys: readonly K[], get: (share: readonly K[]) => Promise<V[]>): Promise<V[]> {
    const idleBefore = this.#idleMillis();
    const values = await get(keys);
    const millis = this.#idleMillis() - idleBefore;
    this.#keyMillis = (this.#keyMillis * ESTIMATE_KEYS + millis) / (ESTIMATE_KEYS + keys.length);
    return values;
  }
}
