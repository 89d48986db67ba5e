/**
 * Reads values of rows. The database may hold anything, so types and ranges are checked.
 */
import { corruption } from '../../record/corruption.ts';
import { asBuffer } from '../../record/utf8.ts';
import type { Row } from './cql-connection.ts';

/** A bigint column as a safe integer. Throws STORAGE_CORRUPT. */
export function numberIn(row: Row, column: string): number {
  const value = row[column];
  const number = typeof value === 'bigint' ? Number(value) : value;
  if (typeof number === 'number' && Number.isSafeInteger(number)) return number;
  throw corruption(`column ${column} of the database`, `it has the value ${String(value)}`);
}

/** A text or UUID column. Throws STORAGE_CORRUPT. */
export function textIn(row: Row, column: string): string {
  const value = row[column];
  if (typeof value === 'string') return value;
  // The driver's UUIDs have their bytes in `buffer`.
  if (typeof value === 'object' && value !== null && 'buffer' in value && value.buffer instanceof Uint8Array) {
    return asBuffer(value.buffer)
      .toString('hex')
      .replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
  }
  throw corruption(`column ${column} of the database`, `it has the value ${String(value)}`);
}

/** A blob column; null if it is not set. Throws STORAGE_CORRUPT. */
export function bytesIn(row: Row, column: string): Uint8Array | null {
  const value = row[column] ?? null;
  if (value === null || value instanceof Uint8Array) return value;
  throw corruption(`column ${column} of the database`, 'it has no bytes');
}
