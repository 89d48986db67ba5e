/**
 * The problem of a cluster without a majority, and the way out. Nothing is decided here: only a
 * person can accept that events may be lost.
 *
 * Invariant: no recovery is advised while the members that run could be a majority.
 */
import { SOURCE_VOLUMES_MAX } from '../../api/bootstrap.ts';
import { claimName } from '../../resources/names.ts';
import type { Problem } from '../action.ts';
import { majority } from '../cluster-view.ts';
import type { ReconcileState } from '../subreconciler.ts';
import type { Instance } from '../instance.ts';
import { answerIn, isFailing, isServerReady, isRunningButUnreachable, unavailableReasons } from '../instance.ts';

/** The advice for a cluster that has no volume left. */
export const RESTORE_ADVICE =
  'To restore, delete the GraveyarCluster, and create it again with spec.bootstrap.fromBackup, or with copies of its volumes in spec.bootstrap.fromVolumes';

/** Quarantines whose data cannot be forked. */
const UNUSABLE: ReadonlySet<string> = new Set(['damaged', 'unreadable', 'diverged-state']);

/** Describes the state of every member, and how to recover if waiting may not help. */
export function quorumLost(state: ReconcileState, clusterId: string): Problem {
  const reason = 'QuorumLost';
  const all = [...state.instances.values()];
  if (all.length === 0) return { reason, message: 'no leader, and no member has a StatefulSet, pod or volume claim' };
  const how = unavailableReasons(all);
  const message = `no leader, so the cluster accepts no appends. ${how}${advice(state, clusterId)}`;
  return { reason, message, persistent: all.some(isFailing) || lacksVolumes(state, clusterId) };
}

/** Reports the voters of a hibernating cluster whose volumes are gone. No pod protects them. */
export function lostVolumes(state: ReconcileState): Problem | null {
  const { clusterId = '' } = state.observed.resource.status;
  const claims = votersOf(state, clusterId).flatMap(({ name, lost }) => (lost ? claimName(name) : []));
  if (claims.length === 0) return null;
  const remedy = lacksVolumes(state, clusterId)
    ? advice(state, clusterId)
    : '. End the hibernation, so that the operator replaces them from the other volumes';
  return { reason: 'VolumeLost', persistent: true, message: `volumes are lost: ${claims.join(', ')}${remedy}` };
}

/** Returns whether so many volumes are lost that no majority can return. */
export function lacksVolumes(state: ReconcileState, clusterId: string): boolean {
  const voters = votersOf(state, clusterId);
  return voters.length > 0 && voters.filter(({ lost }) => !lost).length < majority(voters.length);
}

/**
 * Returns whether a cluster without a confirmed leader may have one that the operator cannot see:
 * there is a sign of a leader, and the voters that are not known to lack one are a majority.
 */
export function mayHaveLeader(state: ReconcileState, clusterId: string): boolean {
  // The operator does not query a pod that has lost its labels.
  if (state.observed.unlabelled.some(({ object }) => object === 'pod')) return true;
  // A ready pod is proof enough, and the members that answer may have an outdated list of voters.
  if (state.instances.values().some((instance) => isRunningButUnreachable(instance) && instance.pod?.state === 'ready'))
    return true;
  const voters = votersOf(state, clusterId);
  const unreachable = voters.flatMap(({ instance }) =>
    instance !== undefined && isRunningButUnreachable(instance) ? instance : [],
  );
  const answers = voters.flatMap(({ answer }) => answer ?? []);
  const led = answers.filter(({ leaderId, stuck }) => leaderId !== null && stuck !== 'leader');
  if (unreachable.length === 0 || unreachable.length + led.length < majority(voters.length)) return false;
  const isAnyReady = state.instances.values().some(isServerReady);
  // The last report of a silent node counts only while no member contradicts it.
  return isAnyReady && (answers.length === 0 || led.length > 0);
}

/**
 * Returns the silent leader that a majority may still follow, although its pod is deleted or does
 * not serve. Its server has just ended, or has outlived its pod.
 */
