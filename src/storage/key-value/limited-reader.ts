/**
 * Limits how many reads run in the engine at once, first come, first served. There may be thousands
 * of readers, and the reads for an append must not wait behind them.
 */
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import type { PendingWork } from '../../lib/flow/pending-work.ts';
import type { KeyRange } from '../state/keys.ts';
import type { KeyValueEntry, KeyValueReader, ScanOptions } from './key-value.ts';

/** Readers get this part of the engine's threads, but at least the minimum. */
const READERS_PART = 3 / 4;
const READS_MIN = 3;

export class LimitedReader implements KeyValueReader {
  readonly givesOwnPages: boolean;
  readonly readsAtOnce: number;
  readonly #inner: KeyValueReader;
  readonly #limit: ConcurrencyLimit;
  readonly #running: PendingWork;

  /** `running` tracks the reads that are in progress in the engine. */
  constructor(inner: KeyValueReader, running: PendingWork) {
    this.#running = running;
    this.#inner = inner;
    this.readsAtOnce = Math.max(READS_MIN, Math.floor(READERS_PART * (inner.readsAtOnce ?? 0)));
    this.#limit = new ConcurrencyLimit(this.readsAtOnce);
    this.givesOwnPages = inner.givesOwnPages === true;
  }

  getMany(keys: readonly Uint8Array[], form?: 'packed'): Promise<(Uint8Array | null)[]> {
    return this.#limit.run(() => this.#running.track(this.#inner.getMany(keys, form)));
  }

  scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    return this.#limit.run(() => this.#running.track(this.#inner.scan(range, options)));
  }
}
