/**
 * Finishes the current learner. When it has caught up, it is promoted, or replaces the voter of the
 * same name whose volume is lost. A learner that is no longer needed, or has lost its volume, is
 * removed. There is never more than one.
 */
import type { ViewedMember } from '../cluster-view.ts';
import type { Subreconciler, Decision, StateWithLeader } from '../subreconciler.ts';
import { doStep, block, wait } from '../subreconciler.ts';
import { isSeeding, stuckReason, unavailableReason } from '../instance.ts';
import { pendingInstances, votersWanted } from './pending-members.ts';

export const finishLearner: Subreconciler = (state) => {
  const { view } = state;
  const learner = view.learners[0];
  if (learner === undefined) return null;
  const wanted = votersWanted(state);
  const old = view.voters.find(({ name }) => name === learner.name);
  const progress = old === undefined ? 'ScalingUp' : 'ReplacingMember';
  if (view.voters.length > wanted || (old === undefined && view.voters.length >= wanted)) {
    return removeLearner(state, learner, 'it is no longer needed');
  }
  if (learner.instance !== undefined && isAnother(learner)) {
    return removeLearner(state, learner, 'its volume is gone');
  }
  if (!learner.present) {
    return wait(
      progress,
      `waiting for learner ${learner.name} (${learner.id}) to catch up: ${unavailableReason(learner.instance)}`,
    );
  }
  if (!learner.reportedHealthy && learner.quarantine === null) {
    const seeding = isSeeding(learner.instance) ? `; ${unavailableReason(learner.instance)}` : '';
    const blocker = learner.stuck === null ? seeding : `; ${stuckReason(learner.stuck, learner.instance)}`;
    return block(progress, `learner ${learner.name} (${learner.id}) is catching up${blocker}`);
  }
  if (!learner.healthy)
    return wait(
      progress,
      `waiting for learner ${learner.name} (${learner.id}) to become healthy: ${unavailableReason(learner.instance)}`,
    );
  return old === undefined ? promote(state, learner) : replace(state, old, learner);
};

/** The instance holds another identity than the learner's. */
function isAnother({ instance, id }: ViewedMember): boolean {
  const answer = instance?.answer;
  return answer !== undefined && answer.kind !== 'unreachable' && answer.memberId !== id;
}

function removeLearner({ view }: StateWithLeader, learner: ViewedMember, why: string): Decision {
  const { name: member, id: memberId } = learner;
  const step = { kind: 'remove', leader: view.leader.name, member, memberId } as const;
  return doStep('ChangingMembers', step, 'RemovingMember', `removing learner ${member} (${memberId}): ${why}`);
}

function promote(state: StateWithLeader, learner: ViewedMember): Decision {
  const { view, rules } = state;
  const voters = view.voters.length + 1;
  if (!rules.mayPromote(view, learner)) {
    return block('ScalingUp', `${learner.name} has caught up; too few voters are healthy to promote it`);
  }
  // An even number of voters tolerates no more failures than the odd number below it, so it is only
  // a transitional state.
  if (voters % 2 === 0 && voters < votersWanted(state)) {
    const next = pendingInstances(state);
    if (!next.some(({ answer }) => answer.kind === 'waiting')) {
      const missing = next[0] === undefined ? 'another member' : `${next[0].name} (${unavailableReason(next[0])})`;
      return wait('ScalingUp', `${learner.name} has caught up; it is promoted once ${missing} can be added as well`);
    }
  }
  const { name: member, id: memberId } = learner;
  const step = { kind: 'promote', leader: view.leader.name, member, memberId } as const;
  return doStep('ScalingUp', step, 'PromotingMember', `promoting ${member} (${memberId}) to voter number ${voters}`);
}

function replace({ view, rules }: StateWithLeader, old: ViewedMember, learner: ViewedMember): Decision {
  const { name: member, id: memberId } = learner;
  if (!rules.mayReplace(view, old, learner)) {
    return block('ReplacingMember', `${member} has caught up; too few voters are healthy to replace ${old.id} with it`);
  }
  const step = { kind: 'replace', leader: view.leader.name, member, oldMemberId: old.id, memberId } as const;
  const message = `replacing ${old.id}, whose volume is lost, with ${member} (${memberId})`;
  return doStep('ReplacingMember', step, 'ReplacingMember', message);
}
