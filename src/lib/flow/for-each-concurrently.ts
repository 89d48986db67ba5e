/**
 * Works on several items at a time. It takes them one by one, so they need not fit into memory.
 */
import { allEnded } from './all-ended.ts';

/** The work on one stream mostly waits, and the store batches the requests that wait together. */
export const AT_ONCE = 64;

/** After a failure, no work on a further item begins. Settles when all work has ended. */
export function forEachConcurrently<T>(items: Iterable<T>, work: (item: T) => Promise<void>): Promise<void> {
  // A loop that fails closes this generator, which ends the other loops.
  const shared = (function* (): Generator<T> {
    yield* items;
  })();
  const loops = Array.from({ length: AT_ONCE }, async () => {
    for (const item of shared) await work(item);
  });
  return allEnded(loops);
}

/** Like {@link forEachConcurrently}, and returns the results in the order of the items. */
export async function mapConcurrently<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  await forEachConcurrently(items.entries(), async ([i, item]) => {
    results[i] = await work(item);
  });
  return results;
}
