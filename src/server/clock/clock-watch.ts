/**
 * Warns when this server's clock differs from the leader's. Its reads measure the age of events
 * with that clock, so they hide events too early or too late, and no caller can tell.
 *
 * Old events also arrive during a catch-up or an import. But only with a wrong clock, or a steady
 * lag, are they always equally old.
 */
import { AHEAD_MICROS } from '../../lib/checked-clock.ts';
import type { ClusterAdmin } from '../../storage/ports/cluster-admin.ts';
import { keepRepeating, REMINDER_MILLIS } from '../../runtime/telemetry/keep-trying.ts';
import type { BackgroundTask } from '../../runtime/telemetry/keep-trying.ts';

const PAUSE_MILLIS = 5_000;

/** Compares the clock with the times of arriving events, until the signal is aborted. */
export function watchClock(
  admin: Pick<ClusterAdmin, 'status'>,
  { clock, logger, signal }: Pick<BackgroundTask, 'clock' | 'logger' | 'signal'>,
): Promise<void> {
  let newest: number | null = null;
  let ageMicros = -Infinity;
  let warnedAt = -Infinity;
  const compare = (): void => {
    // This reading also lets the clock of an idle server notice a jump.
    const now = clock.nowMicros();
    const { newestEventAt, snapshot = null } = admin.status();
    if (snapshot !== null || newestEventAt === null || newestEventAt === newest) return;
    const earlierAge = ageMicros;
    newest = newestEventAt;
    ageMicros = now - newest;
    const isSteady = Math.abs(ageMicros - earlierAge) < PAUSE_MILLIS * 1000;
    if (!isSteady || Math.abs(ageMicros) <= AHEAD_MICROS) return;
    if (clock.monotonicMillis() < warnedAt + REMINDER_MILLIS) return;
    warnedAt = clock.monotonicMillis();
    logger.warn(
      'the clock of this server differs from the times of new events, so reads may expire events at the wrong time',
      {
        aheadSeconds: Math.round(ageMicros / 1e6),
        advice: "unless this server is catching up or importing, compare its clock with the leader's",
      },
    );
  };
  const task = { task: 'compare the clock with new events', clock, logger, signal, pauseMillis: PAUSE_MILLIS };
  return keepRepeating(task, () => Promise.resolve().then(compare));
}
