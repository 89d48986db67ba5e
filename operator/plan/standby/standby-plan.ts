/**
 * The plan of a standby, until its promotion begins. The standby is the member with the number 0,
 * which no other part of the plan sees. It waits until the primary adds it as a learner.
 *
 * Invariants: no step calls a member, or deletes a volume that holds data. No other member starts,
 * because its volume may be that of a former primary. The status gets no cluster id.
 */
import type { StandbyStatus } from '../../api/standby.ts';
import { claimName, podName } from '../../resources/names.ts';
import type { Plan, Problem, ConditionState } from '../action.ts';
import type { Decision, ReconcileState } from '../subreconciler.ts';
import { doStep, block } from '../subreconciler.ts';
import type { Observed } from '../observed.ts';
import { podsStuckTerminating, secretUnreadable } from '../problem.ts';
import { inactivePlan } from '../report/inactive-plan.ts';
import { hiddenClaims } from '../rules.ts';
import type { Instance } from '../instance.ts';
import { fullDiskReason, isFailing, isSeeding, needsRestart, standbyInstance, unavailableReason } from '../instance.ts';
import { statusOf } from '../status.ts';
import type { StatusPatch } from '../steps/bootstrap.ts';
import { updateNext } from '../steps/rolling-update.ts';
import { recreateWithClass, releaseClaim } from '../steps/storage-class.ts';
import { awaitSecrets, awaitMaintenance, maintenanceOf } from '../maintenance.ts';
import { expansionStuck, volumeWarnings } from '../volumes/volume-findings.ts';
import { recreateOversized } from '../volumes/volume-size.ts';
import { beginPromotion, promotionRefusal } from './promotion.ts';
import { handshakeFailure } from './trust.ts';

/** The lag above which a standby counts as behind. The normal lag is a second or two. */
export const LAG_SECONDS_MAX = 60;
const STANDBY = { reason: 'Standby', message: 'the cluster is a standby' } as const;

/**
 * Returns whether the cluster is a standby whose promotion has not begun. A GraveyarCluster that is
 * created with `promote` beside the volumes of members is not a standby. It is a promoted cluster
 * that was reinstalled, and it adopts these volumes.
 */
export function isFollowing({ observed, instances }: ReconcileState): boolean {
  const { standby, status } = observed.resource;
  if (standby === undefined || status.forkMember !== undefined || status.clusterId !== undefined) return false;
  return standby.promote === undefined || status.standby !== undefined || instances.size === 0;
}

/**
 * The phases of a standby, of which the first that applies counts:
 * - `refused`: volumes of members exist, so the standby does not start.
 * - `promoting`: the promotion is asked for and allowed, and begins with this plan.
 * - `following`: the standby is current.
 * - `setting-up`: see {@link isSettingUp}.
 * - `broken`: the standby is down, cut off, behind or unusable.
 */
type Phase = 'refused' | 'promoting' | 'following' | 'setting-up' | 'broken';

/** What is known of a standby. */
interface Standby {
  readonly instance: Instance;
  /** The next `status.standby`. An object that was created with `promote` never gets one. */
  readonly record: StandbyStatus | undefined;
  readonly replicating: ConditionState;
  /** The claims of members, which may hold a cluster. */
  readonly otherClaims: readonly string[];
  /** Why a requested promotion does not begin. */
  readonly refusal: Problem | null;
}

/** Returns the plan while {@link isFollowing}. */
export function planStandby(whole: ReconcileState): Plan {
  const { observed } = whole;
  const standby = standbyOf(whole);
  const { instance, record, replicating, refusal } = standby;
  const state = { ...whole, instances: new Map([[instance.name, instance]]) };
  const { decision, statusPatch, problem = null } = planPhase(phaseOf(observed, standby), state, standby);
  const counts = { replicas: Number(instance.claim !== null), readyReplicas: Number(instance.pod?.state === 'ready') };
  return inactivePlan(observed, {
    state: STANDBY,
    status: { ...statusOf(state, null, null, [], null), ...counts, ...(record && { standby: record }), ...statusPatch },
    decision,
    maintenance: maintenanceOf(state, null, null),
    problems: [
      refusal,
      podsStuckTerminating(observed.pods),
      secretUnreadable(state),
      problem,
      expansionStuck(state, null),
    ],
    warnings: volumeWarnings(state),
    extraConditions: [['Replicating', replicating]],
  });
}

