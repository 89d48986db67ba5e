/**
 * The objects of a cluster that wait for Kubernetes, and which of their Events says why. Pure.
 */
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { EventObject } from '../kubernetes/event-recorder.ts';
import type { KubernetesObject } from '../kubernetes/object.ts';
import { podName } from '../resources/names.ts';
import type { ClusterObjects } from './cluster-objects.ts';
import { ownInspectors } from './inspections.ts';
import { podStateOf } from './pod-state.ts';
import { memberClaims, memberOf, ownStatefulSets } from './members/member-objects.ts';

export interface Waiting {
  readonly object: KubernetesObject;
  /**
   * Returns why the object waits, or null if the wait is normal. `events` has the newest Event
   * first, and `millis` is how long the object has waited.
   */
  readonly explain: (events: readonly EventObject[], millis: number) => string | null;
}

/** A provisioner that reports no failure has created a volume within this time. */
export const PROVISION_MILLIS = 60_000;
const MESSAGE_LENGTH_MAX = 500;

/**
 * Returns the StatefulSets without a pod, claims without a volume, and pods on a node that do not
 * start.
 */
export function waiting(cluster: GraveyarCluster, { statefulSets, pods, claims }: ClusterObjects): Waiting[] {
  // A claim that is being deleted delays the new pod, which is reported elsewhere.
  const going = memberClaims(claims).filter((claim) => !stays(claim));
  const excused = new Set([...pods.map(nameOf), ...going.map((claim) => podName(memberOf(claim)))]);
  const sets = [...ownStatefulSets(cluster, statefulSets), ...ownInspectors(cluster, statefulSets)];
  return [
    ...sets.filter((set) => !excused.has(podName(nameOf(set)))).map(podless),
    ...memberClaims(claims)
      .filter(({ status }) => status?.phase === 'Pending')
      .map((object) => ({ object, explain: unbound })),
    ...pods.filter((pod) => podStateOf(pod).state === 'starting').map((object) => ({ object, explain: unstarted })),
  ].filter(({ object }) => stays(object));
}

function podless(object: KubernetesObject): Waiting {
  const explain: Waiting['explain'] = (events) => {
    const cause = textOf(events.find(({ reason }) => reason === 'FailedCreate'));
    const end = cause === null ? `; see kubectl describe statefulset ${nameOf(object)}` : `: ${cause}`;
    return `its StatefulSet cannot create a pod${end}`;
  };
  return { object, explain };
}

/** A claim that waits for its pod has no problem of its own. */
function unbound(events: readonly EventObject[], millis: number): string | null {
  const failure = events.find(({ type, reason }) => type === 'Warning' || reason === 'FailedBinding');
  const slow = millis < PROVISION_MILLIS ? undefined : events.find(({ reason }) => reason === 'ExternalProvisioning');
  return textOf(failure ?? slow);
}

/** A warning no longer holds once the kubelet has gone on, for example to pull the image. */
function unstarted(events: readonly EventObject[]): string | null {
  const own = events.filter(({ reason }) => reason !== 'FailedScheduling');
  const hasGoneOn = own.some(({ reason }) => reason === 'Pulling' || reason === 'Pulled');
  return hasGoneOn ? null : textOf(own.find(({ type }) => type === 'Warning'));
}

function textOf(event: EventObject | undefined): string | null {
  const text = event?.message?.trim().slice(0, MESSAGE_LENGTH_MAX) ?? '';
  return text === '' ? null : text;
}

function nameOf({ metadata }: KubernetesObject): string {
  return metadata?.name ?? '';
}

function stays({ metadata }: KubernetesObject): boolean {
  return metadata?.deletionTimestamp === undefined;
}
