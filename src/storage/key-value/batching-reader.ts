/**
 * Lets concurrent lookups share one multi-get. A trip to the thread pool, or a statement of a
 * database, costs more than the keys in it. Use it only for small values, in the form `packed`.
 *
 * Invariants: a lookup waits only for the running microtasks and for earlier batches, never for a
 * timer. Its batch begins after it, so it sees all writes that had settled by then.
 */
import { oncePerTurn } from '../../lib/clock.ts';
import { Fifo } from '../../lib/collections/fifo.ts';
import { isDamage } from '../record/corruption.ts';
import type { KeyRange } from '../state/keys.ts';
import type { KeyValueEntry, KeyValueReader, ScanOptions } from './key-value.ts';

type Values = (Uint8Array | null)[];

interface Lookup {
  readonly keys: readonly Uint8Array[];
  readonly resolve: (values: Values | Promise<Values>) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * A batch ends with the lookup that reaches this many keys. This bounds the memory and the time of
 * a batch.
 */
const KEYS_MAX = 256;

export class BatchingReader implements KeyValueReader {
  readonly givesOwnPages: boolean;
  readonly #inner: KeyValueReader;
  readonly #waiting = new Fifo<Lookup>();
  readonly #schedule = oncePerTurn(() => {
    this.#begin();
  });
  #free: number;

  /** Runs at most `batchesMax` multi-gets at once. The callers bound the number of lookups. */
  constructor(inner: KeyValueReader, batchesMax: number) {
    this.#inner = inner;
    this.givesOwnPages = inner.givesOwnPages === true;
    this.#free = batchesMax;
  }

  getMany(keys: readonly Uint8Array[]): Promise<Values> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ keys, resolve, reject });
      this.#schedule();
    });
  }

  scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    return this.#inner.scan(range, options);
  }

  #begin(): void {
    while (this.#free > 0 && this.#waiting.size > 0) {
      const lookups: Lookup[] = [];
      const keys: Uint8Array[] = [];
      while (keys.length < KEYS_MAX) {
        const lookup = this.#waiting.shift();
        if (lookup === undefined) break;
        lookups.push(lookup);
        keys.push(...lookup.keys);
      }
      void this.#run(lookups, keys);
    }
  }

  async #run(lookups: readonly Lookup[], keys: readonly Uint8Array[]): Promise<void> {
    this.#free -= 1;
    try {
      const values = await this.#inner.getMany(keys, 'packed');
      let at = 0;
      for (const lookup of lookups) lookup.resolve(values.slice(at, (at += lookup.keys.length)));
    } catch (error) {
      // A damaged block must fail only the lookups that need it.
      const repeats = lookups.length > 1 && isDamage(error);
      for (const lookup of lookups) {
        if (repeats) lookup.resolve(this.#inner.getMany(lookup.keys, 'packed'));
        else lookup.reject(error);
      }
    }
    this.#free += 1;
    if (this.#waiting.size > 0) this.#schedule();
  }
}
