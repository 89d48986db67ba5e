/**
 * Metrics of the continuous archive. Every member has them, and all are 0 without an archive.
 */
import { Gauge } from '@prometheus-io/client';
import { METRIC_PREFIX } from './metrics-registry.ts';
import type { MetricsRegistry } from './metrics-registry.ts';

/** What a member knows about the archive. */
export interface ArchiveMeasurement {
  readonly archivedEvents: number;
  readonly oldestUnarchivedMillis: number;
  readonly secondsLeft?: number | undefined;
  readonly lost: readonly unknown[];
  readonly error: string | null;
}

const GAUGES: Readonly<Record<string, readonly [help: string, value: (archive: ArchiveMeasurement) => number]>> = {
  enabled: ['1 if the store is archived, or this member has --archive-to.', () => 1],
  events: ['Events in the archive.', ({ archivedEvents }) => archivedEvents],
  oldest_unarchived_seconds: [
    'Age of the oldest event that is not in the archive.',
    ({ oldestUnarchivedMillis }) => oldestUnarchivedMillis / 1000,
  ],
  catch_up_seconds: [
    'Estimated time until a new archive has all events; 0 unless it is catching up.',
    ({ secondsLeft = 0 }) => secondsLeft,
  ],
  failing: ['1 while archiving fails, or the settings of members differ.', ({ error }) => Number(error !== null)],
  lost_periods: ['Periods that cannot be restored, because their events were reclaimed.', ({ lost }) => lost.length],
};

/** Registers the metrics. `read` returns null without an archive. */
export function createArchiveMetrics({ registry }: MetricsRegistry, read: () => ArchiveMeasurement | null): void {
  for (const [name, [help, value]] of Object.entries(GAUGES)) {
    new Gauge({
      name: `${METRIC_PREFIX}archive_${name}`,
      help,
      registers: [registry],
      collect() {
        const archive = read();
        this.set(archive === null ? 0 : value(archive));
      },
    });
  }
}
