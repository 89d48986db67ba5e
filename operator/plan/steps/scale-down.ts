/**
 * Removes voters one by one: first those with a lost volume, then unhealthy ones, then the highest
 * number. A leader transfers leadership first. `clean-up.ts` deletes the StatefulSet and the volume
 * later.
 */
import { memberNumber } from '../../resources/names.ts';
import type { ViewedMember } from '../cluster-view.ts';
import type { Subreconciler } from '../subreconciler.ts';
import { doStep, block } from '../subreconciler.ts';
import { transferAway } from './leadership-transfer.ts';

export const scaleDown: Subreconciler = ({ observed, view, rules }) => {
  const { replicas, name } = observed.resource;
  if (view.voters.length <= replicas) return null;
  const number = (member: ViewedMember): number => memberNumber(name, member.name) ?? Number.MAX_SAFE_INTEGER;
  const order = [...view.voters].sort(
    (a, b) => keepPriority(a) - keepPriority(b) || number(b) - number(a) || b.id - a.id,
  );
  const victim = order[0];
  if (victim === undefined) return null;
  const goal = `scaling from ${view.voters.length} voters to ${replicas}`;
  if (!rules.mayRemove(view, victim)) {
    return block('ScalingDown', `${goal}: too few voters are healthy to remove ${victim.name}`);
  }
  if (victim.id === view.leader.id) {
    const why = goal;
    return transferAway(view, 'ScalingDown', why, [...order].reverse());
  }
  const { name: member, id: memberId } = victim;
  const step = { kind: 'remove', leader: view.leader.name, member, memberId } as const;
  return doStep('ScalingDown', step, 'RemovingMember', `removing ${member} (${memberId}), ${goal}`);
};

/** Members with the lowest value are removed first. */
function keepPriority({ healthy, volumeStays }: ViewedMember): number {
  if (!volumeStays) return 0;
  return healthy ? 2 : 1;
}
