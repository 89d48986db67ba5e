/**
 * Finds out why a StatefulSet has no pod. The API server may reject the pod (quota, unknown
 * priority class or account, webhook), which only Events of the StatefulSet report.
 *
 * It remembers since when a pod is missing. That is allowed because only messages depend on it.
 *
 * It lists Events only while a pod is missing: a watch would cause most of the operator's traffic.
 */
import type { Clock } from '../../src/lib/clock.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { eventKind } from '../kubernetes/event-recorder.ts';
import type { EventObject } from '../kubernetes/event-recorder.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import type { ClusterObjects } from './cluster-objects.ts';
import type { StatefulSet } from './kinds.ts';
import { memberClaims, memberOf, memberPods, ownStatefulSets } from './members/member-objects.ts';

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
const MESSAGE_LENGTH_MAX = 500;

/** Tracks the missing pods of all clusters. */
export class MissingPods {
  readonly #api: KubernetesApi;
  readonly #clock: Clock;
  /** By cluster key, then by the uid of the StatefulSet. */
  readonly #clusters = new Map<string, ReadonlyMap<string, Missing>>();

  constructor(api: KubernetesApi, clock: Clock) {
    this.#api = api;
    this.#clock = clock;
  }

  /** By member: why the pod is missing, or where to look. Rejects only with the signal's reason. */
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
    for (const set of podless(cluster, objects)) {
      const uid = set.metadata?.uid ?? '';
      let missing = before?.get(uid) ?? { since: now, queried: null };
      if (now - missing.since >= POD_GRACE_MILLIS) {
        if (missing.queried === null || now - missing.queried.at >= QUERY_MILLIS) {
          missing = { ...missing, queried: { at: now, reason: await this.#reason(set, signal) } };
        }
        errors.set(memberOf(set), describe(memberOf(set), missing.queried?.reason ?? null));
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

  /** The newest message of the StatefulSet controller; null: unknown. */
  async #reason({ metadata = {} }: StatefulSet, signal: AbortSignal): Promise<string | null> {
    const { namespace = '', uid = '' } = metadata;
    const fieldSelector = `involvedObject.uid=${uid},reason=FailedCreate`;
    try {
      const page = { limit: EVENTS_MAX, continueToken: null };
      const { items } = await this.#api.list(eventKind, { namespace, fieldSelector }, page, { signal });
      const newest = items.reduce<EventObject | null>(
        (best, one) => (best === null || timeOf(one) > timeOf(best) ? one : best),
        null,
      );
      return newest?.message?.trim() ?? null;
    } catch {
      signal.throwIfAborted();
      // Without the right to list Events, the message says where to look.
      return null;
    }
  }
}

/**
 * StatefulSets without a pod. A claim that is being deleted delays the new pod, which is reported
 * elsewhere.
 */
function podless(cluster: GraveyarCluster, { statefulSets, pods, claims }: ClusterObjects): readonly StatefulSet[] {
  const going = memberClaims(claims).filter(({ metadata }) => metadata?.deletionTimestamp !== undefined);
  const excused = new Set([...memberPods(pods), ...going].map(memberOf));
  return ownStatefulSets(cluster, statefulSets).filter(
    (set) => set.metadata?.deletionTimestamp === undefined && !excused.has(memberOf(set)),
  );
}

function timeOf({ lastTimestamp, metadata }: EventObject): number {
  const time = Date.parse(lastTimestamp ?? metadata?.creationTimestamp ?? '');
  return Number.isNaN(time) ? 0 : time;
}

function describe(member: string, reason: string | null): string {
  if (reason === null || reason === '')
    return `its StatefulSet cannot create a pod; see kubectl describe statefulset ${member}`;
  return `its StatefulSet cannot create a pod: ${reason.slice(0, MESSAGE_LENGTH_MAX)}`;
}
