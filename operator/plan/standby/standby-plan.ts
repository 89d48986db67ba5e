/**
 * The plan of a standby, until its promotion begins. The standby is the member with the number 0,
 * which no other part of the plan sees. It waits until the primary adds it as a learner.
 *
 * Invariants: no step calls a member, or deletes a volume that holds data. No other member starts,
 * because its volume may be that of a former primary. The status gets no cluster id.
 */
import type { StandbyStatus } from '../../api/standby.ts';
import { claimName, podName } from '../../resources/names.ts';
import type { Plan, Problem, Verdict } from '../action.ts';
import type { Intent, Situation } from '../concern.ts';
import { doStep, hold } from '../concern.ts';
import type { Observed } from '../observed.ts';
import { hungPods, secretUnreadable } from '../problem.ts';
import { restingPlan } from '../report/resting-plan.ts';
import { hiddenClaims } from '../rules.ts';
import type { Slot } from '../slot.ts';
import { isFailing, needsRestart, standbySlot, unavailableReason } from '../slot.ts';
import { statusOf } from '../status.ts';
import { updateNext } from '../steps/rolling-update.ts';
import { recreateWithClass, releaseClaim } from '../steps/storage-class.ts';
import { awaitSecrets, awaitUpkeep, upkeepOf } from '../upkeep.ts';
import { recreateOversized } from '../volume-size.ts';
import { beginPromotion, promotionRefusal } from './promotion.ts';

/** A standby is normally a second or two behind. */
export const LAG_SECONDS_MAX = 60;
const STANDBY = { reason: 'Standby', message: 'the cluster is a standby' } as const;

/**
 * An object that is created with `promote` beside the volumes of members is no standby. It is a
 * promoted cluster that was installed again, and adopts these volumes.
 */
export function isFollowing({ observed, slots }: Situation): boolean {
  const { standby, status } = observed.resource;
  if (standby === undefined || status.forkMember !== undefined || status.clusterId !== undefined) return false;
  return standby.promote === undefined || status.standby !== undefined || slots.size === 0;
}

/** Returns the plan while {@link isFollowing}. */
export function planStandby(whole: Situation): Plan {
  const { observed } = whole;
  const { standby, paused, status: before } = observed.resource;
  const slot = standbySlot(observed);
  const situation = { ...whole, slots: new Map([[slot.name, slot]]) };
  const isAsked = standby?.promote !== undefined;
  const record = isAsked && before.standby === undefined ? undefined : recordOf(observed, slot);
  const occupied = otherVolumes(whole);
  const refusal = isAsked ? promotionRefusal(slot, record) : null;
  const begins = isAsked && !paused && occupied === null && refusal === null;
  const promotion = begins ? beginPromotion(observed, record) : null;
  const replicating = replicatingOf(observed, slot);
  const isBroken = replicating.status !== 'True' && !isSettingUp(slot, record);
  const waiting = replicating.status === 'True' || isBroken ? null : hold('Starting', replicating.message);
  return restingPlan(observed, {
    state: STANDBY,
    status: { ...statusOf(situation, null, null, [], null), ...(record && { standby: record }), ...promotion?.decided },
    intent: promotion?.intent ?? occupied ?? keepRunning(situation, slot) ?? waiting,
    upkeep: upkeepOf(situation, null, null),
    problems: [
      refusal,
      hungPods(observed.pods),
      secretUnreadable(situation),
      isBroken ? { ...replicating, lasts: isFailing(slot) } : null,
    ],
    verdicts: [['Replicating', replicating]],
  });
}

/** It is no problem that a new standby starts, waits for its primary, or gets its first copy. */
function isSettingUp(slot: Slot, record: StandbyStatus | undefined): boolean {
  if (record?.completeUntil !== undefined) return false;
  const { pod, answer } = slot;
  if (answer.kind === 'member') return answer.leaderId !== null && answer.quarantine === null;
  return answer.kind === 'waiting' || !(isFailing(slot) || typeof pod?.error === 'string' || pod?.overdue === true);
}

