/**
 * Transfers leadership away from a member before it is stopped or removed.
 */
import type { ClusterView, ViewedMember } from '../cluster-view.ts';
import type { Decision, ProgressReason } from '../subreconciler.ts';
import { doStep, block } from '../subreconciler.ts';
import { hasFlag } from '../instance.ts';

/**
 * Transfers leadership to a healthy voter: the first healthy one in `preferred`, otherwise one in
 * the preferred zone, otherwise any. Waits if there is none.
 */
export function transferAway(
  view: ClusterView,
  progress: ProgressReason,
  why: string,
  preferred: readonly ViewedMember[] = [],
): Decision {
  const { leader } = view;
  const inZone = view.voters.filter(({ instance }) => hasFlag(instance, 'preferredLeader'));
  const successor = [...preferred, ...inZone, ...view.voters].find(({ healthy, id }) => healthy && id !== leader.id);
  if (successor === undefined) return block(progress, `${why}: no healthy voter can take over from ${leader.name}`);
  const { name: member, id: memberId } = successor;
  const step = { kind: 'transfer-leadership', leader: leader.name, member, memberId } as const;
  return doStep(
    progress,
    step,
    'TransferringLeadership',
    `transferring leadership from ${leader.name} to ${member}: ${why}`,
  );
}
