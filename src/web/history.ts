/**
 * The last hour of this member, for the page's charts: a sample every five seconds, taken from the
 * metrics and the member's status. It is in memory only, and has a fixed size.
 */
import type { CancelTimer, Clock } from '../lib/clock.ts';
import type { ClusterStatus } from '../storage/ports/cluster-admin.ts';
import { HistogramSeries, NumberSeries } from '../runtime/telemetry/metrics/fast-metrics.ts';
import type { Labels } from '../runtime/telemetry/metrics/fast-metrics.ts';
import { SECONDS_BUCKETS } from '../runtime/telemetry/metrics/metrics-registry.ts';
import type { MetricsRegistry } from '../runtime/telemetry/metrics/metrics-registry.ts';
import { residentBytes } from '../lib/resident-bytes.ts';

export const STEP_SECONDS = 5;
export const SAMPLES_MAX = 3600 / STEP_SECONDS;
const RATES = ['eventsPerSecond', 'callsPerSecond', 'readsPerSecond', 'errorsPerSecond'] as const;
export const SERIES = [
  ...RATES,
  'appendMillisP50',
  'appendMillisP99',
  'lagEntries',
  'diskFreeBytes',
  'memoryBytes',
] as const;

/** Codes that are the server's fault. A conflict or a missing stream is an ordinary answer. */
export const ERROR_CODES = [
  'INTERNAL',
  'UNKNOWN',
  'DATA_LOSS',
  'UNAVAILABLE',
  'DEADLINE_EXCEEDED',
  'RESOURCE_EXHAUSTED',
];

/** `time` is in seconds since the epoch. Null means that the member has no such value. */
type Sample = Readonly<Record<'time' | (typeof SERIES)[number], number | null>>;

interface Totals {
  readonly millis: number;
  /** The counts are in the order of {@link RATES}. */
  readonly counts: readonly number[];
  readonly appendBuckets: readonly number[];
}

export class History {
  readonly #registry: MetricsRegistry;
  readonly #status: () => ClusterStatus;
  readonly #clock: Clock;
  readonly #samples: Sample[] = [];
  #before: Totals;
  #cancel: CancelTimer;

  /** Takes samples until {@link stop}. */
  constructor(registry: MetricsRegistry, status: () => ClusterStatus, clock: Clock) {
    this.#registry = registry;
    this.#status = status;
    this.#clock = clock;
    this.#before = this.#totals(status());
    this.#cancel = clock.setTimer(STEP_SECONDS * 1000, this.#sample);
  }

  /** Returns the samples later than `after`, oldest first, with an array for each series. */
  columns(after: number): Record<string, (number | null)[]> {
    const samples = this.#samples.filter(({ time }) => (time ?? 0) > after);
    return Object.fromEntries((['time', ...SERIES] as const).map((name) => [name, samples.map((one) => one[name])]));
  }

  stop(): void {
    this.#cancel();
  }

  readonly #sample = (): void => {
    this.#cancel = this.#clock.setTimer(STEP_SECONDS * 1000, this.#sample);
    const status = this.#status();
    const before = this.#before;
    const now = this.#totals(status);
    this.#before = now;
    const rate = (at: number): number =>
      round((1000 * Math.max(0, (now.counts[at] ?? 0) - (before.counts[at] ?? 0))) / (now.millis - before.millis));
    const appends = now.appendBuckets.map((count, at) => count - (before.appendBuckets[at] ?? 0));
    const time = Math.round(this.#clock.nowMicros() / 1e6);
    // The clock was set back. Charts need times that increase.
    while ((this.#samples.at(-1)?.time ?? -1) >= time) this.#samples.pop();
    this.#samples.push({
      time,
      ...(Object.fromEntries(RATES.map((name, at) => [name, rate(at)])) as Record<(typeof RATES)[number], number>),
      appendMillisP50: quantileMillis(appends, 0.5),
      appendMillisP99: quantileMillis(appends, 0.99),
      lagEntries: lagOf(status),
      diskFreeBytes: status.members.find(({ id }) => id === status.memberId)?.disk?.freeBytes ?? null,
      memoryBytes: residentBytes(),
    });
    if (this.#samples.length > SAMPLES_MAX) this.#samples.shift();
  };

  #totals({ appliedEnd }: ClusterStatus): Totals {
    const calls = (matches: (labels: Labels) => boolean): number =>
      this.#registry
        .seriesOf('calls_total')
        .reduce(
          (sum, [labels, series]) => sum + (series instanceof NumberSeries && matches(labels) ? series.value : 0),
          0,
        );
    const appends = this.#registry.seriesOf('append_seconds')[0]?.[1];
    const reads = calls(({ method = '' }) => /\/Read(Stream|All)$|Streams\/Read$|^shared load$/.test(method));
    return {
      millis: this.#clock.monotonicMillis(),
      counts: [appliedEnd, calls(() => true), reads, calls(({ code = '' }) => ERROR_CODES.includes(code))],
      appendBuckets: appends instanceof HistogramSeries ? appends.counts : [],
    };
  }
}

/**
 * On the leader, returns what the slowest member lacks. On other members, returns what this member
 * has yet to apply.
 */
function lagOf({ role, members, lastIndex, commitIndex, appliedIndex }: ClusterStatus): number {
  if (role !== 'leader') return Math.max(0, commitIndex - appliedIndex);
  return Math.max(0, ...members.map(({ matchIndex }) => lastIndex - (matchIndex ?? lastIndex)));
}

/** Interpolates within a bucket, as Prometheus does. Returns null if there were no appends. */
function quantileMillis(buckets: readonly number[], share: number): number | null {
  let rank = share * buckets.reduce((sum, count) => sum + count, 0);
  for (const [at, count] of buckets.entries()) {
    const low = SECONDS_BUCKETS[at - 1] ?? 0;
    if (count > 0 && rank <= count) return round(1000 * (low + (((SECONDS_BUCKETS[at] ?? low) - low) * rank) / count));
    rank -= count;
  }
  return null;
}

function round(value: number): number {
  return Math.round(value * 100) / 100;
}
