// The last hour of a member: its values, and its bound.
import { expect, it } from 'vitest';
import type { ClusterStatus } from '../../../src/storage/ports/cluster-admin.ts';
import { createCallMetrics } from '../../../src/runtime/telemetry/metrics/call-metrics.ts';
import { MetricsRegistry } from '../../../src/runtime/telemetry/metrics/metrics-registry.ts';
import { createPipelineMetrics } from '../../../src/runtime/telemetry/metrics/pipeline-metrics.ts';
import { History } from '../../../src/web/history.ts';
import { ManualClock } from '../../support/manual-clock.ts';

it('has rates, latency, lag and disk of each step, for one hour', () => {
  const [registry, clock] = [new MetricsRegistry(), new ManualClock()];
  const [calls, pipeline] = [createCallMetrics(registry), createPipelineMetrics(registry)];
  const members = [
    { id: 1, matchIndex: 9, disk: { freeBytes: 77 } },
    { id: 2, matchIndex: 5 },
  ];
  const status = { role: 'leader', memberId: 1, lastIndex: 9, appliedEnd: 1000, members };
  const history = new History(registry, () => status as unknown as ClusterStatus, clock);
  status.appliedEnd += 50;
  for (const code of [0, 0, 5, 14]) calls.callFinished('graveyar.v1.EventStore/ReadStream', code, 1);
  for (let count = 0; count < 10; count++) pipeline.appendAnswered('accepted', 5, 1.5);
  const pass = (steps: number): void => {
    for (let step = 0; step < steps; step++) {
      clock.micros += 5e6;
      clock.advance(5_000);
    }
  };
  pass(2);
  const first = history.columns(0);
  expect(first).toMatchObject({
    ...{ eventsPerSecond: [10, 0], readsPerSecond: [0.8, 0], errorsPerSecond: [0.2, 0] },
    ...{ appendMillisP50: [1.5, null], appendMillisP99: [1.99, null], lagEntries: [4, 4], diskFreeBytes: [77, 77] },
  });
  expect(history.columns(first['time']?.[0] ?? 0)['time']).toHaveLength(1);
  pass(800);
  expect(history.columns(0)['time']).toHaveLength(720);
  clock.micros -= 3 * 3600e6;
  pass(1);
  expect(history.columns(0)['time']).toHaveLength(1);
});
