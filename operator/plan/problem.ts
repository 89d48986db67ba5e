/**
 * Problems of a cluster, for the condition Degraded. Nothing is decided here.
 */
import { ROOM_AGAIN } from '../../src/domain/disk-room.ts';
import { hadMembers, isFormed } from '../api/cluster-status.ts';
import { claimName } from '../resources/names.ts';
import type { Problem, Maintenance } from './action.ts';
import { unhealthyReason } from './cluster-view.ts';
import type { ClusterView, ViewedMember } from './cluster-view.ts';
import type { Decision, ReconcileState } from './subreconciler.ts';
import { isPreparingFork } from './fork/prepare-fork.ts';
import type { ObservedPod } from './observed.ts';
import { clusterIdsOf } from './steps/bootstrap.ts';
import { isReplaceable } from './steps/lost-volume.ts';
import { lateCorrection, restoreFailure } from './steps/restore.ts';
import { lacksVolumes, leaderWithoutPod, mayHaveLeader, quorumLost, RESTORE_ADVICE } from './report/quorum-lost.ts';
import { answerIn, isFailing, isForeign, isSeeding, mayBeBlocked, unavailableReasons } from './instance.ts';
import { lowMemory } from './report/warnings.ts';
import { expansionStuck } from './volumes/volume-findings.ts';

/** What is planned now. Only failures of these actions are reported. */
interface Planned {
  readonly decision: Decision | null;
  readonly maintenance: readonly Maintenance[];
}

/** All problems, the most severe first. */
export function problemsOf(
  state: ReconcileState,
  clusterId: string | null,
  view: ClusterView | null,
  { decision, maintenance }: Planned,
): Problem[] {
  const voters = new Set(view?.voters.map(({ name }) => name));
  const found = [
    invalidSpec(state.observed),
    decision?.problem ?? null,
    state.observed.secretProblem,
    secretUnreadable(state),
    conflictingData(state, clusterId),
    strayClaims(state),
    clusterId === null ? lostBeforeAdoption(state) : null,
    view === null && clusterId !== null ? noLeader(state, clusterId) : null,
    podsStuckTerminating(state.observed.pods),
    outOfMemory(state),
    failedStep(state, decision),
    failedMaintenance(state, maintenance),
    ...(view === null ? [] : [...fullDisks(state, view), ...unhealthyMembers(state, view)]),
    expansionStuck(state, view),
    restoreFailure(state) ?? failingPods(state, voters),
    view === null && clusterId !== null && isFormed(state.observed.resource.status)
      ? null
      : unreachablePods(state, voters),
    lateCorrection(state),
    ...featureProblems(state.observed),
  ];
  return found.filter((problem) => problem !== null);
}

/** Returns null if the operator works with the current spec. */
export function invalidSpec({ resource: { specError } }: Pick<ReconcileState['observed'], 'resource'>): Problem | null {
  if (specError === undefined) return null;
  return { reason: 'InvalidObject', message: `${specError}. The cluster keeps its last valid spec`, persistent: true };
}

/**
 * Returns what is wrong although the store may serve. The condition Archiving reports
 * `spec.backup`.
 */
export function featureProblems({
  overdueRevocation = null,
  unusableSecrets = [],
}: Pick<ReconcileState['observed'], 'overdueRevocation' | 'unusableSecrets'>): Problem[] {
  const secrets = unusableSecrets.flatMap(({ isOfBackup, message }) =>
    isOfBackup ? [] : [{ reason: 'SecretUnusable', message }],
  );
  if (overdueRevocation === null) return secrets;
  const message = `tokens and grants that were taken away may still be valid, because a change of a GraveyarUser, its Secret or spec.access has not reached the cluster: ${overdueRevocation}`;
  return [{ reason: 'RevocationOverdue', message }, ...secrets];
}

/** The observed failures, for either engine. */
interface Failures {
  readonly observed: Pick<ReconcileState['observed'], 'secretError' | 'lastFailures'>;
}

/** Returns null if the operator has the Secrets that it needs to query members. */
export function secretUnreadable({ observed: { secretError } }: Failures): Problem | null {
  if (secretError === null) return null;
  return { reason: 'SecretUnreadable', message: `the operator cannot query the members: ${secretError}` };
}