function otherVolumes({ observed, slots }: Situation): Intent | null {
  const claims = [...[...slots.keys()].map(claimName), ...hiddenClaims(observed)];
  if (claims.length === 0) return null;
  const message = `a standby does not start beside volumes that may hold a cluster: ${claims.join(', ')}. To continue with their data, create the GraveyarCluster again without spec.standby. To give up their data, delete the claims`;
  const problem: Problem = { reason: 'StandbyRefused', message, lasts: true };
  return { ...hold('Starting', message), problem };
}

function keepRunning(situation: Situation, slot: Slot): Intent | null {
  const { name: member, statefulSet, claim, pod } = slot;
  const secrets = awaitSecrets(situation);
  if (secrets !== null) return secrets;
  if (statefulSet === null) {
    return doStep('Starting', { kind: 'apply-stateful-set', member }, 'CreatingMember', `creating ${member}`);
  }
  if (claim?.deleting === true && pod?.deleting === false) {
    if (claim.phase === 'Pending') {
      return doStep('Starting', releaseClaim(slot, pod), 'RestartingMember', `restarting ${member} for a new claim`);
    }
    // The volume may be the last copy of the store, so only a person gives it up.
    return hold('Starting', `the claim of ${member} is being deleted: to give up its volume, delete the pod`);
  }
  const update = needsRestart(slot, situation.observed.templateHash) ? updateNext(situation, slot) : null;
  return update ?? recreateOversized(situation) ?? recreateWithClass(situation) ?? awaitUpkeep(situation);
}

/** What a volume has received stays known while the standby is silent, but goes with the volume. */
function recordOf({ now, resource }: Observed, { claim, pod, answer }: Slot): StandbyStatus {
  if (answer.kind === 'waiting') return {};
  const { completeUntil, claimUid = '' } = resource.status.standby ?? {};
  const known =
    completeUntil !== undefined && (claim?.uid ?? claimUid) === claimUid ? { completeUntil, claimUid } : null;
  if (answer.kind !== 'member' || answer.lagSeconds === undefined || claim === null) return { ...known };
  // The pod becomes ready only when the first copy is complete. A refused promotion must not begin
  // by itself when the primary returns and completes that copy.
  if (known === null && (pod?.state !== 'ready' || resource.standby?.promote !== undefined)) return {};
  const { lagSeconds } = answer;
  const until = new Date(Date.parse(now) - lagSeconds * 1000).toISOString().replace('.000', '');
  const isNewer = known === null || until > known.completeUntil;
  return { lagSeconds, completeUntil: isNewer ? until : known.completeUntil, claimUid: claim.uid };
}

function replicatingOf({ resource }: Observed, slot: Slot): Verdict {
  const { name, answer, pod } = slot;
  const no = (reason: string, message: string): Verdict => ({ status: 'False', reason, message });
  const cause = `${name}: ${unavailableReason(slot)}`;
  if (answer.kind === 'unreachable') return { status: 'Unknown', reason: 'StandbyUnreachable', message: cause };
  const add = `set the primary's spec.standbyHost to ${resource.standby?.host ?? ''}; if it has that value from an earlier volume, remove it first`;
  if (answer.kind === 'waiting') return no('AwaitingPrimary', `${name} is empty: ${add}`);
  if (answer.role === 'removed' || answer.quarantine !== null) {
    const finding = answer.role === 'removed' ? `the primary has dropped ${name}` : cause;
    const renew = `delete the claim ${claimName(name)} and the pod ${podName(name)}`;
    return no('StandbyUnusable', `${finding}. If the primary is healthy, ${renew}, and ${add}`);
  }
  if (answer.leaderId === null) return no('PrimaryUnreachable', `${cause}. The primary may still be serving`);
  if (pod?.state !== 'ready') return no('StandbyBehind', cause);
  if (answer.lagSeconds === undefined) return no('StandbyUnusable', `${name} must be a learner of 0.5.0 or later`);
  if (answer.lagSeconds > LAG_SECONDS_MAX) return no('StandbyBehind', `${name} is over ${LAG_SECONDS_MAX} s behind`);
  return { status: 'True', reason: 'StandbyCurrent', message: `${name} follows cluster ${answer.clusterId}` };
}
