/**
 * Adds voters. All StatefulSets are created at once, as a waiting member costs nothing. Members are
 * added one by one, as learners, with the lowest free numbers.
 */
import { MEMBER_NUMBER_MAX, memberName } from '../../resources/names.ts';
import type { Subreconciler, Decision, StateWithLeader } from '../subreconciler.ts';
import { doStep, wait } from '../subreconciler.ts';
import type { Instance } from '../instance.ts';
import { unavailableReason } from '../instance.ts';
import { pendingInstances, votersWanted } from './pending-members.ts';

export const scaleUp: Subreconciler = (state) => {
  const { observed, instances, view, rules } = state;
  const { name } = observed.resource;
  const wanted = votersWanted(state);
  const missing = wanted - view.voters.length;
  if (missing <= 0) return null;
  const goal = `scaling from ${view.voters.length} voters to ${wanted}`;
  const reserve = pendingInstances(state);
  const learners = view.learners.filter((one) => !view.voters.some((voter) => voter.name === one.name)).length;
  if (reserve.length + learners < missing) {
    const free = freeName(
      name,
      new Set([...instances.keys(), ...observed.resource.copies, ...view.voters.map((one) => one.name)]),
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
  return add(state, reserve, goal);
};

function add({ view }: StateWithLeader, reserve: readonly Instance[], goal: string): Decision | null {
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

/** Returns the free member name with the lowest number, or null if all names are taken. */
export function freeName(cluster: string, taken: ReadonlySet<string>): string | null {
  for (let number = 1; number <= MEMBER_NUMBER_MAX; number++) {
    const name = memberName(cluster, number);
    if (!taken.has(name)) return name;
  }
  return null;
}
