/**
 * Follows the source of a consumer group with a delay. Times never decrease, so the first event
 * that is not due ends the reading until its time has come.
 *
 * Invariants: the dispatcher never learns of a place that is not due, so retries, replays and
 * checkpoints need not know the delay. The wait holds no event and no subscription.
 */
import { delay } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { GroupEvents, SourceStep } from '../feed/event-source.ts';
import type { MissedEvents } from './missed-events.ts';
import type { StoreClock } from './store-clock.ts';

/** What {@link followDue} works with. */
export interface DueParts {
  readonly source: GroupEvents;
  readonly missed: MissedEvents;
  readonly delayMillis: number;
  readonly storeClock: StoreClock;
  readonly clock: Clock;
}

/**
 * The shortest time between two passes. Each pass reads up to one batch that is not due, so events
 * that follow closely share a pass.
 */
const PASS_MILLIS_MIN = 100;

/** Like {@link GroupEvents.follow}, but yields each event only when it is due. */
export async function* followDue(
  parts: DueParts,
  start: number | null,
  signal: AbortSignal,
): AsyncGenerator<SourceStep, void, undefined> {
  const { clock, storeClock } = parts;
  for (let after = start ?? -1; ;) {
    const nextPassAt = clock.monotonicMillis() + PASS_MILLIS_MIN;
    const next = yield* pass(parts, after, signal);
    if (next === null) return;
    after = next.place - 1;
    await storeClock.until(next.dueAt, signal);
    const pause = nextPassAt - clock.monotonicMillis();
    if (pause > 0) await delay(clock, pause, signal);
  }
}

/** Yields the due events, and returns the first other one. Returns null if the source has ended. */
async function* pass(
  { source, missed, delayMillis, storeClock }: DueParts,
  after: number,
  signal: AbortSignal,
): AsyncGenerator<SourceStep, { readonly place: number; readonly dueAt: number } | null, undefined> {
  let isLive = false;
  for await (const step of source.follow(after === -1 ? null : after, signal)) {
    const { events } = step;
    const dueUntil = events.length === 0 ? 0 : await storeClock.dueUntil(delayMillis);
    const at = events.findIndex(({ createdAt }) => createdAt > dueUntil);
    const [next] = at === -1 ? [] : events.splice(at);
    const examined = next === undefined ? step.examined : next.place - 1;
    isLive = step.isLive ?? isLive;
    // A live subscription gets each event before it can be removed.
    await missed.pass({ events, examined }, isLive && step.isLive === null, signal);
    yield { events, examined, isLive: next === undefined && isLive };
    if (next !== undefined) return { place: next.place, dueAt: storeClock.dueAt(next.createdAt, delayMillis) };
  }
  return null;
}
