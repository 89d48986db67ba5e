/**
 * Metrics of the process's memory budget: the usage and the limit of each account.
 */
import { Counter, Gauge } from '@prometheus-io/client';
import { METRIC_PREFIX } from './metrics-registry.ts';
import type { MetricsRegistry } from './metrics-registry.ts';

/** The memory of one kind of work, in bytes. */
export interface MemoryAccount {
  readonly name: string;
  readonly limit: number;
  readonly used: () => number | Promise<number>;
}

/** Registers the metrics. The accounts are read at each scrape. */
export function createMemoryMetrics({ registry }: MetricsRegistry, accounts: readonly MemoryAccount[]): void {
  const gauge = (name: string, help: string, read: (account: MemoryAccount) => number | Promise<number>): Gauge =>
    new Gauge({
      name: METRIC_PREFIX + name,
      help,
      labelNames: ['account'],
      registers: [registry],
      async collect() {
        for (const account of accounts) this.set({ account: account.name }, await read(account));
      },
    });
  gauge('memory_used_bytes', 'Memory that an account uses.', ({ used }) => used());
  gauge('memory_limit_bytes', 'Memory that an account may use.', ({ limit }) => limit);
}

/** Registers the counters of the cache of events. They are read at each scrape. */
export function createCacheMetrics(
  { registry }: MetricsRegistry,
  counts: Readonly<Record<'hits' | 'misses', number>>,
): void {
  const counter = (name: keyof typeof counts, help: string): Counter =>
    new Counter({
      name: `${METRIC_PREFIX}event_cache_${name}_total`,
      help,
      registers: [registry],
      collect() {
        this.reset();
        this.inc(counts[name]);
      },
    });
  counter('hits', 'Appends or pages that reads by stream, tag or type found in the cache of events.');
  counter('misses', 'Appends or pages that such reads fetched from the engine instead.');
}
