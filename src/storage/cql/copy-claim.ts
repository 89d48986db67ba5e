/**
 * The claim of a store that `graveyar copy` is still writing. No server may use such a store.
 */
import type { StoreRecord } from './control-table.ts';

/** A claim with the note of a copy. `attempt`: a new random UUID. */
export function copyClaim(attempt: string, note: string): string {
  return `copy ${attempt} ${note}`;
}

/** The note of an incomplete copy. Null: the store is complete. */
export function copyNoteIn({ claim }: Pick<StoreRecord, 'claim'>): string | null {
  return /^copy \S+ (.*)$/s.exec(claim)?.[1] ?? null;
}
