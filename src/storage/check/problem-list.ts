/**
 * The problems found by a check. Bounded: only the first problems are kept, but all are counted.
 */
import { StoreError } from '../../domain/errors.ts';

/**
 * - `damaged`: bytes that cannot be read or decoded, or are inconsistent.
 * - `gap`: missing positions or revisions.
 * - `order`: positions, revisions or times that do not ascend.
 * - `index`: an index entry that is missing, wrong or surplus.
 * - `head`: a stream head that does not match its stream.
 * - `meta`: a number in the state's own entries that does not match the records.
 * - `unknown-key`: a key that this version does not know.
 */
export type StateProblemKind = 'damaged' | 'gap' | 'order' | 'index' | 'head' | 'meta' | 'unknown-key';

export interface StateProblem {
  readonly kind: StateProblemKind;
  /** What is wrong, and where. */
  readonly message: string;
}

export class ProblemList {
  readonly kept: StateProblem[] = [];
  readonly #capacity: number;
  #count = 0;

  /** Keeps the first `capacity` problems. */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get count(): number {
    return this.#count;
  }

  add(kind: StateProblemKind, message: string): void {
    this.#count += 1;
    if (this.kept.length < this.#capacity) this.kept.push({ kind, message });
  }

  /**
   * Runs `action` and adds damage that it finds to the list. Resolves with undefined in this case.
   */
  async guard<T>(action: () => Promise<T>): Promise<T | undefined> {
    try {
      return await action();
    } catch (error) {
      if (!(error instanceof StoreError) || error.code !== 'STORAGE_CORRUPT') throw error;
      this.add('damaged', error.message);
      return undefined;
    }
  }
}
