/**
 * Decides which pods a drain may evict beyond the disruption budget, and which pods should lead.
 * Both are labels of the running pod, so a change restarts nothing, and a new pod has neither.
 */
import { POD_FLAGS } from '../../resources/names.ts';
import type { Upkeep } from '../action.ts';
import type { ClusterView } from '../cluster-view.ts';
import type { Situation } from '../concern.ts';
import type { Slot } from '../slot.ts';
import { hasFlag, isServerReady, losesVolumeWithPod, needsRestart } from '../slot.ts';

/** Returns the changes of this slot's labels. `view` is null if no leader is confirmed. */
export function flagUpkeep(situation: Situation, view: ClusterView | null, slot: Slot): Upkeep[] {
  const { name: member, pod } = slot;
  if (pod === null || pod.deleting) return [];
  const wanted = {
    evictable: isBudgetUnmet(situation) && isDispensable(situation, view, slot),
    preferredLeader: shouldLead(situation, slot),
  };
  const changed = POD_FLAGS.filter((flag) => wanted[flag] !== hasFlag(slot, flag));
  return changed.map((flag) => ({ kind: 'flag-pod', member, podUid: pod.uid, flag, isSet: wanted[flag] }));
}

/** While the budget is met, Kubernetes itself lets a sick pod go. */
function isBudgetUnmet({ observed: { resource, pods, statefulSets } }: Situation): boolean {
  const ready = pods.filter(({ state, deleting }) => state === 'ready' && !deleting);
  return ready.length < Math.max(resource.replicas, statefulSets.length) - 1;
}

/** A running voter may be needed for the next majority, unless the other voters are one. */
function isDispensable({ rules }: Situation, view: ClusterView | null, slot: Slot): boolean {
  const { pod, answer } = slot;
  if (pod === null || isServerReady(slot) || losesVolumeWithPod(slot)) return false;
  if (pod.state === 'failing') return true;
  if (pod.overdue !== true) return false;
  if (view === null) return answer.kind === 'waiting';
  const voter = view.voters.find((one) => one.slot === slot);
  return voter === undefined || rules.mayStop(view, voter);
}

/** A pod that the operator will stop must not take the leadership back after a transfer. */
function shouldLead({ observed: { zones, templateHash } }: Situation, slot: Slot): boolean {
  if (zones === undefined || needsRestart(slot, templateHash) || losesVolumeWithPod(slot)) return false;
  const zone = zones.ofMembers.get(slot.name);
  return zone === undefined ? hasFlag(slot, 'preferredLeader') : zone === zones.preferred;
}
