/**
 * The limit on erasures that are accepted but not carried out yet, which a member keeps in memory.
 */
import { MiB } from '../../lib/sizes.ts';
import { StoreError } from '../errors.ts';

export const DEFAULT_ERASURE_BYTES_MAX = 32 * MiB;

/** Returns the error for a member whose erasures take `bytes` of memory. */
export function tooManyErasures(name: string, bytes: number, limit: number): StoreError<'OVERLOADED'> {
  const reason = `the erasures that member ${name} has not carried out yet take ${bytes} bytes of memory, and the limit is ${limit}`;
  const details = { queue: `erasures that member ${name} has not carried out, in bytes`, limit };
  return new StoreError('OVERLOADED', `${reason}; nothing was erased: try again later`, details);
}
