/**
 * Waits for concurrent work, so that none of it outlasts a failure.
 */

/** Settles when all promises have. Rejects with the reason of the first in the list that failed. */
export async function allEnded(promises: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(promises);
  for (const promise of promises) await promise;
}
