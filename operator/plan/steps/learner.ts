/**
 * Finishes the current learner. When it has caught up, it is promoted, or replaces the voter of the
 * same name whose volume is lost. A learner that is no longer needed, or has lost its volume, is
 * removed. There is never more than one.
 */
import type { ViewedMember } from '../cluster-view.ts';
import type { Concern, Intent, LedSituation } from '../concern.ts';
import { doStep, hold, wait } from '../concern.ts';
import { stuckReason, unavailableReason } from '../slot.ts';
import { pendingSlots, votersWanted } from './pending-members.ts';

export const finishLearner: Concern = (situation) => {
  const { view } = situation;
  const learner = view.learners[0];
  if (learner === undefined) return null;
  const wanted = votersWanted(situation);
  const old = view.voters.find(({ name }) => name === learner.name);
  const work = old === undefined ? 'ScalingUp' : 'ReplacingMember';
  if (view.voters.length > wanted || (old === undefined && view.voters.length >= wanted)) {
    return removeLearner(situation, learner, 'it is no longer needed');
  }
  if (learner.slot !== undefined && isAnother(learner)) {
    return removeLearner(situation, learner, 'its volume is gone');
  }
  if (!learner.present) {
    return wait(
      work,
      `waiting for learner ${learner.name} (${learner.id}) to catch up: ${unavailableReason(learner.slot)}`,
    );
  }
  if (!learner.reportedHealthy && learner.quarantine === null) {
    const obstacle = learner.stuck === null ? '' : `; ${stuckReason(learner.stuck)}`;
    return hold(work, `learner ${learner.name} (${learner.id}) is catching up${obstacle}`);
  }
  if (!learner.healthy)
    return wait(
      work,
      `waiting for learner ${learner.name} (${learner.id}) to become healthy: ${unavailableReason(learner.slot)}`,
    );
  return old === undefined ? promote(situation, learner) : replace(situation, old, learner);
};

/** The slot holds another identity than the learner's. */
function isAnother({ slot, id }: ViewedMember): boolean {
  const answer = slot?.answer;
  return answer !== undefined && answer.kind !== 'unreachable' && answer.memberId !== id;
}

function removeLearner({ view }: LedSituation, learner: ViewedMember, why: string): Intent {
  const { name: member, id: memberId } = learner;
  const step = { kind: 'remove', leader: view.leader.name, member, memberId } as const;
  return doStep('ChangingMembers', step, 'RemovingMember', `removing learner ${member} (${memberId}): ${why}`);
}

function promote(situation: LedSituation, learner: ViewedMember): Intent {
  const { view, rules } = situation;
  const voters = view.voters.length + 1;
  if (!rules.mayPromote(view, learner)) {
    return hold('ScalingUp', `${learner.name} has caught up; too few voters are healthy to promote it`);
  }
  // An even number of voters tolerates no more failures than the odd number below it, so it is only
  // a transitional state.
  if (voters % 2 === 0 && voters < votersWanted(situation)) {
    const next = pendingSlots(situation);
    if (!next.some(({ answer }) => answer.kind === 'waiting')) {
      const missing = next[0] === undefined ? 'another member' : `${next[0].name} (${unavailableReason(next[0])})`;
      return wait('ScalingUp', `${learner.name} has caught up; it is promoted once ${missing} can be added as well`);
    }
  }
  const { name: member, id: memberId } = learner;
  const step = { kind: 'promote', leader: view.leader.name, member, memberId } as const;
  return doStep('ScalingUp', step, 'PromotingMember', `promoting ${member} (${memberId}) to voter ${voters}`);
}

function replace({ view, rules }: LedSituation, old: ViewedMember, learner: ViewedMember): Intent {
  const { name: member, id: memberId } = learner;
  if (!rules.mayReplace(view, old, learner)) {
    return hold('ReplacingMember', `${member} has caught up; too few voters are healthy to replace ${old.id} with it`);
  }
  const step = { kind: 'replace', leader: view.leader.name, member, oldMemberId: old.id, memberId } as const;
  const message = `replacing ${old.id}, whose volume is lost, with ${member} (${memberId})`;
  return doStep('ReplacingMember', step, 'ReplacingMember', message);
}
