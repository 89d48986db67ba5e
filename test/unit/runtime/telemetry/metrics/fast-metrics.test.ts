// Metrics that are updated with every append look like those of the Prometheus client.
import { Counter, Histogram, Registry } from '@prometheus-io/client';
import { expect, it } from 'vitest';
import {
  FastMetric,
  HistogramSeries,
  NumberSeries,
} from '../../../../../src/runtime/telemetry/metrics/fast-metrics.ts';

/** The lines without their order, and without that of their labels. */
function linesOf(text: string): string[] {
  const labelsInOrder = (line: string): string =>
    line.replace(/\{(.*)\}/, (_, labels: string) => `{${labels.split(',').sort().join()}}`);
  return text.trim().split('\n').map(labelsInOrder).sort();
}

it('a histogram counts a value in the bucket of its bound and in all larger ones', async () => {
  const registry = new Registry();
  const [name, help, buckets] = ['seconds', 'Time.', [0.5, 1, 2]];
  const expected = new Histogram({ name, help, buckets, labelNames: ['method'], registers: [registry] });
  const metric = new FastMetric('histogram', name, help, () => new HistogramSeries(buckets));
  for (const method of ['a', 'b']) {
    const series = metric.add({ method });
    for (const value of [0, 0.5, 0.75, 1, 2, 2.25]) {
      series.observe(value);
      expected.observe({ method }, value);
    }
  }
  expect(linesOf(metric.print())).toEqual(linesOf(await registry.metrics()));
  expect(metric.print()).toContain('\nseconds_bucket{le="0.5",method="a"} 2\n');
  expect(metric.print()).toContain('\nseconds_bucket{le="+Inf",method="b"} 6\n');
});

it('a counter is printed from its start, with and without labels', async () => {
  const registry = new Registry();
  const plain = new Counter({ name: 'events_total', help: 'Events.', registers: [registry] });
  const metric = new FastMetric('counter', 'events_total', 'Events.', () => new NumberSeries());
  const series = metric.add();
  expect(linesOf(metric.print())).toEqual(linesOf(await registry.metrics()));
  plain.inc(3);
  series.value += 3;
  expect(linesOf(metric.print())).toEqual(linesOf(await registry.metrics()));
  metric.add({ outcome: 'failed', code: '1' });
  expect(metric.print()).toContain('\nevents_total{outcome="failed",code="1"} 0\n');
});
