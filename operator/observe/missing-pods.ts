/**
 * Finds out why a pod is missing or does not start, where only Events tell: the API server rejects
 * it (quota, unknown priority class, webhook), its claim gets no volume, or a mount fails.
 *
 * It remembers since when an object waits. That is allowed because only the status depends on it.
 *
 * It lists Events only while an object waits: a watch would cause most of the operator's traffic.
 */
import type { Clock } from '../../src/lib/clock.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { eventKind } from '../kubernetes/event-recorder.ts';
import type { EventObject } from '../kubernetes/event-recorder.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import type { KubernetesObject } from '../kubernetes/object.ts';
import type { ClusterObjects } from './cluster-objects.ts';
import { waiting } from './waiting-objects.ts';

interface Missing {
  readonly since: number;
  /** The last query of the Events, and its result. */
  readonly queried: { readonly at: number; readonly reason: string | null } | null;
}

/** A pod is normally created within this time. */
export const POD_GRACE_MILLIS = 10_000;
/** The minimum time between two queries, as each one reads all Events of the namespace. */
const QUERY_MILLIS = 10_000;
const EVENTS_MAX = 500;

/** Tracks the missing pods of all clusters. */
export class MissingPods {
  readonly #api: KubernetesApi;
  readonly #clock: Clock;
  /** The waiting objects, by cluster key, then by the uid of the object. */
  readonly #clusters = new Map<string, ReadonlyMap<string, Missing>>();

  constructor(api: KubernetesApi, clock: Clock) {
    this.#api = api;
    this.#clock = clock;
  }

  /** Returns why each object waits, by the object's name. Rejects only with the signal's reason. */
  async errors(
    clusterKey: string,
    cluster: GraveyarCluster,
    objects: ClusterObjects,
    { signal }: CallLimits,
  ): Promise<ReadonlyMap<string, string>> {
    const now = this.#clock.monotonicMillis();
    const before = this.#clusters.get(clusterKey);
    const after = new Map<string, Missing>();
    const errors = new Map<string, string>();
    for (const { object, explain } of waiting(cluster, objects)) {
      const { name = '', uid = '' } = object.metadata ?? {};
      let missing = before?.get(uid) ?? { since: now, queried: null };
      const millis = now - missing.since;
      if (millis >= POD_GRACE_MILLIS) {
        if (missing.queried === null || now - missing.queried.at >= QUERY_MILLIS) {
          missing = { ...missing, queried: { at: now, reason: explain(await this.#events(object, signal), millis) } };
        }
        const reason = missing.queried?.reason ?? null;
        if (reason !== null) errors.set(name, reason);
      }
      after.set(uid, missing);
    }
    if (after.size > 0) this.#clusters.set(clusterKey, after);
    else this.forget(clusterKey);
    return errors;
  }

  /** Must be called when the cluster is deleted. */
  forget(clusterKey: string): void {
    this.#clusters.delete(clusterKey);
  }

  /** Returns the Events of the object, the newest first. */
  async #events({ metadata = {} }: KubernetesObject, signal: AbortSignal): Promise<readonly EventObject[]> {
    const { namespace = '', uid = '' } = metadata;
    const fieldSelector = `involvedObject.uid=${uid}`;
    try {
      const page = { limit: EVENTS_MAX, continueToken: null };
      const { items } = await this.#api.list(eventKind, { namespace, fieldSelector }, page, { signal });
      return items.toSorted((a, b) => timeOf(b) - timeOf(a));
    } catch {
      signal.throwIfAborted();
      // The operator may lack the right to list Events.
      return [];
    }
  }
}

function timeOf({ lastTimestamp, metadata }: EventObject): number {
  const time = Date.parse(lastTimestamp ?? metadata?.creationTimestamp ?? '');
  return Number.isNaN(time) ? 0 : time;
}
