/**
 * Preconditions of all other steps: every configured member has a StatefulSet, and no configuration
 * change is in progress.
 */
import { memberNumber } from '../../resources/names.ts';
import type { Subreconciler } from '../subreconciler.ts';
import { doStep, block, wait } from '../subreconciler.ts';

/** Creates missing StatefulSets. One that is being deleted is created again once it is gone. */
export const createMissing: Subreconciler = ({ observed, instances, view }) => {
  const members = [...view.voters, ...view.learners];
  for (const { name } of members) {
    if (memberNumber(observed.resource.name, name) === null) continue;
    if ((instances.get(name)?.statefulSet ?? null) !== null) continue;
    const step = { kind: 'apply-stateful-set', member: name } as const;
    return doStep('Starting', step, 'CreatingMember', `recreating the StatefulSet of ${name}`);
  }
  const going = members.find(({ name }) => instances.get(name)?.statefulSet?.deleting === true);
  return going === undefined
    ? null
    : wait('Starting', `waiting until the StatefulSet of ${going.name} is deleted, to recreate it`);
};

/** Waits until the leader has completed the configuration change. */
export const awaitConfChange: Subreconciler = ({ view }) =>
  view.changing ? block('ChangingMembers', 'a configuration change is in progress') : null;
