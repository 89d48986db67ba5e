/**
 * Tells up to which time a store is complete, so that a backup can cover the quiet time after the
 * last event. Only the leader knows that time, because its clock gives events their times.
 */
import { isStoreError, notServing } from '../domain/errors.ts';
import type { Clock } from '../lib/clock.ts';
import { withDeadline } from '../lib/flow/deadline.ts';
import type { ClusterAdmin } from '../storage/ports/cluster-admin.ts';
import type { Store } from '../storage/ports/store.ts';
import type { ComposedPipeline } from './create-pipeline.ts';

/** How long to wait for the confirmation of leadership. No new events are archived meanwhile. */
const CONFIRM_MILLIS = 3_000;

export interface StoreTimeParts {
  readonly store: Store;
  readonly pipeline: ComposedPipeline;
  readonly leadership: Pick<ClusterAdmin, 'leader'>;
  readonly clock: Clock;
}

/**
 * Returns a recent time in microseconds, up to which all events are applied here. Returns 0 if the
 * store is empty, or this member cannot confirm that it leads. Rejects like a read of the disk.
 */
export async function storeTime(
  { store, pipeline, leadership, clock }: StoreTimeParts,
  signal: AbortSignal,
): Promise<number> {
  if (!leadership.leader().self || store.appliedEnd === 0) return 0;
  const last = await newestTime(store);
  const expired = (): Error =>
    notServing('no majority of the members has confirmed that this member is still the leader');
  try {
    return await withDeadline(clock, CONFIRM_MILLIS, signal, expired, async (within) => {
      const next = await pipeline.appends.settle(last);
      await store.awaitLinearizable(within);
      return leadership.leader().self ? Math.max(0, next - 1) : 0;
    });
  } catch (error) {
    // The member reports a lost majority elsewhere. Here it only shortens the restorable window.
    if (isStoreError(error)) return 0;
    throw error;
  }
}

/** Returns the time of the newest event in microseconds. The store must have an event. */
export async function newestTime(store: Pick<Store, 'records' | 'appliedEnd'>): Promise<number> {
  for await (const items of store.records(store.appliedEnd - 1)) return items.at(-1)?.createdAt ?? 0;
  return 0;
}