function conflictingData({ instances }: ReconcileState, clusterId: string | null): Problem | null {
  const all = [...instances.values()];
  const reason = 'ConflictingData';
  if (clusterId === null) {
    const ids = clusterIdsOf(all);
    if (ids.length < 2) return null;
    const holders = (id: string): string[] =>
      all.filter((instance) => answerIn(id, instance) !== null).map(({ name }) => claimName(name));
    const clusters = ids.map((id) => `${id} in ${holders(id).join(', ')}`).join('; ');
    return {
      reason,
      persistent: true,
      message: `kept volumes belong to different clusters (${clusters}): delete the claims that you do not need, and then their pods`,
    };
  }
  const foreign = all.filter((instance) => isForeign(clusterId, instance)).map(({ name }) => name);
  if (foreign.length === 0) return null;
  return {
    reason,
    persistent: true,
    message: `the volumes of ${foreign.join(', ')} belong to another cluster than ${clusterId} and are not used`,
  };
}

/** Claims that prevent a new cluster, and that the operator can neither use nor delete. */
function strayClaims({ observed }: ReconcileState): Problem | null {
  const { strayClaims: claims, resource } = observed;
  if (claims.length === 0 || isPreparingFork(observed) || isFormed(resource.status)) return null;
  const message = `volume claims that no member can use may hold the data of this cluster, so the operator does not bootstrap an empty one: ${claims.join(', ')}. To start with their data, create the GraveyarCluster again with spec.bootstrap.fromVolumes; to start without it, delete the claims`;
  return { reason: 'StrayVolumes', message, persistent: true };
}

/** A member reported data, but too few volumes are left for the operator to adopt the cluster. */
function lostBeforeAdoption(state: ReconcileState): Problem | null {
  const { resource } = state.observed;
  const all = [...state.instances.values()];
  const [kept, other] = clusterIdsOf(all);
  if (kept !== undefined && other === undefined && lacksVolumes(state, kept)) {
    return mayHaveLeader(state, kept) ? null : quorumLost(state, kept);
  }
  if (!isFormed(resource.status) || all.length === 0 || all.some(({ answer }) => answer.kind !== 'waiting'))
    return null;
  return {
    reason: 'DataLost',
    persistent: true,
    message: `all volumes are empty, but a member has reported earlier that it had data. ${RESTORE_ADVICE}`,
  };
}

function noLeader(state: ReconcileState, clusterId: string): Problem | null {
  const { observed, instances } = state;
  // Members that were not queried may well have a leader.
  if (observed.secretError !== null) return null;
  const { status } = observed.resource;
  const all = [...instances.values()];
  const followed = leaderWithoutPod(state, clusterId);
  if (followed !== null) {
    const message = `members still follow ${followed}, but its pod does not serve. ${unavailableReasons(all)}. If this lasts, the server of a deleted pod may still run on its node: stop it, or shut down that node`;
    return { reason: 'MembersUnreachable', message, persistent: all.some(isFailing) };
  }
  if (mayHaveLeader(state, clusterId)) {
    const advice = '. Check the nodes, the certificates, and the network policies between the operator and the pods';
    const message = `the operator cannot confirm a leader, but the cluster may be serving. ${unavailableReasons(all)}${all.some(mayBeBlocked) ? advice : ''}`;
    return { reason: 'MembersUnreachable', message };
  }
  const hasData = all.some(({ answer }) => answer.kind === 'member' && answer.clusterId === clusterId);
  if (hasData) return hadMembers(status.members) ? quorumLost(state, clusterId) : null;
  const waiting = all.filter(({ answer }) => answer.kind === 'waiting');
  if (isFormed(status) || status.bootstrapMember === undefined) {
    if (all.length === 0 || waiting.length < all.length) return quorumLost(state, clusterId);
    const message = `all volumes are empty: the data of cluster ${clusterId} is lost. ${RESTORE_ADVICE}`;
    return { reason: 'DataLost', message, persistent: true };
  }
  const { name, id } = status.bootstrapMember;
  const bootstrapMember = instances.get(name);
  if (bootstrapMember?.answer.kind !== 'waiting' || String(bootstrapMember.answer.memberId) === id) return null;
  const message = `${name} (${id}) lost its volume while it bootstrapped cluster ${clusterId}. Bootstrapping again could hide lost data: if nothing was written yet, delete the GraveyarCluster and create it again`;
  return { reason: 'BootstrapMemberLost', message, persistent: true };
}

