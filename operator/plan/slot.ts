/**
 * Slots of a cluster. A slot is a StatefulSet, its pod, its volume claim and the process that
 * answers there, joined by member name. Each part can be missing.
 */
import { describeStuck } from '../../src/domain/stuck-member.ts';
import { memberNumber, STANDBY_NUMBER, standbyName } from '../resources/names.ts';
import type { PodFlag } from '../resources/names.ts';
import type { Answer, MemberAnswer, Observed, ObservedClaim, ObservedPod, ObservedStatefulSet } from './observed.ts';

export interface Slot {
  /** `<cluster>-<number>`. */
  readonly name: string;
  readonly number: number;
  readonly statefulSet: ObservedStatefulSet | null;
  readonly pod: ObservedPod | null;
  readonly claim: ObservedClaim | null;
  readonly answer: Answer;
}

/** By name, in the order of their numbers. */
export type Slots = ReadonlyMap<string, Slot>;

const NOT_ASKED: Answer = { kind: 'unreachable', reason: 'it was not queried' };

/**
 * Slots that have at least one object. Objects whose names do not belong to this cluster, and
 * copied volumes, are ignored.
 */
export function slotsOf(observed: Observed): Slots {
  const { statefulSets, pods, claims, resource } = observed;
  const names = new Set([...statefulSets, ...pods, ...claims].map(({ member }) => member));
  const slots = [...names].flatMap((name): Slot[] => {
    const number = memberNumber(resource.name, name);
    if (number === null || resource.copies.includes(name)) return [];
    return [slotOf(observed, name, number)];
  });
  return new Map(slots.sort((a, b) => a.number - b.number).map((slot) => [slot.name, slot]));
}

/** Returns the slot of the standby, which {@link slotsOf} leaves out. It may have no objects. */
export function standbySlot(observed: Observed): Slot {
  return slotOf(observed, standbyName(observed.resource.name), STANDBY_NUMBER);
}

function slotOf({ statefulSets, pods, claims, answers }: Observed, name: string, number: number): Slot {
  return {
    name,
    number,
    statefulSet: statefulSets.find(({ member }) => member === name) ?? null,
    pod: pods.find(({ member }) => member === name) ?? null,
    claim: claims.find(({ member }) => member === name) ?? null,
    answer: answers.get(name) ?? NOT_ASKED,
  };
}

/** The answer as a member of this cluster; null: unreachable, waiting, or of another cluster. */
export function answerIn(clusterId: string, slot: Slot): MemberAnswer | null {
  const { answer } = slot;
  return answer.kind === 'member' && answer.clusterId === clusterId ? answer : null;
}

/** It holds the data of another cluster and must not be touched. */
export function isForeign(clusterId: string, slot: Slot): boolean {
  return slot.answer.kind === 'member' && slot.answer.clusterId !== clusterId;
}

/** Its pod must be replaced: for a new template, or so that the file system can grow. */
export function needsRestart(slot: Slot, templateHash: string): boolean {
  const { pod, claim } = slot;
  return isOutdated(slot, templateHash) || (pod !== null && (pod.oldRevision || claim?.resizeNeedsRestart === true));
}

/** Its StatefulSet or its pod does not have the current template. */
export function isOutdated(slot: Slot, templateHash: string): boolean {
  const { statefulSet, pod } = slot;
  return (
    (statefulSet !== null && statefulSet.templateHash !== templateHash) ||
    (pod !== null && pod.templateHash !== templateHash)
  );
}

/** Its claim is being deleted, so the volume goes with its pod. */
export function losesVolumeWithPod({ claim, pod }: Slot): boolean {
  return claim?.deleting === true && pod !== null;
}

/**
 * A member is failing if its image or storage class is missing, its process ends, or the API server
 * refuses its pod.
 */
export function isFailing(slot: Slot | undefined): boolean {
  if (slot === undefined) return false;
  const { pod, statefulSet, claim } = slot;
  if (claim?.pendingError?.lasts === true) return true;
  return pod === null ? (statefulSet?.podError ?? null) !== null : !pod.deleting && pod.state === 'failing';
}

/** Returns whether its pod has this label. */
export function hasFlag(slot: Slot | undefined, flag: PodFlag): boolean {
  return slot?.pod?.flags?.includes(flag) === true;
}

/** Its server was ready at the kubelet's last report, which it is only while it has a leader. */
export function isServerReady({ pod }: Slot): boolean {
  return pod?.state === 'ready' || pod?.serverReady === true;
}

/** Its server runs as far as Kubernetes knows, but does not answer the operator. */
export function isUnseen({ pod, answer }: Slot): boolean {
  return answer.kind === 'unreachable' && (pod?.state === 'ready' || pod?.state === 'running');
}

/** Explains the cause that a stuck member reports. */
export function stuckReason(cause: string): string {
  return `it is stuck: ${describeStuck(cause)}`;
}

/** Why the member does not answer or is not healthy, in one phrase. */
export function unavailableReason(slot: Slot | undefined): string {
  if (slot === undefined) return 'Kubernetes has no object of it';
  const { statefulSet, pod, claim } = slot;
  if (claim?.phase === 'Lost') return 'its volume is lost';
  if (pod === null) return statefulSet?.podError ?? 'it has no pod';
  if (claim?.pendingError !== undefined) return claim.pendingError.message;
  if (pod.deleting) return pod.hung === undefined ? 'its pod is being deleted' : 'its pod does not end';
  if (pod.error !== null) return `its pod does not run: ${pod.error}`;
  if (pod.state === 'unscheduled') return 'its pod is not scheduled';
  if (pod.state === 'starting') return 'its pod is starting';
  return pod.lastEnd === undefined ? serverReason(slot) : `${serverReason(slot)} (it restarted after ${pod.lastEnd})`;
}

function serverReason({ pod, claim, answer }: Slot): string {
  if (answer.kind === 'unreachable') return `the operator cannot reach it: ${answer.reason}`;
  if (answer.kind === 'waiting') return 'it waits to join, with an empty volume';
  if (answer.quarantine !== null) return `it is quarantined (${answer.quarantine.text})`;
  if (answer.stuck !== undefined) return stuckReason(answer.stuck);
  if (answer.notReady !== undefined) return `it is not ready: ${answer.notReady}`;
  if (claim?.deleting === true) return 'its volume claim is being deleted';
  if (answer.leaderId === null) return 'it knows no leader';
  if (pod?.state !== 'ready') return 'its pod is not ready';
  const leader = answer.members.find(({ id }) => id === answer.leaderId)?.name ?? answer.leaderId;
  return answer.role === 'leader' ? 'it reports that it leads' : `it follows ${leader}`;
}

/** Describes each of these members by {@link unavailableReason}. */
export function unavailableReasons(slots: Iterable<Slot>): string {
  return [...slots].map((slot) => `${slot.name}: ${unavailableReason(slot)}`).join('; ');
}
