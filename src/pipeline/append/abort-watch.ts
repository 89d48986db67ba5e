/**
 * Abandons pending appends when their caller's signal is aborted. Each signal gets only one
 * listener: a session passes the same signal with thousands of appends, and removing one of
 * thousands of listeners is a linear search.
 */
import type { OpenCall } from '../../domain/shared-limit.ts';
import { ChurningMap } from '../../lib/collections/churning-map.ts';
import type { PendingAppend } from './pending-append.ts';

const watched = new WeakMap<AbortSignal, ChurningMap<PendingAppend, PendingAppend>>();

/** Counts those unanswered appends of a call that `isHeld` picks, or their bytes. */
export function heldAppends({ signal }: OpenCall, unit: string, isHeld: (one: PendingAppend) => boolean): number {
  const held = watched.get(signal)?.values().filter(isHeld) ?? [];
  return unit === 'bytes' ? held.reduce((sum, { bytes }) => sum + bytes, 0) : held.length;
}

export class AbortWatch {
  /**
   * Abandons the append if the signal is aborted before the append is answered; at once if the
   * signal is aborted already.
   */
  watch(pending: PendingAppend, signal: AbortSignal): void {
    if (signal.aborted) {
      pending.abandon(signal.reason);
      return;
    }
    const appends = watched.get(signal) ?? this.#listen(signal);
    appends.set(pending, pending);
    pending.watchedIn = appends;
  }

  #listen(signal: AbortSignal): ChurningMap<PendingAppend, PendingAppend> {
    const appends = new ChurningMap<PendingAppend, PendingAppend>();
    watched.set(signal, appends);
    signal.addEventListener(
      'abort',
      () => {
        for (const pending of appends.values()) pending.abandon(signal.reason);
      },
      { once: true },
    );
    return appends;
  }
}
