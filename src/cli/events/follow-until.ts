/**
 * Follows a stream or the store up to a time. A subscription cannot tell that no earlier event will
 * come, so a linearizable read gets the last events.
 */
import { batchesOf, firstOf } from '../../client/commands/stream-events.ts';
import type { GraveyarClient, RecordedEvent, SubscriptionTarget } from '../../client/index.ts';
import type { Terminal } from '../terminal.ts';

/**
 * How long to wait beyond the end time. An event gets its time shortly before it can be read, and
 * clocks differ a little.
 */
const GRACE_MILLIS = 1000;

/** Yields the events before the time, in microseconds. Ends when this machine's clock passes it. */
export async function* followUntil(
  client: GraveyarClient,
  target: SubscriptionTarget,
  before: number,
  { clock, interrupted: signal }: Terminal,
): AsyncGenerator<RecordedEvent> {
  const { after: start, ...selection } = target;
  let after = start === 'end' ? await newest(client, target, signal) : start;
  let store = null;
  const millis = (before - clock.nowMicros()) / 1000 + GRACE_MILLIS;
  if (millis > 0) {
    const over = new AbortController();
    const cancel = clock.setTimer(millis, () => over.abort());
    const either = AbortSignal.any([signal, over.signal]);
    const events = client.subscribe({ ...selection, after }, { signal: either, store: 'any' });
    try {
      for await (const event of events) {
        if (event.createdAt >= before) return;
        yield event;
        after = 'stream' in target ? event.revision : event.position;
      }
    } catch (error) {
      if (error !== over.signal.reason) throw error;
    } finally {
      cancel();
    }
    store = events.store;
  }
  const options = { from: (after ?? -1) + 1, store, signal };
  const rest =
    'stream' in selection ? client.readStream(selection.stream, options) : client.readAll({ ...selection, ...options });
  for await (const batch of batchesOf(rest)) {
    const earlier = batch.filter(({ createdAt }) => createdAt < before);
    yield* earlier;
    if (earlier.length < batch.length) return;
  }
}

/** The revision or position of the newest event, if there is one. */
async function newest(
  client: GraveyarClient,
  target: SubscriptionTarget,
  signal: AbortSignal,
): Promise<number | undefined> {
  const options = { direction: 'backwards', limit: 1, signal } as const;
  if ('stream' in target) return (await firstOf(client, target.stream, options))?.revision;
  return (await client.readAll({ ...options, includeSystem: true }).toArray())[0]?.position;
}
