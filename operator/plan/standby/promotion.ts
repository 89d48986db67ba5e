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
import type { Subreconciler, Decision, ReconcileState } from '../subreconciler.ts';
import { doStep, block } from '../subreconciler.ts';
import type { Observed } from '../observed.ts';
import type { Instance } from '../instance.ts';
import { standbyInstance } from '../instance.ts';
import type { BootstrapResult } from '../steps/bootstrap.ts';
import { stopMember } from '../steps/hibernation.ts';

/** Returns null if the standby can be promoted. */
export function promotionRefusal({ name, claim, answer }: Instance, record: StandbyStatus | undefined): Problem | null {
  const refuse = (cause: string): Problem => {
    const message = `the standby is not promoted, because ${cause}. Remove standby.promote to keep following the primary. To start with whatever the volume holds, set storage.whenDeleted to Retain, and create the GraveyarCluster again with ${claimName(name)} in bootstrap.fromVolumes`;
    return { reason: 'PromotionRefused', message, persistent: true };
  };
  if (record === undefined) return refuse('this GraveyarCluster was created with standby.promote already set');
  if (record.completeUntil === undefined) return refuse('the operator has never seen its volume catch up');
  if (claim?.phase !== 'Bound' || claim.deleting) return refuse('its volume is lost or being deleted');
  const quarantine = answer.kind === 'member' ? answer.quarantine : null;
  return quarantine === null ? null : refuse(`it is quarantined (${quarantine.text})`);
}

/** Begins the promotion. Once the status patch is written, the promotion cannot be undone. */
export function beginPromotion({ now, resource: { name } }: Observed, record: StandbyStatus = {}): BootstrapResult {
  const message = `promoting the standby, which has all events until ${record.completeUntil ?? ''}`;
  const forkVolume = claimName(standbyName(name));
  return {
    decision: { ...block('Promoting', message), event: { type: 'Normal', reason: 'PromotingStandby', message } },
    statusPatch: { forkMember: memberName(name, 1), forkVolume, standby: { ...record, promotedAt: now } },
  };
}

/** Stops the standby, whose volume the fork must lock. Returns null once it has stopped. */
export function stopStandby({ observed }: ReconcileState): Decision | null {
  return stopMember(observed, standbyInstance(observed), 'Promoting');
}

/** Deletes the volume that was forked, because erasures no longer reach it. */
export const discardStandby: Subreconciler = (state) => {
  const { observed, view } = state;
  const { status, replicas } = observed.resource;
  const { name: member, claim } = standbyInstance(observed);
  const stopping = stopStandby(state);
  if (stopping !== null) return stopping;
  if (status.standby?.promotedAt === undefined || claim?.deleting !== false) return null;
  if (claim.uid !== status.standby.claimUid || view.voters.filter(({ healthy }) => healthy).length < replicas)
    return null;
  const step = { kind: 'delete-claim', member, claimUid: claim.uid } as const;
  return doStep('CleaningUp', step, 'DeletingVolume', `deleting the volume of ${member}, which has been promoted`);
};
