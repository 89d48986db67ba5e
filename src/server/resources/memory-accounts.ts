/**
 * Creates the memory accounts that requests, responses and snapshots wait for, and reports the
 * metrics of all accounts. Logs a warning when an account is full, at most once a minute for each.
 */
import { ByteBudget } from '../../lib/flow/byte-budget.ts';
import type { Clock } from '../../lib/clock.ts';
import { GiB, MiB } from '../../lib/sizes.ts';
import { formatSize } from '../../runtime/config/size.ts';
import type { ComposedPipeline } from '../../pipeline/create-pipeline.ts';
import type { Store } from '../../storage/ports/store.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { createMemoryMetrics } from '../../runtime/telemetry/metrics/memory-metrics.ts';
import type { MetricsRegistry } from '../../runtime/telemetry/metrics/metrics-registry.ts';
import { WRITE_BUFFERS } from './memory-plan.ts';
import type { MemoryPlan } from './memory-plan.ts';

export interface MemoryAccounts {
  readonly requests: ByteBudget;
  readonly responses: ByteBudget;
  /**
   * The memory of the cache of events. Its limit is the cache's own share plus the most that the
   * cache may borrow from `requests` and `responses`. While these two accounts need their memory,
   * `lendToCache` lowers the capacity of the cache.
   */
  readonly eventCache: ByteBudget;
  readonly loads: ByteBudget;
  readonly snapshots: ByteBudget;
  readonly consumerGroups: ByteBudget;
  /**
   * The memory of server projections, whose limit decides how many the store can have. It has no
   * share of its own, and borrows what it uses from `requests` and `responses`.
   */
  readonly projections: ByteBudget;
}

/**
 * Registers the metrics of these accounts, and of the memory that the pipeline and the store limit
 * themselves.
 */
export function reportMemory(
  registry: MetricsRegistry,
  plan: MemoryPlan,
  accounts: MemoryAccounts,
  { pipeline, store }: { readonly pipeline: ComposedPipeline; readonly store: Store },
): void {
  const ofStore = async (...names: readonly string[]): Promise<number> => {
    const gauges = await store.gauges();
    return names.reduce((sum, name) => sum + (gauges.get(name) ?? 0), 0);
  };
  createMemoryMetrics(registry, [
    ...Object.values(accounts).map((budget: ByteBudget) => ({
      name: budget.name,
      get limit() {
        return budget.capacity;
      },
      used: () => budget.used,
    })),
    { name: 'appends', limit: plan.appends, used: () => pipeline.appends.queuedBytes },
    { name: 'subscriptions', limit: plan.subscriptions, used: () => pipeline.subscriptions.gauges().windowBytesMax },
    { name: 'replication', limit: plan.replication, used: () => ofStore('log_queued_bytes', 'apply_backlog_bytes') },
    { name: 'event-ids', limit: plan.idFilters, used: () => ofStore('event_id_filter_bytes') },
    { name: 'bundles', limit: plan.bundles, used: () => ofStore('bundle_memory_bytes') },
    { name: 'erasures', limit: plan.erasures, used: () => ofStore('erasure_bytes') },
    { name: 'storage', limit: WRITE_BUFFERS * plan.writeBuffer, used: () => ofStore('rocksdb_memtable_bytes') },
  ]);
}

const LOG_PAUSE_MILLIS = 60_000;
const LASTING_MILLIS = 2_000;
/** Projections may borrow at most this fraction of the memory of requests and responses. */
const PROJECTIONS_PART = 9 / 10;

const ADVICE_STEP = 32 * MiB;
/**
 * The advice searches this far above the current limit. By then, the shares from which projections
 * borrow are at their maximum.
 */
const ADVICE_RANGE = 16 * GiB;

/** Returns the next memory limit above `total` that leaves `bytes` for scripts, or null. */
export function memoryForScripts(bytes: number, total: number, planFor: (total: number) => MemoryPlan): string | null {
  for (let size = Math.ceil(total / ADVICE_STEP) * ADVICE_STEP; size < total + ADVICE_RANGE; size += ADVICE_STEP) {
    const { requests, responses, projections } = planFor(size);
    if ((requests + responses) * PROJECTIONS_PART - projections >= bytes) return formatSize(size);
  }
  return null;
}

export function openMemoryAccounts(
  plan: MemoryPlan,
  { logger, clock }: { readonly logger: Logger; readonly clock: Clock },
): MemoryAccounts {
  const loggedAt = new Map<string, number>();
  const full = ({ name, limit, capacity, used, waiting }: ByteBudget): void => {
    const now = clock.monotonicMillis();
    if (now - (loggedAt.get(name) ?? -Infinity) < LOG_PAUSE_MILLIS) return;
    loggedAt.set(name, now);
    logger.warn(`the memory for ${name} is full: new ${name} wait or are rejected`, {
      limit,
      lentToProjections: limit - capacity,
      used,
      waiting,
    });
  };
  const requests = new ByteBudget('requests', plan.requests, { full });
  let waitingSince = 0;
  const responses = new ByteBudget('responses', plan.responses, {
    // Reads and subscriptions that begin together wait briefly, because each reserves a chunk.
    full: (budget) => {
      if (budget.waiting === 0) waitingSince = clock.monotonicMillis();
      else if (clock.monotonicMillis() - waitingSince >= LASTING_MILLIS) full(budget);
    },
  });
  const both = plan.requests + plan.responses;
  const projections = new ByteBudget('projections', Math.floor(both * PROJECTIONS_PART));
  projections.watch(() => {
    for (const budget of [requests, responses]) budget.setAside(Math.ceil((projections.used / both) * budget.limit));
  });
  return {
    requests,
    responses,
    projections,
    // Dashboards know the account by this name.
    eventCache: new ByteBudget('hot-streams', plan.eventCache + plan.cacheLoan),
    loads: new ByteBudget('loads', plan.loads),
    snapshots: new ByteBudget('snapshots', plan.snapshots),
    consumerGroups: new ByteBudget('consumer-groups', plan.consumerGroups),
  };
}
