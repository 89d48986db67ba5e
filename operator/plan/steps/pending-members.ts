/**
 * The number of voters that is wanted now, and the instances prepared for members that are still to
 * be added.
 */
import type { StateWithLeader } from '../subreconciler.ts';
import type { Instance } from '../instance.ts';
import { isForeign, losesVolumeWithPod } from '../instance.ts';

/**
 * `spec.replicas`, plus one while the volume of the only voter is being deleted: another member
 * must have the data before the pod, and with it the volume, goes. Scaling down then removes the
 * old one.
 */
export function votersWanted({ observed, view }: StateWithLeader): number {
  const { replicas } = observed.resource;
  const only = view.voters.length === 1 ? view.voters[0]?.instance : undefined;
  return only !== undefined && losesVolumeWithPod(only) ? Math.max(replicas, 2) : replicas;
}

/**
 * Instances for members that are still to be added, by number: as many as are needed, not in the
 * configuration, not being deleted, without data of another cluster.
 */
export function pendingInstances(state: StateWithLeader): Instance[] {
  const { instances, view } = state;
  const configured = new Set([...view.voters, ...view.learners].map(({ name }) => name));
  const coming = view.learners.filter(({ name }) => !view.voters.some((voter) => voter.name === name)).length;
  const needed = Math.max(0, votersWanted(state) - view.voters.length - coming);
  return [...instances.values()]
    .filter(({ name, statefulSet }) => !configured.has(name) && statefulSet !== null && !statefulSet.deleting)
    .filter((instance) => !isForeign(view.clusterId, instance))
    .slice(0, needed);
}
