/**
 * Metrics of this member's indexes. An index that is off has none.
 */
import { Gauge } from '@prometheus-io/client';
import { isStoreError } from '../../../domain/errors.ts';
import type { IndexStatus } from '../../../domain/query/index-definition.ts';
import type { Clock } from '../../../lib/clock.ts';
import { waitAtMost } from '../../../lib/flow/deadline.ts';
import { METRIC_PREFIX } from './metrics-registry.ts';
import type { MetricsRegistry } from './metrics-registry.ts';

interface IndexedStore {
  readonly appliedEnd: number;
  indexes(): Promise<readonly IndexStatus[]>;
}

const GAUGES: Readonly<Record<string, readonly [help: string, value: (index: IndexStatus, end: number) => number]>> = {
  bytes: ['Size of the index.', ({ bytes }) => bytes],
  lag_positions: [
    'Positions that the index lacks, and that reads scan instead.',
    (index, end) => Math.max(0, end - index.end),
  ],
  paused: ['1 while the build of the index is paused, else 0.', ({ state }) => Number(state === 'paused')],
};
/**
 * How long a scrape waits for the status of the indexes. It must answer even if the CQL database
 * hangs.
 */
const WAIT_MILLIS = 500;

/** Registers the metrics. They are missing while the store cannot be read. */
export function createIndexMetrics({ registry }: MetricsRegistry, store: IndexedStore, clock: Clock): void {
  let reading: Promise<void> | null = null;
  let indexes: readonly IndexStatus[] = [];
  const read = async (): Promise<void> => {
    indexes = [];
    try {
      indexes = (await store.indexes()).filter(({ state }) => state !== 'off');
    } catch (error) {
      if (!isStoreError(error)) throw error;
    }
  };
  for (const [name, [help, value]] of Object.entries(GAUGES)) {
    new Gauge({
      name: `${METRIC_PREFIX}index_${name}`,
      help,
      labelNames: ['index'],
      registers: [registry],
      async collect() {
        reading ??= read().finally(() => {
          reading = null;
        });
        await waitAtMost(clock, WAIT_MILLIS, reading);
        this.reset();
        for (const index of indexes) this.set({ index: index.name }, value(index, store.appliedEnd));
      },
    });
  }
}
