/**
 * Preconditions of all other steps: every configured member has a StatefulSet, and no configuration
 * change is in progress.
 */
import { memberNumber } from '../../resources/names.ts';
import type { Concern } from '../concern.ts';
import { doStep, hold, wait } from '../concern.ts';

/** Creates missing StatefulSets. One that is being deleted is created again once it is gone. */
export const createMissing: Concern = ({ observed, slots, view }) => {
  const members = [...view.voters, ...view.learners];
  for (const { name } of members) {
    if (memberNumber(observed.resource.name, name) === null) continue;
    if ((slots.get(name)?.statefulSet ?? null) !== null) continue;
    const step = { kind: 'apply-stateful-set', member: name } as const;
    return doStep('Starting', step, 'CreatingMember', `recreating the StatefulSet of ${name}`);
  }
  const going = members.find(({ name }) => slots.get(name)?.statefulSet?.deleting === true);
  return going === undefined
    ? null
    : wait('Starting', `waiting until the StatefulSet of ${going.name} is deleted, to recreate it`);
};

/** Waits until the leader has completed the configuration change. */
export const awaitConfChange: Concern = ({ view }) =>
  view.changing ? hold('ChangingMembers', 'a configuration change is in progress') : null;