export function leaderWithoutPod(state: ReconcileState, clusterId: string): string | null {
  if (state.observed.unlabelled.some(({ object }) => object === 'pod')) return null;
  const voters = votersOf(state, clusterId);
  const leaders = voters.flatMap(({ answer }) => answer?.members.find(({ id }) => id === answer.leaderId)?.name ?? []);
  const found = voters.find(({ name, instance }) => {
    if (instance?.answer.kind !== 'unreachable' || (isServerReady(instance) && !instance.pod?.deleting)) return false;
    return leaders.filter((leader) => leader === name).length >= Math.max(1, majority(voters.length) - 1);
  });
  return found?.name ?? null;
}

function advice(state: ReconcileState, clusterId: string): string {
  const voters = votersOf(state, clusterId);
  const working = voters.filter(
    ({ answer, instance, lost }) =>
      answer?.quarantine === null || (!lost && instance !== undefined && isRunningButUnreachable(instance)),
  );
  if (voters.length === 0 || working.length >= majority(voters.length)) return '';
  const isFinal = lacksVolumes(state, clusterId);
  const lost = voters.flatMap((voter) => (voter.lost ? [voter.name] : [])).join(', ');
  const survivors = voters
    .filter(({ lost: isLost, answer }) =>
      answer === null ? isFinal && !isLost : !UNUSABLE.has(answer.quarantine?.kind ?? ''),
    )
    .sort((a, b) => (b.answer?.lastIndex ?? 0) - (a.answer?.lastIndex ?? 0))
    .slice(0, SOURCE_VOLUMES_MAX)
    .flatMap(({ instance }) => instance ?? []);
  // Every restart of a single member looks like this.
  if (!isFinal && survivors.length === 0) return '';
  const premise = isFinal
    ? `. The cluster cannot regain a majority without the lost volumes of ${lost}`
    : '. Wait for the members, unless their data is lost for good';
  return `${premise}. ${survivors.length === 0 ? RESTORE_ADVICE : recovery(survivors)}`;
}

function recovery(survivors: readonly Instance[]): string {
  const claimsOf = (instances: readonly Instance[]): string => instances.map(({ name }) => claimName(name)).join(', ');
  const terminating = survivors.filter(({ claim }) => claim?.deleting === true);
  if (terminating.length > 0) {
    return `Copy the data of ${claimsOf(terminating)} now: the claim is being deleted, and the volume will be lost when its pod ends. ${RESTORE_ADVICE}`;
  }
  if (survivors.some(({ claim }) => claim?.ownedByCluster === true || claim?.ownedByStatefulSet === true)) {
    return `To recover with spec.bootstrap.fromVolumes, first set spec.storage.whenDeleted to Retain, and read this message again: deleting the GraveyarCluster now would delete ${claimsOf(survivors)}`;
  }
  const risk = `A recovery loses the acknowledged events that ${survivors.map(({ name }) => name).join(' and ')} had not received`;
  return `${risk}. To accept that, delete the GraveyarCluster (helm uninstall), and create it again with spec.bootstrap.fromVolumes: [${claimsOf(survivors)}]`;
}

/** Returns the voters as the most advanced member knows them, or else as the status does. */
function votersOf({ observed, instances }: ReconcileState, clusterId: string) {
  const answers = [...instances.values()].flatMap((instance) => answerIn(clusterId, instance) ?? []);
  const [newest] = answers.filter(({ members }) => members.length > 0).sort((a, b) => b.appliedIndex - a.appliedIndex);
  const members = newest?.members ?? observed.resource.status.members ?? [];
  return members
    .filter(({ role }) => role === 'leader' || role === 'voter')
    .map(({ name }) => {
      const instance = instances.get(name);
      const isHidden = observed.unlabelled.some(({ object, member }) => object === 'claim' && member === name);
      const claim = instance?.claim ?? null;
      const answer = instance === undefined ? null : answerIn(clusterId, instance);
      const isGone = claim === null ? !isHidden : claim.phase === 'Lost';
      return { name, instance, answer, lost: answer === null && (isGone || instance?.answer.kind === 'waiting') };
    });
}
