/**
 * The chart's alerts that only a member's own metrics can raise, as sentences for the overview.
 * The page derives the other alerts from the status of the cluster, groups and projections.
 */
import { counted, describeDuration } from '../lib/text/quantities.ts';
import type { MetricsRegistry } from '../runtime/telemetry/metrics/metrics-registry.ts';
import { SAMPLES_MAX, STEP_SECONDS } from './history.ts';
import type { History } from './history.ts';

/** An alert by its name in the chart, and what it says about the member. */
export interface MemberAlert {
  readonly name: string;
  readonly text: string;
}

const RECLAIM_LAG_SECONDS = 12 * 3600;
const EVENT_TIME_AHEAD_SECONDS = 60;
const ERROR_SHARE = 0.05;
const FIVE_MINUTES = 300 / STEP_SECONDS;

/** Returns the alerts that hold now. */
export async function memberAlerts(
  registry: Pick<MetricsRegistry, 'valuesOf'>,
  history: Pick<History, 'columns'>,
): Promise<MemberAlert[]> {
  const [damaged = 0, reclaimLag = 0, ahead = 0, eventsAhead = 0, doubt = 0] = await registry.valuesOf([
    'damaged_reads_total',
    'store_reclaim_lag_seconds',
    'clock_ahead_seconds',
    'store_event_time_ahead_seconds',
    'store_clock_doubt_seconds',
  ]);
  const columns = history.columns(0);
  const sum = (name: string, from: number, to?: number): number =>
    (columns[name] ?? []).slice(from, to).reduce<number>((total, value) => total + (value ?? 0), 0);
  const fails = (from: number, to?: number): boolean =>
    sum('errorsPerSecond', from, to) > ERROR_SHARE * sum('callsPerSecond', from, to);
  // Only an append updates this gauge.
  const isAhead = ahead > 0 && sum('eventsPerSecond', -3 * FIVE_MINUTES) > 0;
  const free = columns['diskFreeBytes'] ?? [];
  const [first, last] = [free[0] ?? 0, free.at(-1) ?? Infinity];
  const alerts = {
    GraveyarDamagedData: damaged > 0 && `has had ${counted(damaged, 'read')} of damaged data since its start`,
    GraveyarClockWrong:
      (isAhead || eventsAhead > EVENT_TIME_AHEAD_SECONDS || doubt > 0) &&
      'has a clock that differs from other clocks, or from the times of events',
    GraveyarErrors:
      fails(-2 * FIVE_MINUTES, -FIVE_MINUTES) && fails(-FIVE_MINUTES) && 'fails more than 5 % of its calls',
    GraveyarDiskFillingUp:
      free.length === SAMPLES_MAX &&
      24 * (first - last) > last &&
      'will fill its disk within a day, at the rate of the last hour',
    GraveyarReclaimingBehind:
      reclaimLag > RECLAIM_LAG_SECONDS && `is ${describeDuration(reclaimLag * 1000)} behind in freeing disk space`,
  };
  return Object.entries(alerts).flatMap(([name, text]) => (text === false ? [] : [{ name, text }]));
}
