/**
 * Promotes a standby. One write of the status decides it. Then the standby stops, and the first
 * member forks its volume, as for `spec.bootstrap.fromVolumes`.
 *
 * Invariants: only a volume that this object has seen catch up is promoted, so installing a
 * promoted spec again never forks old data. That volume stays until all new members are healthy.
 */
import type { StandbyStatus } from '../../api/standby.ts';
import { claimName, memberName, standbyName } from '../../resources/names.ts';
import type { Problem } from '../action.ts';
import type { Concern, Intent, Situation } from '../concern.ts';
import { doStep, hold } from '../concern.ts';
import type { Observed } from '../observed.ts';
import type { Slot } from '../slot.ts';
import { standbySlot } from '../slot.ts';
import type { BootstrapDecision } from '../steps/bootstrap.ts';
import { stopMember } from '../steps/hibernation.ts';

/** Returns null if the standby can be promoted. */
export function promotionRefusal({ name, claim, answer }: Slot, record: StandbyStatus | undefined): Problem | null {
  const refuse = (cause: string): Problem => {
    const message = `the standby is not promoted, because ${cause}. Remove standby.promote to go on following. To start with whatever the volume holds, set storage.whenDeleted to Retain, and create the GraveyarCluster again with ${claimName(name)} in bootstrap.fromVolumes`;
    return { reason: 'PromotionRefused', message, lasts: true };
  };
  if (record === undefined) return refuse('this object has had standby.promote from the beginning');
  if (record.completeUntil === undefined) return refuse('the operator has never seen its volume catch up');
  if (claim?.phase !== 'Bound' || claim.deleting) return refuse('its volume is lost or being deleted');
  const quarantine = answer.kind === 'member' ? answer.quarantine : null;
  return quarantine === null ? null : refuse(`it is quarantined (${quarantine.text})`);
}

/** Returns the decision that cannot be taken back. */
export function beginPromotion({ now, resource: { name } }: Observed, record: StandbyStatus = {}): BootstrapDecision {
  const message = `promoting the standby, which has all events until ${record.completeUntil ?? ''}`;
  const forkVolume = claimName(standbyName(name));
  return {
    intent: { ...hold('Promoting', message), event: { type: 'Normal', reason: 'PromotingStandby', message } },
    decided: { forkMember: memberName(name, 1), forkVolume, standby: { ...record, promotedAt: now } },
  };
}

/** Stops the standby, whose volume the fork must lock. Returns null once it has stopped. */
export function stopStandby({ observed }: Situation): Intent | null {
  return stopMember(observed, standbySlot(observed), 'Promoting');
}

/** Deletes the volume that was forked, because erasures no longer reach it. */
export const discardStandby: Concern = (situation) => {
  const { observed, view } = situation;
  const { status, replicas } = observed.resource;
  const { name: member, claim } = standbySlot(observed);
  const stopping = stopStandby(situation);
  if (stopping !== null) return stopping;
  if (status.standby?.promotedAt === undefined || claim?.deleting !== false) return null;
  if (claim.uid !== status.standby.claimUid || view.voters.filter(({ healthy }) => healthy).length < replicas)
    return null;
  const step = { kind: 'delete-claim', member, claimUid: claim.uid } as const;
  return doStep('CleaningUp', step, 'DeletingVolume', `deleting the volume of ${member}, which has been promoted`);
};
