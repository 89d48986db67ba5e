/**
 * Streams the status of a cluster, for the `ClusterAdmin` of either engine.
 */
import type { Clock } from '../../lib/clock.ts';
import type { ClusterStatus } from './cluster-admin.ts';

/** Progress is reported at most this often; changes of role and members at once. */
const INTERVAL_MILLIS = 1000;

interface Changes {
  /** Returns a function that removes the listener. */
  onChange(listener: () => void): () => void;
}

/**
 * Yields the statuses of `source`: the current one, and a new one after changes. Intermediate
 * states may be skipped. Rejects with the signal's reason.
 */
export async function* watchStatus(
  source: { status(): ClusterStatus },
  leadership: Changes,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<ClusterStatus> {
  let told = '';
  for (;;) {
    signal.throwIfAborted();
    const status = source.status();
    const text = JSON.stringify(status);
    if (text !== told) {
      told = text;
      yield status;
    }
    await nextChange(leadership, clock, signal);
  }
}

function nextChange(leadership: Changes, clock: Clock, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      stop();
      cancel();
      signal.removeEventListener('abort', end);
      resolve();
    };
    const stop = leadership.onChange(end);
    const cancel = clock.setTimer(INTERVAL_MILLIS, end);
    signal.addEventListener('abort', end, { once: true });
  });
}
