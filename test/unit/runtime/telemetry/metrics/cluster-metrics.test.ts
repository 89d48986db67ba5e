// A value that was never measured is absent, because 0 would mean a full disk.
import { expect, it } from 'vitest';
import { createClusterMetrics } from '../../../../../src/runtime/telemetry/metrics/cluster-metrics.ts';
import { MetricsRegistry } from '../../../../../src/runtime/telemetry/metrics/metrics-registry.ts';

it('reports free space only once it is measured', async () => {
  const metrics = new MetricsRegistry();
  const observer = createClusterMetrics(metrics);
  expect(await metrics.registry.metrics()).not.toMatch(/^graveyar_disk_free_bytes/m);
  observer.diskMeasured(7, false);
  expect(await metrics.registry.metrics()).toMatch(/^graveyar_disk_free_bytes 7$/m);
});
