/**
 * How far all indexes in the database are written. The leader says it after each group, and the
 * other nodes show events up to there.
 */
import type { StoreTail } from '../ports/store.ts';
import { decodeApplied, encodeApplied } from '../state/values.ts';
import type { RowLocation, StateTable } from './state-table.ts';

/** No key of the event state begins with this byte. */
const PLACE: RowLocation = { part: Uint8Array.of(0xf0), row: Uint8Array.of(0) };
const NOTHING: StoreTail = { nextPosition: 0, lastCreatedAt: 0 };

/** The progress that a leader recorded last. */
export async function readProgress(table: StateTable): Promise<StoreTail> {
  const [value = null] = await table.get([PLACE]);
  if (value === null) return NOTHING;
  const { nextPosition, lastCreatedAt } = decodeApplied(value);
  return { nextPosition, lastCreatedAt };
}

/** The indexes of every event below the tail's position must have been written. */
export function writeProgress(table: StateTable, tail: StoreTail): Promise<void> {
  const value = encodeApplied({ ...tail, index: 0, term: 0, summedFrom: 0, sum: 0 });
  return table.write([{ ...PLACE, value }], tail.nextPosition);
}
