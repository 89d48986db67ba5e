/**
 * Bootstraps a cluster, exactly once.
 *
 * While the status has no cluster id, volumes from an earlier GraveyarCluster are started first. If
 * they hold a cluster that has a leader with a majority, and no other volume is unreachable, that
 * cluster is adopted. Only if every volume is known to be empty, a new cluster id and the one
 * member that may bootstrap are written to the status. That member is called only afterwards.
 *
 * With `spec.bootstrap`, the status already names the member whose pod creates the cluster from the
 * copies or the archive (`fork/`). That cluster is then adopted.
 *
 * A bootstrap member that lost its volume is reported, not replaced: bootstrapping again could hide
 * a loss.
 *
 * Invariant: a volume with data, or one whose content is unknown, prevents a new cluster. So does a
 * claim without an instance that may belong to this cluster, and so does `status.formed`: a member
 * has reported data before.
 */
import { isFormed } from '../../api/cluster-status.ts';
import type { ClusterStatus } from '../../api/cluster-status.ts';
import { memberName } from '../../resources/names.ts';
import { majority } from '../cluster-view.ts';
import type { ViewedMember } from '../cluster-view.ts';
import type { Decision, ReconcileState } from '../subreconciler.ts';
import { doStep, block } from '../subreconciler.ts';
import { updateWithoutLeader } from './leaderless.ts';
import { updateInOutage } from './rolling-update.ts';
import { hiddenClaims } from '../rules.ts';
import type { Instance } from '../instance.ts';
import { unavailableReason, unavailableReasons } from '../instance.ts';

export interface BootstrapResult {
  readonly decision: Decision;
  /** The fields to write to the status, or null if there are none. */
  readonly statusPatch: StatusPatch | null;
}

/** What the status records before a step relies on it. */
export type StatusPatch = Pick<
  ClusterStatus,
  'clusterId' | 'bootstrapMember' | 'forkMember' | 'forkVolume' | 'bootstrap' | 'standby'
>;

/** The next action while the status has no cluster id. */
export function bootstrap(state: ReconcileState): BootstrapResult {
  const { observed, instances } = state;
  const all = [...instances.values()];
  const { name: cluster, status } = observed.resource;
  const unlabelled = observed.unlabelled.filter(({ object }) => object === 'claim').map(({ member }) => member);
  if (unlabelled.length > 0) {
    const message = `restoring the labels of the volume claims of ${unlabelled.join(', ')}, which may hold data`;
    return withoutPatch(block('Adopting', message));
  }
  const unclaimed = all.find(({ statefulSet }) => statefulSet === null)?.name;
  const first = status.forkMember ?? (all.length === 0 ? memberName(cluster, 1) : null);
  const member = unclaimed ?? (first === null || instances.has(first) ? null : first);
  if (member !== null) {
    const message = unclaimed === undefined ? `creating ${member}` : `creating ${member} for its kept volume`;
    return withoutPatch(doStep('Bootstrapping', { kind: 'apply-stateful-set', member }, 'CreatingMember', message));
  }
  const repair = updateWithoutLeader(state) ?? replaceEmptyVolumes(all);
  if (repair !== null) return withoutPatch(repair);
  const ids = clusterIdsOf(all);
  if (ids.length > 1)
    return withoutPatch(block('Adopting', `kept volumes belong to different clusters: ${ids.join(', ')}`));
  const clusterId = ids[0];
  const result = clusterId === undefined ? chooseBootstrapMember(state, all) : adopt(state, clusterId, all);
  const isWaiting =
    result.statusPatch === null && result.decision.step === null && result.decision.problem === undefined;
  const update = isWaiting ? updateInOutage(state, clusterId ?? '') : null;
  return update === null ? result : withoutPatch(update);
}

/** Ids of the clusters whose data the instances hold, sorted. */
export function clusterIdsOf(instances: readonly Instance[]): string[] {
  const ids = instances.flatMap(({ answer }) => (answer.kind === 'member' ? [answer.clusterId] : []));
  return [...new Set(ids)].sort();
}

