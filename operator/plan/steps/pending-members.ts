/**
 * The number of voters that is wanted now, and the slots prepared for members that are still to be
 * added.
 */
import type { LedSituation } from '../concern.ts';
import type { Slot } from '../slot.ts';
import { isForeign, losesVolumeWithPod } from '../slot.ts';

/**
 * `spec.replicas`, plus one while the volume of the only voter is being deleted: another member
 * must have the data before the pod, and with it the volume, goes. Scaling down then removes the
 * old one.
 */
export function votersWanted({ observed, view }: LedSituation): number {
  const { replicas } = observed.resource;
  const only = view.voters.length === 1 ? view.voters[0]?.slot : undefined;
  return only !== undefined && losesVolumeWithPod(only) ? Math.max(replicas, 2) : replicas;
}

/**
 * Slots for members that are still to be added, by number: as many as are needed, not in the
 * configuration, not being deleted, without data of another cluster.
 */
export function pendingSlots(situation: LedSituation): Slot[] {
  const { slots, view } = situation;
  const configured = new Set([...view.voters, ...view.learners].map(({ name }) => name));
  const coming = view.learners.filter(({ name }) => !view.voters.some((voter) => voter.name === name)).length;
  const needed = Math.max(0, votersWanted(situation) - view.voters.length - coming);
  return [...slots.values()]
    .filter(({ name, statefulSet }) => !configured.has(name) && statefulSet !== null && !statefulSet.deleting)
    .filter((slot) => !isForeign(view.clusterId, slot))
    .slice(0, needed);
}
