/**
 * The reader of loads, which keeps the pages that they fetch within a memory budget. The size of a
 * page is known only once it is in memory, so a fetch reserves the largest size for each page.
 *
 * Invariant: the budget is held only while the engine reads, so a fetch never waits for a client. A
 * load drops its pages as soon as it finds that they are too large for it.
 */
import type { ByteBudget } from '../../../lib/flow/byte-budget.ts';
import { INLINE_PAGE_BYTES } from '../../record/page.ts';
import type { KeyValueEntry, KeyValueReader, ScanOptions } from '../../key-value/key-value.ts';
import { keyKinds } from '../keys.ts';
import type { KeyRange } from '../keys.ts';

export class BudgetedPages implements KeyValueReader {
  /** Without a budget, nothing waits. */
  budget: ByteBudget | null = null;
  readonly givesOwnPages: boolean;
  readonly #inner: KeyValueReader;

  constructor(inner: KeyValueReader) {
    this.#inner = inner;
    this.givesOwnPages = inner.givesOwnPages === true;
  }

  /** The keys must be all pages, or none. */
  getMany(keys: readonly Uint8Array[], form?: 'packed'): Promise<(Uint8Array | null)[]> {
    return this.budget !== null && keys[0]?.[0] === keyKinds.page
      ? this.withBytes(keys.length * INLINE_PAGE_BYTES, () => this.#inner.getMany(keys))
      : this.#inner.getMany(keys, form);
  }

  scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    return this.#inner.scan(range, options);
  }

  /** Runs a fetch that holds this many bytes until it settles. */
  async withBytes<T>(bytes: number, fetch: () => Promise<T>): Promise<T> {
    const { budget } = this;
    if (budget?.take(bytes) === false) await new Promise<void>((resolve) => void budget.wait(bytes, resolve));
    try {
      return await fetch();
    } finally {
      budget?.release(bytes);
    }
  }
}
