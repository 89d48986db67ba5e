/**
 * Reports which members answer. Prometheus's own metric `up` has no series for a member whose pod
 * is gone.
 */
import { Gauge } from 'prom-client';
import { METRIC_PREFIX } from './metrics-registry.ts';
import type { MetricsRegistry } from './metrics-registry.ts';

/** What is used of a `ClusterStatus`. */
interface SeenCluster {
  readonly members: readonly { readonly name: string; readonly active: boolean | null }[];
}

/** Registers the metric. `status` is called for each scrape. */
export function createMemberMetrics({ registry }: MetricsRegistry, status: () => SeenCluster): void {
  new Gauge({
    name: `${METRIC_PREFIX}member_active`,
    help: 'On the leader, for each member: 1 if it has answered within an election timeout.',
    labelNames: ['member'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { name, active } of status().members) if (active !== null) this.set({ member: name }, Number(active));
    },
  });
}
