/**
 * The rows in which leaders note how far removal has got. Each says only what is done, so an older
 * value merely repeats work, and no fence is needed.
 */
import { decodePosition, encodePosition } from '../../state/values.ts';
import type { RowLocation, StateTable } from '../state-table.ts';

/** No key of the event state begins with this byte. */
const PART = Uint8Array.of(0xf2);

export const NOTES = {
  /** The position below which all erasures are carried out. */
  erased: { part: PART, row: Uint8Array.of(0) },
  /** The progress of the reclaimer's pass. */
  reclaim: { part: PART, row: Uint8Array.of(1) },
  /** See `../../migrations/chunk-sweep.ts`. */
  sweep: { part: PART, row: Uint8Array.of(2) },
  /** See `Garbage.events`. */
  surplus: { part: PART, row: Uint8Array.of(3) },
} as const satisfies Record<string, RowLocation>;

/** Returns the position below which no row has the content of any erasure. */
export function readErased(table: StateTable): Promise<number> {
  return readNumber(table, NOTES.erased);
}

/** Returns the number of reclaimed events that may still have entries in the indexes. */
export function readSurplus(table: StateTable): Promise<number> {
  return readNumber(table, NOTES.surplus);
}

async function readNumber(table: StateTable, note: RowLocation): Promise<number> {
  const [value = null] = await table.get([note]);
  return value === null ? 0 : decodePosition(value);
}

/** See {@link readErased}. */
export function writeErased(table: StateTable, end: number): Promise<void> {
  return table.write([{ ...NOTES.erased, value: encodePosition(end) }], end);
}
