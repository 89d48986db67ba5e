/**
 * Lets a call wait briefly for the projection that it has created or updated. Applications for
 * KurrentDB read a projection's output right after such a call.
 *
 * Invariant: the wait never fails the call, whose change is stored already.
 */
import type { Clock } from '../../lib/clock.ts';
import { waitAtMost } from '../../lib/flow/deadline.ts';
import { completeEnd } from './records.ts';
import type { Runner } from './runner.ts';

const WAIT_MILLIS = 1000;
/** A script handles about this many events within the wait. */
const NEAR_POSITIONS = 10_000;
/**
 * A projection that is further behind has this long to show its pace. The distance alone says
 * little, because the projection may select few of the events.
 */
const PROBE_MILLIS = 100;

/**
 * Resolves when the runner has handled the events below `end`, or will not do so within a second.
 * `deadline` is the caller's, in monotonic time.
 */
export async function untilCaughtUp(
  runner: Pick<Runner, 'changes' | 'checkpoint' | 'status' | 'foldedEnd'>,
  end: number,
  deadline: number,
  clock: Clock,
): Promise<void> {
  const began = clock.monotonicMillis();
  if (deadline - began < 2 * WAIT_MILLIS) return;
  const distance = end - runner.foldedEnd;
  const isOver = (): boolean => runner.status !== 'running' || completeEnd(runner.checkpoint) >= end;
  const waiting = new AbortController();
  // Only the abort below rejects this promise.
  const over = runner.changes.until(() => isOver() || null, waiting.signal).catch(() => undefined);
  while (!isOver()) {
    await waitAtMost(clock, PROBE_MILLIS, over);
    const shareLeft = 1 - (clock.monotonicMillis() - began) / WAIT_MILLIS;
    if (shareLeft <= 0 || end - runner.foldedEnd > Math.max(NEAR_POSITIONS, shareLeft * distance)) break;
  }
  waiting.abort();
}