/** Returns null if all deleted pods end in time. */
export function podsStuckTerminating(pods: readonly Pick<ObservedPod, 'stuckTerminating'>[]): Problem | null {
  const stuckTerminating = pods.flatMap((pod) => pod.stuckTerminating ?? []);
  return stuckTerminating.length === 0 ? null : { reason: 'PodStuckTerminating', message: stuckTerminating.join('; ') };
}

/** Returns null unless the step of this decision failed the last time. */
export function failedStep({ observed: { lastFailures } }: Failures, decision: Decision | null): Problem | null {
  const failure = lastFailures.find(({ action }) => action === decision?.step?.kind);
  if (failure === undefined || decision === null) return null;
  return { reason: 'StepFailed', message: `${decision.message}: ${failure.message}` };
}

/** The message for each failed action. Null means that another problem reports the failure. */
const MAINTENANCE_FAILURES: Readonly<Record<Maintenance['kind'], string | null>> = {
  'write-secrets': 'cannot write all Secrets',
  'apply-shared-objects': 'cannot apply all shared objects',
  'restore-replicas': 'cannot scale a StatefulSet back to 1 replica',
  'restore-stateful-set': 'cannot revert an edited StatefulSet',
  'delete-extra-claim': 'cannot delete the volume claim of an additional replica',
  'inspect-volume': 'cannot create the StatefulSet that reads a volume',
  'end-inspection': 'cannot delete the StatefulSet that has read a volume',
  'restore-labels': 'cannot restore removed labels',
  'label-member': 'cannot label members',
  'label-role': 'cannot label the leader',
  'flag-pod': 'cannot label pods',
  'untie-volume': 'cannot protect volumes from the deletion of their StatefulSets',
  'set-claim-owner': 'cannot apply storage.whenDeleted to the volumes',
  'resize-claim': null,
};

/** Reports the planned maintenance that failed the last time, or returns null if none did. */
export function failedMaintenance(
  { observed: { lastFailures } }: Failures,
  maintenance: readonly Maintenance[],
): Problem | null {
  const kinds = [...new Set(maintenance.map(({ kind }) => kind))];
  const failed = kinds.flatMap((kind) => {
    const what = MAINTENANCE_FAILURES[kind];
    const messages = lastFailures.filter(({ action }) => action === kind).map(({ message }) => message);
    return what === null || messages.length === 0 ? [] : [`${what}: ${[...new Set(messages)].join('; ')}`];
  });
  return failed.length === 0 ? null : { reason: 'ObjectsNotApplied', message: failed.join('; '), persistent: true };
}

function fullDisks({ observed }: ReconcileState, { voters, learners }: ClusterView): Problem[] {
  const full = [...voters, ...learners].flatMap(({ name, disk }) => {
    if (disk === null || disk.level === 'ample') return [];
    return [`${name} has ${mebibytes(disk.freeBytes)} free, and needs ${mebibytes(disk.reserveBytes * ROOM_AGAIN)}`];
  });
  if (full.length === 0) return [];
  const remedy = observed.resource.bytesMax
    ? 'If the volumes are not growing, see the condition Warning for the cause'
    : 'Increase spec.storage.size';
  const message = `disks are full: ${full.join('; ')}. ${remedy}, or delete streams`;
  return [{ reason: 'DiskFull', message }];
}

function mebibytes(bytes: number): string {
  return `${Math.floor(bytes / 1024 ** 2)} MiB`;
}

