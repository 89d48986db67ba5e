/**
 * Waits until a test store has nothing left to do.
 */
import type { ConsumerGroup, GraveyarClient, ServerProjection } from '../client/index.ts';
import { delay, systemClock } from '../lib/clock.ts';
import { counted, describeDuration } from '../lib/text/quantities.ts';
import type { MemoryServer } from './memory-server.ts';

const POLL_MILLIS = 5;
const END_MILLIS = 10_000;

/** A handler may give another one work, so the store must be idle twice without a new event. */
export async function untilIdle(
  client: GraveyarClient,
  server: Pick<MemoryServer, 'end'>,
  millis: number,
): Promise<void> {
  const late = systemClock.monotonicMillis() + millis;
  for (let idleAt: number | null = null; ;) {
    const end = await server.end(AbortSignal.timeout(END_MILLIS));
    const groups = await Array.fromAsync(client.groups.list());
    const projections = await client.serverProjections.list();
    const busy = [...groups.flatMap(workOfGroup), ...projections.flatMap(workOfProjection)];
    if (busy.length === 0 && idleAt === end) return;
    if (systemClock.monotonicMillis() >= late && (busy.length > 0 || idleAt !== null)) {
      throw new Error(
        `the store is not idle after ${describeDuration(millis)}: ${busy.join('; ') || 'events keep arriving'}`,
      );
    }
    idleAt = busy.length === 0 ? end : null;
    await delay(systemClock, POLL_MILLIS);
  }
}

function workOfGroup({ name, stopped, lagEvents, delayed, consumers, stall }: ConsumerGroup): string[] {
  if (stopped === true || lagEvents === 0) return [];
  const retries =
    delayed === 0 ? 'its handlers have not finished' : `${counted(delayed, 'event')} failed, and will be retried`;
  const why = stall?.message ?? (consumers.length === 0 ? 'it has no consumer' : retries);
  return [`consumer group "${name}" has ${counted(lagEvents, 'event')} left (${why})`];
}

function workOfProjection({ name, status, lagPositions, error }: ServerProjection): string[] {
  if (status === 'stopped' || (status === 'running' && lagPositions === 0)) return [];
  return [`projection "${name}" is ${status}${error === null ? '' : ` (${error})`}`];
}
