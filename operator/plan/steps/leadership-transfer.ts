/**
 * Transfers leadership away from a member before it is stopped or removed.
 */
import type { ClusterView, ViewedMember } from '../cluster-view.ts';
import type { Intent, Work } from '../concern.ts';
import { doStep, hold } from '../concern.ts';
import { hasFlag } from '../slot.ts';

/**
 * Transfers leadership to a healthy voter: the first healthy one in `preferred`, otherwise one in
 * the preferred zone, otherwise any. Waits if there is none.
 */
export function transferAway(
  view: ClusterView,
  work: Work,
  why: string,
  preferred: readonly ViewedMember[] = [],
): Intent {
  const { leader } = view;
  const inZone = view.voters.filter(({ slot }) => hasFlag(slot, 'preferredLeader'));
  const successor = [...preferred, ...inZone, ...view.voters].find(({ healthy, id }) => healthy && id !== leader.id);
  if (successor === undefined) return hold(work, `${why}: no healthy voter can take over from ${leader.name}`);
  const { name: member, id: memberId } = successor;
  const step = { kind: 'transfer-leadership', leader: leader.name, member, memberId } as const;
  return doStep(
    work,
    step,
    'TransferringLeadership',
    `transferring leadership from ${leader.name} to ${member}: ${why}`,
  );
}
