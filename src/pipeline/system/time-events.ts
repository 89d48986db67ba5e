/**
 * Advances the store's time while full disks refuse all events.
 *
 * Members reclaim expired events by the time of the newest event. Without new events, a store that
 * relies on a maximum age would stay full forever. So the leader appends an empty system event.
 */
import { randomUUID } from 'node:crypto';
import type { Clock } from '../../lib/clock.ts';
import type { Store } from '../../storage/ports/store.ts';
import { keepRepeating } from '../../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { EventPipeline } from '../event-pipeline.ts';

export interface TimeEventParts {
  readonly pipeline: Pick<EventPipeline, 'append'>;
  readonly store: Pick<Store, 'refuseAppend' | 'removals'>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly leads: () => boolean;
}

/** Interval between time events. */
export const TIME_EVENT_MILLIS = 60_000;
const NO_BYTES = new Uint8Array(0);
const TIME_EVENT = { type: '$time', data: NO_BYTES, contentType: '', metadata: NO_BYTES, tags: [] };

/** Appends an event that has nothing but the present time. */
export async function appendTimeEvent(pipeline: TimeEventParts['pipeline'], signal: AbortSignal): Promise<void> {
  const events = [{ ...TIME_EVENT, id: randomUUID() }];
  const part = { streamId: '$time', events, expectedVersion: { kind: 'any' } } as const;
  await pipeline.append({ streams: [part], condition: null }, signal);
}

/**
 * Appends time events to the stream `$time` when they are needed. Returns a function that stops
 * this.
 */
export function appendTimeEvents({ pipeline, store, clock, logger, leads }: TimeEventParts): () => void {
  const stopped = new AbortController();
  const { signal } = stopped;
  const appendIfNeeded = async (): Promise<void> => {
    if (!leads() || store.removals === 0 || store.refuseAppend(0, 'events') === null) return;
    await appendTimeEvent(pipeline, signal);
  };
  const task = {
    task: 'advance the time of a full store',
    clock,
    logger,
    signal,
    pauseMillis: TIME_EVENT_MILLIS,
  };
  const cancel = clock.setTimer(TIME_EVENT_MILLIS, () => void keepRepeating(task, appendIfNeeded));
  return () => {
    cancel();
    stopped.abort();
  };
}
