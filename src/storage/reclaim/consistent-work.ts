/**
 * Lets reclaiming decide only on a consistent state. While a snapshot arrives, stream heads and
 * retentions may be of different times, and reclaiming would remove events for good that must stay.
 */
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import type { ReclaimableState } from '../state/reclaimable-state.ts';

const WAIT_MILLIS = 1000;

/** How to wait for a consistent state. */
export interface ConsistencyWait {
  readonly clock: Clock;
  /** Ends the wait. */
  readonly signal: AbortSignal;
}

/**
 * Runs `work`, which only reads, on a consistent state. Waits for one, and repeats the work if a
 * snapshot began to arrive meanwhile. Rejects with the signal's reason if it is aborted.
 */
export async function onConsistentState<T>(
  state: Pick<ReclaimableState, 'isConsistent' | 'consistentFrom'>,
  { clock, signal }: ConsistencyWait,
  work: () => Promise<T>,
): Promise<T> {
  for (;;) {
    while (!state.isConsistent()) await delay(clock, WAIT_MILLIS, signal);
    const before = state.consistentFrom();
    const isCurrent = (): boolean => state.consistentFrom() === before;
    try {
      const result = await work();
      if (isCurrent()) return result;
    } catch (error) {
      if (isCurrent()) throw error;
    }
  }
}
