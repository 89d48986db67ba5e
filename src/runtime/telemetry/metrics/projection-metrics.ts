/**
 * Metrics of server projections. Only the leader has them.
 */
import { Gauge } from '@prometheus-io/client';
import type { ProjectionGauges } from '../../../domain/server-projection.ts';
import { METRIC_PREFIX } from './metrics-registry.ts';
import type { MetricsRegistry } from './metrics-registry.ts';

const GAUGES: Readonly<Record<string, readonly [help: string, value: (one: ProjectionGauges) => number]>> = {
  lag_seconds: ['Age of the oldest event that waits for the server projection.', ({ lagMillis }) => lagMillis / 1000],
  lag_positions: [
    "Positions from the projection's oldest waiting event to the end of the store.",
    ({ lagPositions }) => lagPositions,
  ],
  handled_events: [
    'Events that the projection has handled since its creation or last reset.',
    (one) => one.handledEvents,
  ],
  stopped: ['1 while the server projection is stopped.', ({ status }) => Number(status === 'stopped')],
  failing: ['1 while the server projection is faulted or blocked.', ({ error }) => Number(error !== null)],
};

/** Registers the metrics. The gauges of a scrape share one call of `read`. */
export function createProjectionMetrics(
  { registry }: MetricsRegistry,
  read: () => Promise<readonly ProjectionGauges[]>,
): void {
  let reading: Promise<readonly ProjectionGauges[]> | null = null;
  for (const [name, [help, value]] of Object.entries(GAUGES)) {
    new Gauge({
      name: `${METRIC_PREFIX}projection_${name}`,
      help,
      labelNames: ['projection'],
      registers: [registry],
      async collect() {
        const projections = await (reading ??= read().finally(() => {
          reading = null;
        }));
        this.reset();
        for (const one of projections) this.set({ projection: one.name }, value(one));
      },
    });
  }
}