function chooseBootstrapMember({ observed }: ReconcileState, all: readonly Instance[]): BootstrapResult {
  const unreported = all.find(({ answer }) => answer.kind !== 'waiting');
  if (unreported !== undefined) {
    return withoutPatch(
      block(
        'Bootstrapping',
        `waiting for ${unreported.name} to report the content of its volume: ${unavailableReason(unreported)}`,
      ),
    );
  }
  if (isFormed(observed.resource.status)) {
    return withoutPatch(block('Adopting', 'all volumes are empty, but a member has reported earlier that it had data'));
  }
  const hidden = hiddenClaims(observed);
  if (hidden.length > 0) {
    return withoutPatch(block('Bootstrapping', `volume claims without a member may hold data: ${hidden.join(', ')}`));
  }
  const source = (['bootstrap', 'standby'] as const).find((field) => observed.resource[field] !== undefined);
  if (source !== undefined) {
    // A cluster without events must never replace the one in the copies or the archive.
    const message = `the volumes are empty, although spec.${source} is set: delete the GraveyarCluster and create it again`;
    return withoutPatch({ ...block('Bootstrapping', message), problem: { reason: 'BootstrapRefused', message } });
  }
  const bootstrapMember = all[0];
  if (bootstrapMember?.answer.kind !== 'waiting')
    return withoutPatch(block('Bootstrapping', 'waiting for the first member'));
  const id = String(bootstrapMember.answer.memberId);
  const clusterId = observed.freshClusterId;
  return {
    decision: block('Bootstrapping', `bootstrapping cluster ${clusterId} at ${bootstrapMember.name} (${id})`),
    statusPatch: { clusterId, bootstrapMember: { name: bootstrapMember.name, id } },
  };
}

/** Replaces volumes that are lost or being deleted before they hold data. */
function replaceEmptyVolumes(all: readonly Instance[]): Decision | null {
  for (const { name, claim, pod, answer } of all) {
    if (claim === null || answer.kind === 'member') continue;
    if (claim.phase === 'Lost' && !claim.kept && !claim.deleting) {
      const step = { kind: 'delete-claim', member: name, claimUid: claim.uid } as const;
      return doStep(
        'Bootstrapping',
        step,
        'DeletingVolume',
        `deleting the volume claim of ${name}: the volume is lost`,
      );
    }
    if (!claim.deleting || (claim.kept && answer.kind !== 'waiting')) continue;
    if (pod === null || pod.deleting) return block('Bootstrapping', `waiting until the volume of ${name} is deleted`);
    const step = { kind: 'delete-pod', member: name, podUid: pod.uid } as const;
    return doStep('Bootstrapping', step, 'RestartingMember', `restarting ${name}, whose volume is being deleted`);
  }
  return null;
}

function adopt(
  { observed, instances, rules }: ReconcileState,
  clusterId: string,
  all: readonly Instance[],
): BootstrapResult {
  const view = rules.viewCluster(clusterId, instances);
  // A lost volume has nothing left to report.
  const unreported = all.filter(({ answer, claim }) => answer.kind === 'unreachable' && claim?.phase !== 'Lost');
  const members = new Set(view === null ? [] : [...view.voters, ...view.learners].map(({ name }) => name));
  const unknown = unreported.find(({ name }) => !members.has(name));
  // Kubernetes may still be deleting the members and volumes of an earlier GraveyarCluster.
  if (view !== null && view.voters.filter(keepsData).length < majority(view.voters.length)) {
    return withoutPatch(block('Adopting', `waiting until the volumes of cluster ${clusterId} are deleted`));
  }
  if (view !== null && unknown === undefined) {
    const { forkMember } = observed.resource.status;
    const source =
      observed.resource.bootstrap?.fromBackup === undefined
        ? 'the copied volumes are now'
        : 'the restored backup is now';
    const origin = forkMember === undefined ? 'the kept volumes hold' : source;
    const message = `${origin} cluster ${clusterId}, which ${view.leader.name} leads`;
    const event = { type: 'Normal', reason: 'AdoptedCluster', message } as const;
    return { decision: { ...block('Adopting', message), event }, statusPatch: { clusterId } };
  }
  const whom = unavailableReasons(unknown === undefined ? all : [unknown]);
  const lacks = view === null ? 'it has no majority yet' : 'the content of one volume is unknown';
  return withoutPatch(block('Adopting', `kept volumes hold cluster ${clusterId}; ${lacks} (${whom})`));
}

/** A running pod keeps a volume that is being deleted, so that its data can still be copied. */
function keepsData({ volumeStays, works }: ViewedMember): boolean {
  return volumeStays || works;
}

function withoutPatch(decision: Decision): BootstrapResult {
  return { decision, statusPatch: null };
}
