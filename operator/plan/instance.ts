/**
 * Joins the observed objects of a cluster into instances, and explains why an instance is
 * unavailable.
 */
import { describeStuck } from '../../src/domain/stuck-member.ts';
import { memberNumber, STANDBY_NUMBER, standbyName } from '../resources/names.ts';
import type { PodFlag } from '../resources/names.ts';
import type { Answer, MemberAnswer, Observed, ObservedClaim, ObservedPod, ObservedStatefulSet } from './observed.ts';

/**
 * A StatefulSet, its pod, its volume claim and the answer of its server, joined by member name.
 * Each part can be missing. An instance outlives a Raft member: with a new volume, it runs a member
 * with another id.
 */
export interface Instance {
  /** The member's name, `<cluster>-<number>`. */
  readonly name: string;
  readonly number: number;
  readonly statefulSet: ObservedStatefulSet | null;
  readonly pod: ObservedPod | null;
  readonly claim: ObservedClaim | null;
  readonly answer: Answer;
}

/** The instances by member name, in the order of their numbers. */
export type Instances = ReadonlyMap<string, Instance>;

const NOT_ASKED: Answer = { kind: 'unreachable', reason: 'it was not queried' };

/**
 * Instances that have at least one object. Objects whose names do not belong to this cluster, and
 * copied volumes, are ignored.
 */
export function instancesOf(observed: Observed): Instances {
  const { statefulSets, pods, claims, resource } = observed;
  const names = new Set([...statefulSets, ...pods, ...claims].map(({ member }) => member));
  const instances = [...names].flatMap((name): Instance[] => {
    const number = memberNumber(resource.name, name);
    if (number === null || resource.copies.includes(name)) return [];
    return [instanceOf(observed, name, number)];
  });
  return new Map(instances.sort((a, b) => a.number - b.number).map((instance) => [instance.name, instance]));
}

/**
 * Returns the instance of the standby, which {@link instancesOf} leaves out. It may have no
 * objects.
 */
export function standbyInstance(observed: Observed): Instance {
  return instanceOf(observed, standbyName(observed.resource.name), STANDBY_NUMBER);
}

function instanceOf({ statefulSets, pods, claims, answers }: Observed, name: string, number: number): Instance {
  return {
    name,
    number,
    statefulSet: statefulSets.find(({ member }) => member === name) ?? null,
    pod: pods.find(({ member }) => member === name) ?? null,
    claim: claims.find(({ member }) => member === name) ?? null,
    answer: answers.get(name) ?? NOT_ASKED,
  };
}

/** Returns the member's answer, or null if it is unreachable, waiting, or in another cluster. */
export function answerIn(clusterId: string, instance: Instance): MemberAnswer | null {
  const { answer } = instance;
  return answer.kind === 'member' && answer.clusterId === clusterId ? answer : null;
}

/** Returns whether the instance holds the data of another cluster, which must not be touched. */
export function isForeign(clusterId: string, instance: Instance): boolean {
  return instance.answer.kind === 'member' && instance.answer.clusterId !== clusterId;
}

/** Returns whether the pod must be replaced, for a new template or to grow the file system. */
export function needsRestart(instance: Instance, templateHash: string): boolean {
  const { pod, claim } = instance;
  return (
    isOutdated(instance, templateHash) || (pod !== null && (pod.oldRevision || claim?.resizeNeedsRestart === true))
  );
}

/** Returns whether the instance's StatefulSet or pod lacks the current template. */
export function isOutdated(instance: Instance, templateHash: string): boolean {
  const { statefulSet, pod } = instance;
  return (
    (statefulSet !== null && statefulSet.templateHash !== templateHash) ||
    (pod !== null && pod.templateHash !== templateHash)
  );
}

/** Returns whether the claim is being deleted, so that only the pod keeps the volume alive. */
export function losesVolumeWithPod({ claim, pod }: Instance): boolean {
  return claim?.deleting === true && pod !== null;
}

/**
 * A member is failing if its image or storage class is missing, its process ends, or the API server
 * refuses its pod.
 */
export function isFailing(instance: Instance | undefined): boolean {
  if (instance === undefined) return false;
  const { pod, statefulSet, claim } = instance;
  if (claim?.pendingError?.persistent === true) return true;
  return pod === null ? (statefulSet?.podError ?? null) !== null : !pod.deleting && pod.state === 'failing';
}

