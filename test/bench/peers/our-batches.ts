/**
 * Measures our own client in its fastest mode: a session with single appends or with batches.
 * Returns events per second.
 */
import { randomUUID } from 'node:crypto';
import { GraveyarClient } from '../../../src/client/index.ts';
import { forMillis, repeat } from '../measure.ts';

const PAYLOAD = Buffer.alloc(256, 'x');
const STREAMS = 1000;

/** Appends `eventsEach` events at a time for `millis`, with `inFlight` appends in flight. */
export async function measureSession(
  addresses: readonly string[],
  options: { readonly eventsEach: number; readonly inFlight: number; readonly millis: number },
): Promise<number> {
  const { eventsEach, inFlight, millis } = options;
  using client = new GraveyarClient(addresses);
  const session = client.session({ window: inFlight });
  const { perSecond } = await repeat(inFlight, forMillis(millis), (n) => {
    const events = Array.from({ length: eventsEach }, () => ({ id: randomUUID(), type: 'bench', data: PAYLOAD }));
    return session.append(`session-${n % STREAMS}`, events);
  });
  await session.close();
  return Math.round(perSecond * eventsEach);
}
