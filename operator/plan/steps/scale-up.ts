/**
 * Adds voters. All StatefulSets are created at once, as a waiting member costs nothing. Members are
 * added one by one, as learners, in the lowest free slots.
 */
import { MEMBER_NUMBER_MAX, memberName } from '../../resources/names.ts';
import type { Concern, Intent, LedSituation } from '../concern.ts';
import { doStep, wait } from '../concern.ts';
import type { Slot } from '../slot.ts';
import { unavailableReason } from '../slot.ts';
import { pendingSlots, votersWanted } from './pending-members.ts';

export const scaleUp: Concern = (situation) => {
  const { observed, slots, view, rules } = situation;
  const { name } = observed.resource;
  const wanted = votersWanted(situation);
  const missing = wanted - view.voters.length;
  if (missing <= 0) return null;
  const goal = `scaling from ${view.voters.length} voters to ${wanted}`;
  const reserve = pendingSlots(situation);
  const learners = view.learners.filter((one) => !view.voters.some((voter) => voter.name === one.name)).length;
  if (reserve.length + learners < missing) {
    const free = freeName(
      name,
      new Set([...slots.keys(), ...observed.resource.copies, ...view.voters.map((one) => one.name)]),
    );
    if (free === null) return wait('ScalingUp', `${goal}: all member numbers up to ${MEMBER_NUMBER_MAX} are in use`);
    return doStep(
      'ScalingUp',
      { kind: 'apply-stateful-set', member: free },
      'CreatingMember',
      `creating ${free}, ${goal}`,
    );
  }
  if (!rules.mayAddLearner(view)) return null;
  return add(situation, reserve, goal);
};

function add({ view }: LedSituation, reserve: readonly Slot[], goal: string): Intent | null {
  for (const { name: member, answer, claim } of reserve) {
    if (answer.kind !== 'waiting' || claim === null || claim.deleting || claim.phase === 'Lost') continue;
    const { memberId } = answer;
    const step = { kind: 'add-learner', leader: view.leader.name, member, memberId } as const;
    return doStep('ScalingUp', step, 'AddingMember', `adding ${member} (${memberId}) as a learner, ${goal}`);
  }
  const first = reserve[0];
  if (first === undefined) return null;
  return wait('ScalingUp', `${goal}: waiting for ${first.name}: ${unavailableReason(first)}`);
}

/** The lowest free member name; null: there is none. */
export function freeName(cluster: string, taken: ReadonlySet<string>): string | null {
  for (let number = 1; number <= MEMBER_NUMBER_MAX; number++) {
    const name = memberName(cluster, number);
    if (!taken.has(name)) return name;
  }
  return null;
}