/** Reports a hibernating standby that has lost the volume with its copy. */
export function lostStandbyVolume(observed: Observed): Problem | null {
  const { standby, clusterId } = observed.resource.status;
  const { name, claim } = standbyInstance(observed);
  if (standby?.claimUid === undefined || clusterId !== undefined) return null;
  const isHidden = observed.unlabelled.some(({ uid }) => uid === standby.claimUid);
  if (isHidden || (claim?.uid === standby.claimUid && claim.phase !== 'Lost')) return null;
  const message = `the volume ${claimName(name)} is lost, so the standby cannot be promoted. End the hibernation to copy the primary again`;
  return { reason: 'VolumeLost', persistent: true, message };
}

function standbyOf({ observed, instances }: ReconcileState): Standby {
  const { standby, status } = observed.resource;
  const instance = standbyInstance(observed);
  const isAsked = standby?.promote !== undefined;
  const record = isAsked && status.standby === undefined ? undefined : recordOf(observed, instance);
  return {
    instance,
    record,
    replicating: replicatingOf(observed, instance),
    otherClaims: [...instances.keys().map(claimName), ...hiddenClaims(observed)],
    refusal: isAsked ? promotionRefusal(instance, record) : null,
  };
}

function phaseOf({ resource }: Observed, { instance, record, replicating, otherClaims, refusal }: Standby): Phase {
  if (otherClaims.length > 0) return 'refused';
  if (resource.standby?.promote !== undefined && refusal === null && !resource.paused) return 'promoting';
  if (replicating.status === 'True') return 'following';
  return isSettingUp(instance, record) ? 'setting-up' : 'broken';
}

function planPhase(
  phase: Phase,
  state: ReconcileState,
  { instance, record, replicating, otherClaims }: Standby,
): { readonly decision: Decision | null; readonly statusPatch?: StatusPatch | null; readonly problem?: Problem } {
  switch (phase) {
    case 'refused':
      return { decision: refuseBeside(otherClaims) };
    case 'promoting':
      return beginPromotion(state.observed, record);
    case 'following':
      return { decision: keepRunning(state, instance) };
    case 'setting-up':
      return { decision: keepRunning(state, instance) ?? block('Starting', replicating.message) };
    case 'broken':
      return {
        decision: keepRunning(state, instance),
        problem: { ...replicating, persistent: isFailing(instance), isMending: isSeeding(instance) },
      };
  }
}

/**
 * Returns whether a new standby is starting, waiting for its primary, or getting its first copy.
 * None of these states degrades the cluster.
 */
function isSettingUp(instance: Instance, record: StandbyStatus | undefined): boolean {
  if (record?.completeUntil !== undefined) return false;
  const { pod, answer } = instance;
  if (answer.kind === 'member') return answer.leaderId !== null && answer.quarantine === null;
  return answer.kind === 'waiting' || !(isFailing(instance) || typeof pod?.error === 'string' || pod?.overdue === true);
}

function refuseBeside(claims: readonly string[]): Decision {
  const message = `the standby does not start, because existing volumes may hold the data of a cluster: ${claims.join(', ')}. To continue with their data, create the GraveyarCluster again without spec.standby. To give up their data, delete the claims`;
  const problem: Problem = { reason: 'StandbyRefused', message, persistent: true };
  return { ...block('Starting', message), problem };
}