function unhealthyMembers({ observed }: ReconcileState, view: ClusterView): Problem[] {
  const unhealthy = view.voters.filter(({ healthy }) => !healthy);
  if (unhealthy.length === 0) return [];
  const how = unhealthy.map((voter) => `${voter.name}: ${unhealthyReason(voter)}`).join('; ');
  const message = `${unhealthy.length} of ${view.voters.length} voters are unhealthy. ${how}`;
  // A full disk has a problem of its own, and needs no new volume.
  const quarantined = unhealthy.filter(({ quarantine }) => quarantine !== null && quarantine.kind !== 'disk-full');
  const persistent = unhealthy.some(({ instance }) => isFailing(instance));
  const isKept = observed.resource.whenQuarantined === 'Keep';
  // Voters are replaced one at a time, so the others wait for the snapshot too.
  const awaitsTurn = ({ instance, quarantine }: ViewedMember): boolean =>
    quarantine === null
      ? instance?.answer.kind === 'waiting' && instance.answer.stuck === undefined
      : !isKept && isReplaceable(quarantine);
  const isMending =
    [...unhealthy, ...view.learners].some(({ instance }) => isSeeding(instance)) &&
    unhealthy.every((voter) => isSeeding(voter.instance) || awaitsTurn(voter));
  if (quarantined.length === 0) return [{ reason: 'MemberUnhealthy', message, persistent, isMending }];
  const remedy = isKept ? '. To replace quarantined members, set spec.storage.whenQuarantined to Replace' : '';
  return [{ reason: 'MemberQuarantined', message: message + remedy + manualRepairAdvice(quarantined), isMending }];
}

/** What to do about quarantined members that the operator never replaces. */
function manualRepairAdvice(quarantined: readonly ViewedMember[]): string {
  const kept = quarantined.filter(({ quarantine }) => quarantine !== null && !isReplaceable(quarantine));
  if (kept.length === 0) return '';
  const names = kept.map(({ name }) => name).join(', ');
  return `. The operator does not replace ${names}, which may have events that the others lack: export those events, then run "graveyar cluster rejoin"`;
}

/**
 * Blames a low memory limit for a member that fails with it, or whose restart stops the rollout.
 */
function outOfMemory({ observed: { resource, templateHash, pods } }: ReconcileState): Problem | null {
  const low = lowMemory(resource);
  const updated = pods.filter((pod) => pod.templateHash === templateHash);
  const failed = updated.find(
    ({ state, overdue, serverReady, lastTermination }) =>
      state === 'failing' ||
      (updated.length < pods.length && (lastTermination !== undefined || (overdue && !serverReady))),
  );
  return low && failed ? { ...low, message: `${failed.member} has failed, and ${low.message}` } : null;
}

/** Pods that do not run or cannot be created, of members that no other problem covers. */
function failingPods({ instances }: ReconcileState, except: ReadonlySet<string>): Problem | null {
  const failing = [...instances.values()].filter(({ name, pod, statefulSet, claim }) => {
    if (except.has(name)) return false;
    if (statefulSet !== null && claim?.pendingError !== undefined) return true;
    if (pod === null) return statefulSet !== null && statefulSet.podError !== null;
    return !pod.deleting && (pod.state === 'failing' || pod.error !== null);
  });
  if (failing.length === 0) return null;
  const message = unavailableReasons(failing);
  // The server's own advice is a command, which cannot be run in these pods.
  const isCopy = failing.some(({ pod }) => pod?.refusesVolume === true);
  const advice = '. If the volumes are copies, create the GraveyarCluster with spec.bootstrap.fromVolumes';
  return {
    reason: 'PodsNotRunning',
    message: isCopy ? message + advice : message,
    persistent: failing.some(isFailing),
  };
}

/**
 * Reports members without a vote that have had the time to start, for example with a bad
 * certificate.
 */
function unreachablePods({ instances, observed }: ReconcileState, except: ReadonlySet<string>): Problem | null {
  const unreachable = [...instances.values()].filter(({ name, pod, answer }) => {
    if (except.has(name) || pod === null || pod.deleting || answer.kind !== 'unreachable') return false;
    return pod.overdue === true || pod.state === 'ready';
  });
  if (unreachable.length === 0 || observed.secretError !== null) return null;
  const how = unavailableReasons(unreachable);
  return { reason: 'MembersUnreachable', message: `${how}. Check the certificates and the network policies` };
}
