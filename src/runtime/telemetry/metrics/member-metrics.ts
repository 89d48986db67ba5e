/**
 * Reports which members answer and keep up. Prometheus's own metric `up` has no series for a member
 * whose pod is gone.
 */
import { Gauge } from '@prometheus-io/client';
import { SEEDING, STUCK_CAUSES } from '../../../domain/stuck-member.ts';
import { METRIC_PREFIX } from './metrics-registry.ts';
import type { MetricsRegistry } from './metrics-registry.ts';

/** What is used of a `ClusterStatus`. */
interface SeenCluster {
  readonly lastIndex: number;
  readonly stuck?: string | null;
  readonly disk?: { readonly slowSyncMillis?: number | undefined } | null;
  readonly members: readonly {
    readonly name: string;
    readonly active: boolean | null;
    readonly matchIndex: number | null;
  }[];
}

/** Registers the metrics. `status` is called for each scrape. */
export function createMemberMetrics({ registry }: MetricsRegistry, status: () => SeenCluster): void {
  new Gauge({
    name: `${METRIC_PREFIX}member_active`,
    help: 'On the leader, for each member: 1 if it has answered within an election timeout.',
    labelNames: ['member'],
    registers: [registry],
    collect() {
      this.reset();
      // A voter that is being replaced has the name of its successor, whose answers count.
      const members = status().members.toSorted((a, b) => Number(a.active) - Number(b.active));
      for (const { name, active } of members) if (active !== null) this.set({ member: name }, Number(active));
    },
  });
  new Gauge({
    name: `${METRIC_PREFIX}member_lag_entries`,
    help: 'On the leader, for each member that has answered it: how many log entries the member lacks.',
    labelNames: ['member'],
    registers: [registry],
    collect() {
      this.reset();
      const { members, lastIndex } = status();
      for (const { name, active, matchIndex } of members) {
        if (active !== null && matchIndex !== null) this.set({ member: name }, lastIndex - matchIndex);
      }
    },
  });
  new Gauge({
    name: `${METRIC_PREFIX}snapshot_advancing`,
    help: '1 while this member does not serve because it receives a snapshot, and the transfer advances.',
    registers: [registry],
    collect() {
      this.set(Number(status().stuck === SEEDING));
    },
  });
  new Gauge({
    name: `${METRIC_PREFIX}disk_slow_sync_seconds`,
    help: 'How long a sync of the log takes while the disk of this member is slow; otherwise 0.',
    registers: [registry],
    collect() {
      this.set((status().disk?.slowSyncMillis ?? 0) / 1000);
    },
  });
  new Gauge({
    name: `${METRIC_PREFIX}stuck`,
    help: '1 while this member is stuck for this cause: log, state, leader or behind.',
    labelNames: ['cause'],
    registers: [registry],
    collect() {
      const { stuck } = status();
      for (const cause of Object.keys(STUCK_CAUSES)) this.set({ cause }, Number(cause === stuck));
    },
  });
}