function keepRunning(state: ReconcileState, instance: Instance): Decision | null {
  const { name: member, statefulSet, claim, pod } = instance;
  const secrets = awaitSecrets(state);
  if (secrets !== null) return secrets;
  if (statefulSet === null) {
    return doStep('Starting', { kind: 'apply-stateful-set', member }, 'CreatingMember', `creating ${member}`);
  }
  if (claim?.deleting === true && pod?.deleting === false) {
    if (claim.phase === 'Pending') {
      return doStep(
        'Starting',
        releaseClaim(state.observed, instance, pod),
        'RestartingMember',
        `restarting ${member}, so that it gets a new volume claim`,
      );
    }
    // The volume may be the last copy of the store, so only a person gives it up.
    return block('Starting', `the claim of ${member} is being deleted: to give up its volume, delete the pod`);
  }
  const update = needsRestart(instance, state.observed.templateHash) ? updateNext(state, instance) : null;
  return (
    update ?? recreateOversized(state) ?? recreateWithClass(state) ?? awaitNextPod(instance) ?? awaitMaintenance(state)
  );
}

/** A pod that is ending still replicates, but proves nothing about the pod that follows it. */
function awaitNextPod({ name, statefulSet, pod }: Instance): Decision | null {
  const isEnding = pod?.deleting === true || statefulSet?.deleting === true;
  return isEnding ? block('RollingUpdate', `${name} is restarting`) : null;
}

/**
 * Returns `status.standby`. The recorded progress stays while the standby is unreachable, and is
 * cleared when its volume is replaced.
 */
function recordOf({ now, resource }: Observed, { claim, pod, answer }: Instance): StandbyStatus {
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
  const isNewer = known === null || until > known.completeUntil || known.completeUntil > now;
  return { lagSeconds, completeUntil: isNewer ? until : known.completeUntil, claimUid: claim.uid };
}

function replicatingOf(observed: Observed, instance: Instance): ConditionState {
  const { resource } = observed;
  const { name, answer, pod } = instance;
  const no = (reason: string, message: string): ConditionState => ({ status: 'False', reason, message });
  const cause = `${name}: ${unavailableReason(instance)}`;
  if (answer.kind === 'unreachable') return { status: 'Unknown', reason: 'StandbyUnreachable', message: cause };
  const add = `set the primary's spec.standbyHost to ${resource.standby?.host ?? ''}; if the field still has that value from an earlier volume of the standby, remove the field first`;
  if (answer.kind === 'waiting') {
    const isAdded = (answer.snapshot ?? answer.stuck) !== undefined;
    return isAdded ? no('StandbyBehind', cause) : no('AwaitingPrimary', `${name} is empty: ${add}`);
  }
  if (answer.role === 'removed' || answer.quarantine !== null) {
    const finding = answer.role === 'removed' ? `the primary has removed ${name} from its cluster` : cause;
    const renew = `delete the claim ${claimName(name)} and the pod ${podName(name)}`;
    return no('StandbyUnusable', `${finding}. If the primary is healthy, ${renew}, and ${add}`);
  }
  const possibleLeaders = answer.members.filter(({ id }) => id === (answer.leaderId ?? id));
  const refused = handshakeFailure(observed, possibleLeaders);
  if (refused !== null) return refused;
  if (answer.leaderId === null) return no('PrimaryUnreachable', `${cause}. The primary may still be serving`);
  if (pod?.state !== 'ready') return no('StandbyBehind', cause);
  if (answer.lagSeconds === undefined) return no('StandbyUnusable', `${name} must be a learner`);
  const behind = [`${name} is over ${LAG_SECONDS_MAX} s behind`, fullDiskReason(instance) ?? []].flat().join(': ');
  if (answer.lagSeconds > LAG_SECONDS_MAX) return no('StandbyBehind', behind);
  return { status: 'True', reason: 'StandbyCurrent', message: `${name} follows cluster ${answer.clusterId}` };
}
