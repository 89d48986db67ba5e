/**
 * The Prometheus registry: the only file that configures the library. It includes process metrics
 * (memory, CPU, event loop lag, GC). The store's own gauges are read at each scrape.
 */
import { collectDefaultMetrics, Counter, Gauge, Registry } from '@prometheus-io/client';
import { taskFailures } from '../keep-trying.ts';
import { FastMetric, HistogramSeries, NumberSeries } from './fast-metrics.ts';
import type { Labels } from './fast-metrics.ts';

/** The prefix of the store's own metrics. */
export const METRIC_PREFIX = 'graveyar_';

/** Buckets for durations, in seconds: from the sync of a fast disk to the timeouts of callers. */
export const SECONDS_BUCKETS = [0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10];

/** The library names three gauges like counters. Without a type, Prometheus accepts the names. */
const MISNAMED_GAUGES = /^(# TYPE nodejs_active_\w+_total) gauge$/gm;

/**
 * Reads the current values by name. Names are words separated by `.`, `-` or `_`. Those that end
 * in `_total` are counters, the others gauges.
 */
export type GaugeSource = () => Promise<ReadonlyMap<string, number>>;

/** A registry with process metrics, and how to print it. */
export class MetricsRegistry {
  readonly registry = new Registry();
  readonly #fast = new Map<string, FastMetric<NumberSeries> | FastMetric<HistogramSeries>>();
  readonly #read = new Map<string, Gauge | Counter>();
  readonly #sources: { readonly prefix: string; readonly read: GaugeSource }[] = [];

  constructor() {
    // Prometheus's linter refuses the names of these two, so they are left out, and rarely sampled.
    collectDefaultMetrics({ register: this.registry, eventLoopUtilizationTimeout: 3_600_000 });
    for (const type of ['histogram', 'summary'])
      this.registry.removeSingleMetric(`nodejs_eventloop_utilization_${type}`);
    const failures = new Counter({
      name: `${METRIC_PREFIX}background_failures_total`,
      help: 'Failed attempts of background tasks, by task. The log has the reasons.',
      labelNames: ['task'],
      registers: [this.registry],
      collect: (): void => {
        failures.reset();
        for (const [task, count] of taskFailures()) failures.inc({ task }, count);
      },
    });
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
    this.#fast.set(name, metric);
    return metric;
  }

  /** Like {@link fastNumber}, for a histogram. By default its buckets are for seconds. */
  fastHistogram(name: string, help: string, buckets: readonly number[] = SECONDS_BUCKETS): FastMetric<HistogramSeries> {
    const metric = new FastMetric('histogram', METRIC_PREFIX + name, help, () => new HistogramSeries(buckets));
    this.#fast.set(name, metric);
    return metric;
  }

  /**
   * Adds gauges that are read whenever the metrics are printed. Their names begin with `prefix`.
   */
  addSource(prefix: string, read: GaugeSource): void {
    this.#sources.push({ prefix, read });
  }

  /** Returns the series of a metric of {@link fastNumber} or {@link fastHistogram}. */
  seriesOf(name: string): readonly (readonly [Labels, NumberSeries | HistogramSeries])[] {
    return this.#fast.get(name)?.series ?? [];
  }

  /** Returns the sum of each counter or gauge, or 0 without one. Rejects like {@link print}. */
  async valuesOf(names: readonly string[]): Promise<number[]> {
    await this.#readSources();
    const valueOf = async (name: string): Promise<number> => {
      const usual = (await this.registry.getSingleMetric(METRIC_PREFIX + name)?.get())?.values ?? [];
      const fast = this.seriesOf(name).flatMap(([, series]) => (series instanceof NumberSeries ? [series] : []));
      return [...usual, ...fast].reduce((sum, { value }) => sum + value, 0);
    };
    return Promise.all(names.map(valueOf));
  }

  /** All metrics in the text format of Prometheus. Rejects when a source rejects. */
  async print(): Promise<string> {
    await this.#readSources();
    const usual = (await this.registry.metrics()).replace(MISNAMED_GAUGES, '$1 untyped');
    return [usual, ...[...this.#fast.values()].map((metric) => metric.print())].join('\n');
  }

  async #readSources(): Promise<void> {
    for (const { prefix, read } of this.#sources) {
      for (const [name, value] of await read()) this.#set(prefix + name, value);
    }
  }

  #set(rawName: string, value: number): void {
    const name =
      METRIC_PREFIX +
      rawName
        .replace(/([a-z])([A-Z])/g, '$1_$2')
        .replace(/[^A-Za-z0-9]+/g, '_')
        .toLowerCase();
    let metric = this.#read.get(name);
    if (metric === undefined) {
      const [Type, kind] = name.endsWith('_total') ? [Counter, 'Counter'] : [Gauge, 'Gauge'];
      metric = new Type({ name, help: `${kind} ${rawName} of the store.`, registers: [this.registry] });
      this.#read.set(name, metric);
    }
    // A counter cannot be set.
    metric.reset();
    metric.inc(value);
  }
}
