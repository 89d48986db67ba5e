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
import { isFailing, isSeeding, needsRestart, standbyInstance, unavailableReason } from '../instance.ts';
import { statusOf } from '../status.ts';
import { updateNext } from '../steps/rolling-update.ts';
import { recreateWithClass, releaseClaim } from '../steps/storage-class.ts';
import { awaitSecrets, awaitMaintenance, maintenanceOf } from '../maintenance.ts';
import { recreateOversized } from '../volume-size.ts';
import { beginPromotion, promotionRefusal } from './promotion.ts';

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

/** Returns the plan while {@link isFollowing}. */
export function planStandby(whole: ReconcileState): Plan {
  const { observed } = whole;
  const { standby, paused, status: before } = observed.resource;
  const instance = standbyInstance(observed);
  const state = { ...whole, instances: new Map([[instance.name, instance]]) };
  const isAsked = standby?.promote !== undefined;
  const record = isAsked && before.standby === undefined ? undefined : recordOf(observed, instance);
  const occupied = otherVolumes(whole);
  const refusal = isAsked ? promotionRefusal(instance, record) : null;
  const begins = isAsked && !paused && occupied === null && refusal === null;
  const promotion = begins ? beginPromotion(observed, record) : null;
  const replicating = replicatingOf(observed, instance);
  const isBroken = replicating.status !== 'True' && !isSettingUp(instance, record);
  const waiting = replicating.status === 'True' || isBroken ? null : block('Starting', replicating.message);
  return inactivePlan(observed, {
    state: STANDBY,
    status: { ...statusOf(state, null, null, [], null), ...(record && { standby: record }), ...promotion?.statusPatch },
    decision: promotion?.decision ?? occupied ?? keepRunning(state, instance) ?? waiting,
    maintenance: maintenanceOf(state, null, null),
    problems: [
      refusal,
      podsStuckTerminating(observed.pods),
      secretUnreadable(state),
      isBroken ? { ...replicating, persistent: isFailing(instance), isMending: isSeeding(instance) } : null,
    ],
    extraConditions: [['Replicating', replicating]],
  });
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

function otherVolumes({ observed, instances }: ReconcileState): Decision | null {
  const claims = [...[...instances.keys()].map(claimName), ...hiddenClaims(observed)];
  if (claims.length === 0) return null;
  const message = `a standby does not start beside volumes that may hold a cluster: ${claims.join(', ')}. To continue with their data, create the GraveyarCluster again without spec.standby. To give up their data, delete the claims`;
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
        releaseClaim(instance, pod),
        'RestartingMember',
        `restarting ${member} for a new claim`,
      );
    }
    // The volume may be the last copy of the store, so only a person gives it up.
    return block('Starting', `the claim of ${member} is being deleted: to give up its volume, delete the pod`);
  }
  const update = needsRestart(instance, state.observed.templateHash) ? updateNext(state, instance) : null;
  return update ?? recreateOversized(state) ?? recreateWithClass(state) ?? awaitMaintenance(state);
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
  const isNewer = known === null || until > known.completeUntil;
  return { lagSeconds, completeUntil: isNewer ? until : known.completeUntil, claimUid: claim.uid };
}

function replicatingOf({ resource }: Observed, instance: Instance): ConditionState {
  const { name, answer, pod } = instance;
  const no = (reason: string, message: string): ConditionState => ({ status: 'False', reason, message });
  const cause = `${name}: ${unavailableReason(instance)}`;
  if (answer.kind === 'unreachable') return { status: 'Unknown', reason: 'StandbyUnreachable', message: cause };
  const add = `set the primary's spec.standbyHost to ${resource.standby?.host ?? ''}; if it has that value from an earlier volume, remove it first`;
  if (answer.kind === 'waiting') {
    const isAdded = (answer.snapshot ?? answer.stuck) !== undefined;
    return isAdded ? no('StandbyBehind', cause) : no('AwaitingPrimary', `${name} is empty: ${add}`);
  }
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
