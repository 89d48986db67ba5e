/**
 * Replaces lost volumes. A volume counts as lost if its instance has a new identity, if its claim
 * is Lost, or if somebody deletes the claim. The volume of a quarantined member counts as lost,
 * too, if `storage.whenQuarantined` is Replace and the other members have all that it holds. An
 * unreachable member never counts as lost: it may come back.
 *
 * The claim and its pod are deleted once the other members have a majority without it, and both are
 * created again. Volumes of former members are emptied the same way. The new member then joins as a
 * learner, and `learner.ts` gives it the vote of the old one.
 *
 * A quarantined member gets a new volume, because the old one may be on a failing disk. Members run
 * without `--heal`, so that only the operator repairs them.
 */
import type { ClusterView, ViewedMember } from '../cluster-view.ts';
import type { Subreconciler, Decision, StateWithLeader } from '../subreconciler.ts';
import { doStep, wait } from '../subreconciler.ts';
import { awaitsRoom } from '../volumes/volume-size.ts';
import { transferAway } from './leadership-transfer.ts';
import type { Instance } from '../instance.ts';
import type { Quarantine } from '../observed.ts';
import { pendingInstances } from './pending-members.ts';
import { releaseClaim } from './storage-class.ts';

/**
 * Kinds of quarantine in which the other members have every acknowledged event. With any other
 * kind, such as a diverged log, the member may have events that the others lack: a person decides.
 */
const REPLACEABLE: ReadonlySet<string> = new Set(['set-back', 'diverged-state', 'damaged', 'unreadable']);

/** Whether this kind of quarantine allows the operator to replace the member. */
export function isReplaceable({ kind }: Quarantine): boolean {
  return REPLACEABLE.has(kind);
}

/**
 * Whether the volume may have events that all others lack. Only a person may delete it, even after
 * the member was removed.
 */
export function mayHaveUniqueEvents({ answer }: Instance): boolean {
  return answer.kind === 'member' && answer.quarantine !== null && !isReplaceable(answer.quarantine);
}

/**
 * Deletes claims that are lost, being deleted, or hold a former or quarantined member, in instances
 * that need a member.
 */
export const releaseLostVolumes: Subreconciler = (state) => {
  const { instances, view } = state;
  const members = [...view.voters, ...view.learners];
  const wanted = new Set([...members, ...pendingInstances(state)].map(({ name }) => name));
  let waiting: Decision | null = null;
  for (const instance of instances.values()) {
    if (!wanted.has(instance.name)) continue;
    // A learner has the name of the voter that it replaces.
    const named = members.filter(({ name }) => name === instance.name);
    const member = named.find(({ present }) => present) ?? named[0];
    const decision = releaseVolume(state, instance, member);
    if (decision?.step) return decision;
    waiting ??= decision;
  }
  return waiting;
};

function releaseVolume(state: StateWithLeader, instance: Instance, member: ViewedMember | undefined): Decision | null {
  const { observed, rules, view } = state;
  const { claim, name } = instance;
  if (claim === null) return null;
  const useless = rules.isFormerMember(view, instance);
  const quarantine = member?.quarantine ?? null;
  if (!claim.deleting && claim.phase !== 'Lost' && mayHaveUniqueEvents(instance)) return null;
  if (!claim.deleting && claim.phase !== 'Lost' && !useless) {
    if (quarantine === null || observed.resource.whenQuarantined === 'Keep') return null;
    const other = member?.role === 'learner' ? null : beingReplaced(view, instance);
    if (other !== null) return wait('ReplacingMember', `${name} is quarantined; ${other} is being replaced first`);
  }
  return giveUpVolume(state, instance, claim, member);
}

/** Takes the next step to delete a volume that must go, as far as the other members allow it. */
function giveUpVolume(
  { observed, rules, view }: StateWithLeader,
  instance: Instance,
  claim: NonNullable<Instance['claim']>,
  member: ViewedMember | undefined,
): Decision | null {
  const { pod, name } = instance;
  const quarantine = member?.quarantine ?? null;
  if (claim.deleting && (pod === null || pod.deleting))
    return wait('ReplacingMember', `waiting until the volume of ${name} is deleted`);
  if (member !== undefined && !rules.mayStop(view, member)) {
    const what = quarantine === null ? `the volume of ${name} is lost` : `${name} is quarantined`;
    return wait('ReplacingMember', `${what}; too few other voters are healthy to replace it`);
  }
  if (member?.id === view.leader.id) return transferAway(view, 'ReplacingMember', 'its volume is being deleted');
  if (claim.deleting && pod !== null) {
    const step = releaseClaim(observed, instance, pod);
    return doStep('ReplacingMember', step, 'RestartingMember', `restarting ${name}, whose volume is being deleted`);
  }
  if (!rules.mayDeleteVolume(view, instance)) return null;
  const step = { kind: 'delete-claim', member: name, claimUid: claim.uid } as const;
  const lost = quarantine === null ? 'is lost' : `holds a quarantined member (${quarantine.text})`;
  const why = rules.isFormerMember(view, instance) ? 'belongs to a removed member' : lost;
  return doStep('ReplacingMember', step, 'DeletingVolume', `deleting the volume claim of ${name}: the volume ${why}`);
}

/** Names another member that has lost its volume or is still a learner, or returns null. */
function beingReplaced({ voters, learners }: ClusterView, { name }: Instance): string | null {
  const others = [...learners, ...voters.filter((voter) => !voter.volumeStays)];
  return others.find((one) => one.name !== name)?.name ?? null;
}

/** Adds the new member in the instance of a voter that has lost its volume, as a learner. */
export const replaceLost: Subreconciler = (state) => {
  const { view, rules } = state;
  for (const voter of view.voters) {
    const { instance, name, id } = voter;
    if (instance?.answer.kind !== 'waiting' || instance.answer.memberId === id) continue;
    if (instance.claim === null || instance.claim.deleting || instance.pod === null || instance.pod.deleting) continue;
    const { memberId } = instance.answer;
    const what = `${name} lost its volume (member id ${id}) and has an empty one (member id ${memberId})`;
    if (!rules.mayAddLearner(view)) return wait('ReplacingMember', `${what}; waiting for the current learner`);
    if (awaitsRoom(state, instance.claim))
      return wait('ReplacingMember', `${what}; waiting for the new volume to grow`);
    const step = { kind: 'add-learner', leader: view.leader.name, member: name, memberId } as const;
    return doStep('ReplacingMember', step, 'AddingMember', `${what}; adding it as a learner`);
  }
  return null;
};
