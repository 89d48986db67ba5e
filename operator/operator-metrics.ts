/**
 * Prometheus metrics of the operator. Implements the observers of the other folders.
 */
import { Counter, Gauge, Histogram } from '@prometheus-io/client';
import { METRIC_PREFIX, MetricsRegistry, SECONDS_BUCKETS } from '../src/runtime/telemetry/metrics/metrics-registry.ts';
import type { ClusterCondition } from './api/cluster-status.ts';
import type { ControllerObserver } from './controller/controller.ts';
import type { ReconcileObserver } from './controller/reconciler.ts';
import type { ListWatchObserver } from './kubernetes/list-watch.ts';
import type { ObjectRef } from './kubernetes/object.ts';

const PREFIX = `${METRIC_PREFIX}operator_`;

/** Values that are read when the metrics are scraped. */
export interface OperatorGauges {
  readonly clusters: () => number;
  readonly queued: () => number;
  readonly connections: () => number;
  readonly isLeading: () => boolean;
  readonly conditions: () => readonly (ObjectRef & ClusterCondition)[];
}

export class OperatorMetrics implements ControllerObserver, ReconcileObserver, ListWatchObserver {
  readonly #registry = new MetricsRegistry();
  readonly #reconciles: Histogram<'outcome'>;
  readonly #actions: Counter<'action' | 'outcome'>;
  readonly #lists: Counter<'resource'>;
  readonly #watchFailures: Counter<'resource' | 'code'>;

  constructor() {
    const registers = [this.#registry.registry];
    this.#reconciles = new Histogram({
      name: `${PREFIX}reconcile_seconds`,
      help: 'Duration of reconciliations, by outcome.',
      labelNames: ['outcome'],
      buckets: SECONDS_BUCKETS,
      registers,
    });
    this.#actions = new Counter({
      name: `${PREFIX}actions_total`,
      help: 'Actions, by kind and outcome.',
      labelNames: ['action', 'outcome'],
      registers,
    });
    this.#lists = new Counter({
      name: `${PREFIX}lists_total`,
      help: 'How often the operator has listed all objects of a resource.',
      labelNames: ['resource'],
      registers,
    });
    this.#watchFailures = new Counter({
      name: `${PREFIX}watch_failures_total`,
      help: 'Failed lists and watches, by resource and code.',
      labelNames: ['resource', 'code'],
      registers,
    });
  }

  /** Adds values that are read when the metrics are scraped. Call it once. */
  read(numbers: OperatorGauges): void {
    const registers = [this.#registry.registry];
    const gauge = (name: string, help: string, read: () => number): void => {
      new Gauge({
        name: PREFIX + name,
        help,
        registers,
        collect() {
          this.set(read());
        },
      });
    };
    gauge('clusters', 'Clusters that the operator manages.', numbers.clusters);
    gauge('queued_clusters', 'Clusters in the work queue.', numbers.queued);
    gauge('member_connections', 'Open connections to members.', numbers.connections);
    gauge('leader', '1 if this process holds the lease.', () => (numbers.isLeading() ? 1 : 0));
    new Gauge({
      name: `${PREFIX}cluster_condition`,
      help: '1 if the condition of the cluster is true, and 0 if it is false or unknown.',
      // Prometheus uses the labels "namespace" and "cluster" for the operator's own place.
      labelNames: ['cluster_namespace', 'graveyar_cluster', 'condition', 'reason'],
      registers,
      collect() {
        this.reset();
        for (const { namespace, name, type, reason, status } of numbers.conditions()) {
          this.labels(namespace ?? '', name, type, reason).set(Number(status === 'True'));
        }
      },
    });
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  /** All metrics in the text format of Prometheus. */
  print(): Promise<string> {
    return this.#registry.print();
  }

  reconciled(outcome: 'done' | 'failed' | 'gone', seconds: number): void {
    this.#reconciles.observe({ outcome }, seconds);
  }

  acted(kind: string, outcome: 'done' | 'failed'): void {
    this.#actions.inc({ action: kind, outcome });
  }

  listed(plural: string): void {
    this.#lists.inc({ resource: plural });
  }

  failed(plural: string, code: string): void {
    this.#watchFailures.inc({ resource: plural, code });
  }
}
