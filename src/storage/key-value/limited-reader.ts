/**
 * Limits how many reads run in the engine at once, first come, first served. There may be thousands
 * of readers. The engine and the log share a small thread pool, and a write to the log must not
 * wait behind a queue of reads.
 */
import { ConcurrencyLimit } from '../../lib/flow/concurrency-limit.ts';
import type { PendingWork } from '../../lib/flow/pending-work.ts';
import type { KeyRange } from '../state/keys.ts';
import type { KeyValueEntry, KeyValueReader, ScanOptions } from './key-value.ts';

/** One less than the size of Node's default thread pool. */
const READS_AT_ONCE = 3;

export class LimitedReader implements KeyValueReader {
  readonly givesOwnPages: boolean;
  readonly #inner: KeyValueReader;
  readonly #limit = new ConcurrencyLimit(READS_AT_ONCE);
  readonly #running: PendingWork;

  /** `running` tracks the reads that are in progress in the engine. */
  constructor(inner: KeyValueReader, running: PendingWork) {
    this.#running = running;
    this.#inner = inner;
    this.givesOwnPages = inner.givesOwnPages === true;
  }

  getMany(keys: readonly Uint8Array[], form?: 'packed'): Promise<(Uint8Array | null)[]> {
    return this.#limit.run(() => this.#running.track(this.#inner.getMany(keys, form)));
  }

  scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    return this.#limit.run(() => this.#running.track(this.#inner.scan(range, options)));
  }
}
