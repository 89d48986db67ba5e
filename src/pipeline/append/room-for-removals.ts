/**
 * Lets deletions wait for the end of a compaction, which can take the reserve of a full disk for a
 * moment.
 *
 * Invariant: appends wait only while the store would refuse all of them, so they keep their order
 * and lose nothing. A disk that stays exhausted delays them once, and then refuses them at once.
 */
import type { StreamAppend } from '../../domain/append.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Store } from '../../storage/ports/store.ts';
import type { PendingAppend } from './pending-append.ts';

/** Appends wait at most this long, which covers several measurements of each member's disk. */
export const ROOM_WAIT_MILLIS = 5000;
const LOOK_MILLIS = 100;

/** Whether the part deletes, truncates or erases events, or may do so. */
export function mayRemove({ change, erasure }: StreamAppend): boolean {
  return change !== undefined || erasure !== undefined;
}

export class RoomForRemovals {
  readonly #store: Pick<Store, 'refuseAppend'>;
  readonly #clock: Clock;
  /** Whether the last wait ended without room, and there has been none since. */
  #hasGivenUp = false;

  constructor(store: Pick<Store, 'refuseAppend'>, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /** Whether to call {@link wait} before the group is decided. */
  isAwaitedBy(group: readonly PendingAppend[]): boolean {
    if (!this.#hasRoom) return !this.#hasGivenUp && group.some(({ append }) => append.streams.some(mayRemove));
    this.#hasGivenUp = false;
    return false;
  }

  /** Resolves when there is room, or the time is up. Rejects with the signal's reason. */
  async wait(signal: AbortSignal): Promise<void> {
    const end = this.#clock.monotonicMillis() + ROOM_WAIT_MILLIS;
    while (!this.#hasRoom && this.#clock.monotonicMillis() < end) await delay(this.#clock, LOOK_MILLIS, signal);
    this.#hasGivenUp = !this.#hasRoom;
  }

  get #hasRoom(): boolean {
    return this.#store.refuseAppend(0, 'maintenance') === null;
  }
}
