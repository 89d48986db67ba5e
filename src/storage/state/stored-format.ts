/**
 * Raises the stored format of a state when its content first needs that. Until then, an earlier
 * release can still open it.
 */
import type { KeyValue } from '../key-value/key-value.ts';
import { readFormat, STATE_FORMAT, writeFormat } from './state-meta.ts';

export class StoredFormat {
  readonly #keyValue: KeyValue;
  /** The stored format is known to be at least this. */
  #known = 0;
  /** No write may store a lower format than this. */
  #floor = 0;
  #raising: Promise<void> | null = null;

  constructor(keyValue: KeyValue) {
    this.#keyValue = keyValue;
  }

  /** Returns whether the stored format is known to be enough. If not, ask {@link toWrite}. */
  covers(needed: number): boolean {
    return needed <= this.#known;
  }

  /**
   * Returns the format that a write must store for content that needs this one, or null for none.
   */
  async toWrite(needed: number): Promise<number | null> {
    // The key-value store may have raised the format further.
    this.#known = await readFormat(this.#keyValue);
    return this.covers(needed) ? null : Math.max(needed, this.#floor);
  }

  /** Durably stores this release's format. `applying` is the write that may store a lower one. */
  raise(applying: Promise<void> | null): Promise<void> {
    this.#floor = STATE_FORMAT;
    return (this.#raising ??= this.#raiseAfter(applying));
  }

  async #raiseAfter(applying: Promise<void> | null): Promise<void> {
    await applying;
    if ((await this.toWrite(STATE_FORMAT)) === null) return;
    await this.#keyValue.write((batch) => writeFormat(batch, STATE_FORMAT));
    await this.#keyValue.flush();
  }
}
