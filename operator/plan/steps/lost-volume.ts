/**
 * Replaces lost volumes. A volume counts as lost if its slot has a new identity, if its claim is
 * Lost, or if somebody deletes the claim. The volume of a quarantined member counts as lost, too,
 * if `storage.whenQuarantined` is Replace and the other members have all that it holds. An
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
import type { Concern, Intent, LedSituation } from '../concern.ts';
import { doStep, wait } from '../concern.ts';
import { transferAway } from './leadership-transfer.ts';
import type { Slot } from '../slot.ts';
import type { Quarantine } from '../observed.ts';
import { pendingSlots } from './pending-members.ts';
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
export function mayBeUnique({ answer }: Slot): boolean {
  return answer.kind === 'member' && answer.quarantine !== null && !isReplaceable(answer.quarantine);
}

/**
 * Deletes claims that are lost, being deleted, or hold a former or quarantined member, in slots
 * that need a member.
 */
export const releaseLostVolumes: Concern = (situation) => {
  const { slots, view } = situation;
  const members = [...view.voters, ...view.learners];
  const wanted = new Set([...members, ...pendingSlots(situation)].map(({ name }) => name));
  let waiting: Intent | null = null;
  for (const slot of slots.values()) {
    if (!wanted.has(slot.name)) continue;
    // A learner has the name of the voter that it replaces.
    const named = members.filter(({ name }) => name === slot.name);
    const member = named.find(({ present }) => present) ?? named[0];
    const intent = releaseVolume(situation, slot, member);
    if (intent?.step) return intent;
    waiting ??= intent;
  }
  return waiting;
};

function releaseVolume(situation: LedSituation, slot: Slot, member: ViewedMember | undefined): Intent | null {
  const { observed, rules, view } = situation;
  const { claim, name } = slot;
  if (claim === null) return null;
  const useless = rules.isFormerMember(view, slot);
  const quarantine = member?.quarantine ?? null;
  if (!claim.deleting && claim.phase !== 'Lost' && mayBeUnique(slot)) return null;
  if (!claim.deleting && claim.phase !== 'Lost' && !useless) {
    if (quarantine === null || observed.resource.whenQuarantined === 'Keep') return null;
    const other = member?.role === 'learner' ? null : beingReplaced(view, slot);
    if (other !== null) return wait('ReplacingMember', `${name} is quarantined; ${other} is being replaced first`);
  }
  return giveUpVolume(situation, slot, claim, member);
}

/** Takes the next step to delete a volume that must go, as far as the other members allow it. */
function giveUpVolume(
  { rules, view }: LedSituation,
  slot: Slot,
  claim: NonNullable<Slot['claim']>,
  member: ViewedMember | undefined,
): Intent | null {
  const { pod, name } = slot;
  const quarantine = member?.quarantine ?? null;
  if (claim.deleting && (pod === null || pod.deleting))
    return wait('ReplacingMember', `waiting until the volume of ${name} is deleted`);
  if (member !== undefined && !rules.mayStop(view, member)) {
    const what = quarantine === null ? `the volume of ${name} is lost` : `${name} is quarantined`;
    return wait('ReplacingMember', `${what}; too few other voters are healthy to replace it`);
  }
  if (member?.id === view.leader.id) return transferAway(view, 'ReplacingMember', 'its volume is being deleted');
  if (claim.deleting && pod !== null) {
    const step = releaseClaim(slot, pod);
    return doStep('ReplacingMember', step, 'RestartingMember', `restarting ${name}, whose volume is being deleted`);
  }
  if (!rules.mayDeleteVolume(view, slot)) return null;
  const step = { kind: 'delete-claim', member: name, claimUid: claim.uid } as const;
  const lost = quarantine === null ? 'is lost' : `holds a quarantined member (${quarantine.text})`;
  const why = rules.isFormerMember(view, slot) ? 'belongs to a removed member' : lost;
  return doStep('ReplacingMember', step, 'DeletingVolume', `deleting the volume claim of ${name}: the volume ${why}`);
}

/** Another member that has lost its volume or is still a learner; null: there is none. */
function beingReplaced({ voters, learners }: ClusterView, { name }: Slot): string | null {
  const others = [...learners, ...voters.filter((voter) => !voter.volumeStays)];
  return others.find((one) => one.name !== name)?.name ?? null;
}

/** Adds the new member in the slot of a voter that has lost its volume, as a learner. */
export const replaceLost: Concern = ({ view, rules }) => {
  for (const voter of view.voters) {
    const { slot, name, id } = voter;
    if (slot?.answer.kind !== 'waiting' || slot.answer.memberId === id) continue;
    if (slot.claim === null || slot.claim.deleting || slot.pod === null || slot.pod.deleting) continue;
    const { memberId } = slot.answer;
    const what = `${name} lost the volume of ${id} and has an empty one (${memberId})`;
    if (!rules.mayAddLearner(view)) return wait('ReplacingMember', `${what}; waiting for the current learner`);
    const step = { kind: 'add-learner', leader: view.leader.name, member: name, memberId } as const;
    return doStep('ReplacingMember', step, 'AddingMember', `${what}; adding it as a learner`);
  }
  return null;
};