/** Returns whether its pod has this label. */
export function hasFlag(instance: Instance | undefined, flag: PodFlag): boolean {
  return instance?.pod?.flags?.includes(flag) === true;
}

/** Returns whether the kubelet last reported the server as ready, which requires a leader. */
export function isServerReady({ pod }: Instance): boolean {
  return pod?.state === 'ready' || pod?.serverReady === true;
}

/** Returns whether the server runs according to Kubernetes, but does not answer the operator. */
export function isRunningButUnreachable({ pod, answer }: Instance): boolean {
  return answer.kind === 'unreachable' && (pod?.state === 'ready' || pod?.state === 'running');
}

/** Returns whether a network policy could explain the member's silence. */
export function mayBeBlocked(instance: Instance): boolean {
  return isRunningButUnreachable(instance) && instance.pod?.deleting === false;
}

/** Returns whether the member receives a snapshot that advances. Otherwise it would be stuck. */
export function isSeeding(instance: Instance | undefined): boolean {
  const answer = instance?.answer;
  if (answer === undefined || answer.kind === 'unreachable') return false;
  return answer.snapshot !== undefined && answer.stuck === undefined;
}

/** Explains the member's full disk, or returns null if it has room or does not say. */
export function fullDiskReason(instance: Instance | undefined): string | null {
  const answer = instance?.answer;
  if (answer?.kind === 'unreachable' || (answer?.disk?.level ?? 'ample') === 'ample') return null;
  return 'its disk is full; raise spec.storage.size, or see the condition Warning if the volume should grow by itself';
}

/** Explains the cause that a stuck member reports. A full disk looks like a slow link to it. */
export function stuckReason(cause: string, instance: Instance | undefined): string {
  return `it is stuck: ${(cause === 'leader' ? null : fullDiskReason(instance)) ?? describeStuck(cause)}`;
}

/** Why the member does not answer or is not healthy, in one phrase. */
export function unavailableReason(instance: Instance | undefined): string {
  if (instance === undefined) return 'it has no StatefulSet, pod or volume claim';
  const { statefulSet, pod, claim } = instance;
  if (claim?.phase === 'Lost') return 'its volume is lost';
  if (pod === null) return statefulSet?.podError ?? 'it has no pod';
  if (claim?.pendingError !== undefined) return claim.pendingError.message;
  if (pod.deleting)
    return pod.stuckTerminating === undefined ? 'its pod is being deleted' : 'its pod is stuck terminating';
  if (pod.error !== null) return `its pod does not run: ${pod.error}`;
  if (pod.state === 'unscheduled') return 'its pod is not scheduled';
  if (pod.state === 'starting') return 'its pod is starting';
  return pod.lastTermination === undefined
    ? serverReason(instance)
    : `${serverReason(instance)} (it restarted after ${pod.lastTermination})`;
}

/** Names the containers or gates that keep the pod from being ready, as the end of a sentence. */
export function unreadyCause(instance: Instance | undefined): string {
  const cause = instance?.pod?.unreadyCause;
  return cause === undefined ? '' : ` (${cause})`;
}

function serverReason(instance: Instance): string {
  const { pod, claim, answer } = instance;
  if (answer.kind === 'unreachable') return `the operator cannot reach it: ${answer.reason}`;
  if (answer.kind === 'member' && answer.quarantine !== null) return `it is quarantined (${answer.quarantine.text})`;
  if (answer.stuck !== undefined) return stuckReason(answer.stuck, instance);
  if (answer.snapshot !== undefined) return `it is receiving a snapshot (${answer.snapshot})`;
  if (answer.kind === 'waiting') return 'it waits to join, with an empty volume';
  if (answer.notReady !== undefined) return `it is not ready: ${answer.notReady}`;
  if (claim?.deleting === true) return 'its volume claim is being deleted';
  if (answer.leaderId === null) return 'it knows no leader';
  if (pod?.state !== 'ready') return `its pod is not ready${unreadyCause(instance)}`;
  const leader = answer.members.find(({ id }) => id === answer.leaderId)?.name ?? answer.leaderId;
  return answer.role === 'leader' ? 'it reports that it leads' : `it follows ${leader}`;
}

/** Describes each of these members by {@link unavailableReason}. */
export function unavailableReasons(instances: Iterable<Instance>): string {
  return [...instances].map((instance) => `${instance.name}: ${unavailableReason(instance)}`).join('; ');
}
