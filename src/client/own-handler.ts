/**
 * Prevents the deadlock of an event handler that awaits a call which waits for that handler:
 * `stop()` of its consumer group worker, or `rebuild()` of its read model.
 *
 * A promise does not show who awaits it. A handler may also pass the promise on and return, and the
 * promise must then resolve only when the work is done. So the handler first gets some time to end.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clock } from '../lib/clock.ts';
import { waitAtMost } from '../lib/flow/deadline.ts';

const GRACE_MILLIS = 1_000;
const handlers = new AsyncLocalStorage<{ owner: object | null }>();

/** Runs a handler of `owner`, which is a worker or the definition of a read model. */
export function asHandlerOf(owner: object, handle: () => Promise<void>): Promise<void> {
  const running: { owner: object | null } = { owner };
  return handlers.run(running, handle).finally(() => (running.owner = null));
}

/** Awaits `work`. Returns false instead if the caller is a handler of `owner` that does not end. */
export async function unlessOwnHandler(owner: object, clock: Clock, work: Promise<void>): Promise<boolean> {
  const running = handlers.getStore();
  if (running?.owner === owner) await waitAtMost(clock, GRACE_MILLIS, work);
  return running?.owner !== owner && work.then(() => true);
}
