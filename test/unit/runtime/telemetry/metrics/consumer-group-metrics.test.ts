// The metrics of consumer groups: one reading for each scrape, and nothing of groups that are gone.
import { expect, it } from 'vitest';
import { createGroupMetrics } from '../../../../../src/runtime/telemetry/metrics/consumer-group-metrics.ts';
import type { GroupMeasurement } from '../../../../../src/runtime/telemetry/metrics/consumer-group-metrics.ts';
import { MetricsRegistry } from '../../../../../src/runtime/telemetry/metrics/metrics-registry.ts';

it('prints the consumer groups of each scrape', async () => {
  const counts = { consumers: 2, inFlight: 3, delayed: 4, parked: 5, redeliveries: 6, lagEvents: 7, lagMillis: 8000 };
  const scrapes: GroupMeasurement[][] = [
    [{ name: 'mailer', ...counts, lagIsUpperBound: true, stall: { reason: 'rights', message: '' } }],
    [{ name: 'audit', ...counts, parked: 0, lagIsUpperBound: false, stall: null }],
    [],
  ];
  const registry = new MetricsRegistry();
  createGroupMetrics(registry, () => Promise.resolve(scrapes.shift() ?? []));
  const lines = async (): Promise<string[]> =>
    (await registry.print()).split('\n').filter((line) => line.startsWith('graveyar_consumer_group'));
  const metrics = ['consumers', 'in_flight', 'delayed', 'parked', 'redeliveries', 'lag_events', 'lag_seconds'];
  expect(await lines()).toEqual([
    ...metrics
      .map((name, at) => `graveyar_consumer_group_${name}{group="mailer"} ${at + 2}`)
      .toSpliced(4, 0, 'graveyar_consumer_group_stopped{group="mailer"} 0'),
    'graveyar_consumer_group_lag_is_upper_bound{group="mailer"} 1',
    'graveyar_consumer_group_stalled{group="mailer",reason="rights"} 1',
  ]);
  expect(await lines()).toContain('graveyar_consumer_group_parked{group="audit"} 0');
  expect(await lines()).toEqual([]);
});
