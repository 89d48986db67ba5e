/**
 * The Prometheus registry: the only file that configures prom-client. It includes process metrics
 * (memory, CPU, event loop lag, GC). The store's own gauges are read at each scrape.
 */
import { collectDefaultMetrics, Gauge, Registry } from 'prom-client';
import { FastMetric, HistogramSeries, NumberSeries } from './fast-metrics.ts';

/** The prefix of the store's own metrics. */
export const METRIC_PREFIX = 'graveyar_';

/** Buckets for durations, in seconds: from the sync of a fast disk to the timeouts of callers. */
export const SECONDS_BUCKETS = [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10];

/** Reads the current gauges by name. Names are words separated by `.`, `-` or `_`. */
export type GaugeSource = () => Promise<ReadonlyMap<string, number>>;

/** A registry with process metrics, and how to print it. */
export class MetricsRegistry {
  readonly registry = new Registry();
  readonly #fast: { readonly print: () => string }[] = [];
  readonly #gauges = new Map<string, Gauge>();
  readonly #sources: { readonly prefix: string; readonly read: GaugeSource }[] = [];

  constructor() {
    collectDefaultMetrics({ register: this.registry });
  }

  get contentType(): string {
    return this.registry.contentType;
  }

  /**
   * Registers a counter or gauge that changes with every append, group or call. `name` is without
   * the prefix.
   */
  fastNumber(type: 'counter' | 'gauge', name: string, help: string): FastMetric<NumberSeries> {
    const metric = new FastMetric(type, METRIC_PREFIX + name, help, () => new NumberSeries());
    this.#fast.push(metric);
    return metric;
  }

  /** The same for a histogram. By default its buckets are for seconds. */
  fastHistogram(name: string, help: string, buckets: readonly number[] = SECONDS_BUCKETS): FastMetric<HistogramSeries> {
    const metric = new FastMetric('histogram', METRIC_PREFIX + name, help, () => new HistogramSeries(buckets));
    this.#fast.push(metric);
    return metric;
  }

  /**
   * Adds gauges that are read whenever the metrics are printed. Their names begin with `prefix`.
   */
  addSource(prefix: string, read: GaugeSource): void {
    this.#sources.push({ prefix, read });
  }

  /** All metrics in the text format of Prometheus. Rejects when a source rejects. */
  async print(): Promise<string> {
    for (const { prefix, read } of this.#sources) {
      for (const [name, value] of await read()) this.#gauge(prefix + name).set(value);
    }
    return [await this.registry.metrics(), ...this.#fast.map((metric) => metric.print())].join('\n');
  }

  #gauge(rawName: string): Gauge {
    const name =
      METRIC_PREFIX +
      rawName
        .replace(/([a-z])([A-Z])/g, '$1_$2')
        .replace(/[^A-Za-z0-9]+/g, '_')
        .toLowerCase();
    let gauge = this.#gauges.get(name);
    if (gauge === undefined) {
      gauge = new Gauge({ name, help: `Gauge ${rawName} of the store.`, registers: [this.registry] });
      this.#gauges.set(name, gauge);
    }
    return gauge;
  }
}
