/**
 * Refuses a large append whose copies would get the process killed. The accounts cannot prevent
 * that, because the allocator keeps memory that earlier calls have released.
 *
 * Invariant: only the real limit of a container counts as free memory.
 */
import { TAG_OVERHEAD } from '../../domain/append-size.ts';
import { StoreError } from '../../domain/errors.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { MiB } from '../../lib/sizes.ts';
import { anonymousMemory, limitWatch } from './available.ts';
import { MEMORY_LIMIT_MIN } from './memory-plan.ts';

/** Smaller appends do not pay for a look at the memory. */
export const CHECKED_BYTES_MIN = 2 * MiB;
/** An append that has arrived is still copied to a record, a page, a write batch and a memtable. */
const COPIES = 4;
/** The kernel charges the container for sockets and page tables too. */
const KERNEL_BYTES = 16 * MiB;
const currentLimit = limitWatch();

/**
 * Returns the most memory that one append may take. With 1 GiB, it exceeds what the limits allow.
 */
export function appendMemoryMax(total: number): number {
  return (Math.max(total, MEMORY_LIMIT_MIN) - 96 * MiB) / 7;
}

/**
 * Returns INVALID_ARGUMENT if a server with `total` bytes can never take an append of this size.
 * This also protects the followers, which cannot refuse an entry.
 */
export function refuseTooLarge(bytes: number, total: number): StoreError | null {
  const max = appendMemoryMax(total);
  if (bytes <= max) return null;
  const problem = `need ${Math.ceil(bytes / MiB)} MiB of memory, including an overhead of ${TAG_OVERHEAD} bytes for each tag`;
  return invalidArgument('events', problem, `${Math.floor(max / MiB)} MiB with this server's memory; split the append`);
}

/**
 * Returns OVERLOADED if an append of this size does not fit now, and otherwise null. `childBytes`
 * are kept for child processes, which the container's limit covers too.
 */
export function refuseWithoutRoom(
  bytes: number,
  childBytes: number,
  usedBytes: () => number = anonymousMemory,
  limitBytes: () => number = currentLimit,
): StoreError | null {
  if (bytes < CHECKED_BYTES_MIN) return null;
  const limit = limitBytes();
  const free = Math.max(0, limit - KERNEL_BYTES - childBytes - usedBytes());
  if (COPIES * bytes <= free) return null;
  const cause = `this append needs ${Math.ceil((COPIES * bytes) / MiB)} MiB of memory, but only ${Math.floor(free / MiB)} MiB are free`;
  const advice = 'try again later, and if that does not help, restart the server or raise its memory limit';
  return new StoreError('OVERLOADED', `${cause}; ${advice}`, { queue: 'memory of the process', limit });
}
