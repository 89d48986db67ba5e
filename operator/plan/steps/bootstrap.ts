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
 * claim without a slot that may belong to this cluster, and so does `status.formed`: a member has
 * reported data before.
 */
import { isFormed } from '../../api/cluster-status.ts';
import type { ClusterStatus } from '../../api/cluster-status.ts';
import { memberName } from '../../resources/names.ts';
import { majority } from '../cluster-view.ts';
import type { ViewedMember } from '../cluster-view.ts';
import type { Intent, Situation } from '../concern.ts';
import { doStep, hold } from '../concern.ts';
import { updateWithoutLeader } from './leaderless.ts';
import { updateInOutage } from './rolling-update.ts';
import { hiddenClaims } from '../rules.ts';
import type { Slot } from '../slot.ts';
import { unavailableReason, unavailableReasons } from '../slot.ts';

export interface BootstrapDecision {
  readonly intent: Intent;
  /** To be written to the status. */
  readonly decided: Decided | null;
}

/** What the status records before a step relies on it. */
export type Decided = Pick<
  ClusterStatus,
  'clusterId' | 'bootstrapMember' | 'forkMember' | 'forkVolume' | 'bootstrap' | 'standby'
>;

/** The next action while the status has no cluster id. */
export function bootstrap(situation: Situation): BootstrapDecision {
  const { observed, slots } = situation;
  const all = [...slots.values()];
  const { name: cluster, status } = observed.resource;
  const unlabelled = observed.unlabelled.filter(({ object }) => object === 'claim').map(({ member }) => member);
  if (unlabelled.length > 0) {
    const message = `restoring the labels of the volume claims of ${unlabelled.join(', ')}, which may hold data`;
    return undecided(hold('Adopting', message));
  }
  const unclaimed = all.find(({ statefulSet }) => statefulSet === null)?.name;
  const first = status.forkMember ?? (all.length === 0 ? memberName(cluster, 1) : null);
  const member = unclaimed ?? (first === null || slots.has(first) ? null : first);
  if (member !== null) {
    const message = unclaimed === undefined ? `creating ${member}` : `creating ${member} for its kept volume`;
    return undecided(doStep('Bootstrapping', { kind: 'apply-stateful-set', member }, 'CreatingMember', message));
  }
  const mending = updateWithoutLeader(situation) ?? replaceEmptyVolumes(all);
  if (mending !== null) return undecided(mending);
  const ids = clusterIdsOf(all);
  if (ids.length > 1)
    return undecided(hold('Adopting', `kept volumes belong to different clusters: ${ids.join(', ')}`));
  const clusterId = ids[0];
  const decision = clusterId === undefined ? chooseBootstrapMember(situation, all) : adopt(situation, clusterId, all);
  const isWaiting = decision.decided === null && decision.intent.step === null && decision.intent.problem === undefined;
  const update = isWaiting ? updateInOutage(situation, clusterId ?? '') : null;
  return update === null ? decision : undecided(update);
}

/** Ids of the clusters whose data the slots hold, sorted. */
export function clusterIdsOf(slots: readonly Slot[]): string[] {
  const ids = slots.flatMap(({ answer }) => (answer.kind === 'member' ? [answer.clusterId] : []));
  return [...new Set(ids)].sort();
}

function chooseBootstrapMember({ observed }: Situation, all: readonly Slot[]): BootstrapDecision {
  const silent = all.find(({ answer }) => answer.kind !== 'waiting');
  if (silent !== undefined) {
    return undecided(
      hold(
        'Bootstrapping',
        `waiting for ${silent.name} to report the content of its volume: ${unavailableReason(silent)}`,
      ),
    );
  }
  if (isFormed(observed.resource.status)) {
    return undecided(hold('Adopting', 'all volumes are empty, but a member has reported data before'));
  }
  const hidden = hiddenClaims(observed);
  if (hidden.length > 0) {
    return undecided(hold('Bootstrapping', `volume claims without a member may hold data: ${hidden.join(', ')}`));
  }
  const source = (['bootstrap', 'standby'] as const).find((field) => observed.resource[field] !== undefined);
  if (source !== undefined) {
    // A cluster without events must never replace the one in the copies or the archive.
    const message = `the volumes are empty, although spec.${source} is set: delete the GraveyarCluster and create it again`;
    return undecided({ ...hold('Bootstrapping', message), problem: { reason: 'BootstrapRefused', message } });
  }
  const bootstrapMember = all[0];
  if (bootstrapMember?.answer.kind !== 'waiting')
    return undecided(hold('Bootstrapping', 'waiting for the first member'));
  const id = String(bootstrapMember.answer.memberId);
  const clusterId = observed.freshClusterId;
  return {
    intent: hold('Bootstrapping', `bootstrapping cluster ${clusterId} at ${bootstrapMember.name} (${id})`),
    decided: { clusterId, bootstrapMember: { name: bootstrapMember.name, id } },
  };
}

/** Replaces volumes that are lost or being deleted before they hold data. */
function replaceEmptyVolumes(all: readonly Slot[]): Intent | null {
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
    if (pod === null || pod.deleting) return hold('Bootstrapping', `waiting until the volume of ${name} is deleted`);
    const step = { kind: 'delete-pod', member: name, podUid: pod.uid } as const;
    return doStep('Bootstrapping', step, 'RestartingMember', `restarting ${name}, whose volume is being deleted`);
  }
  return null;
}

function adopt({ observed, slots, rules }: Situation, clusterId: string, all: readonly Slot[]): BootstrapDecision {
  const view = rules.viewCluster(clusterId, slots);
  // A lost volume has nothing left to report.
  const silent = all.filter(({ answer, claim }) => answer.kind === 'unreachable' && claim?.phase !== 'Lost');
  const members = new Set(view === null ? [] : [...view.voters, ...view.learners].map(({ name }) => name));
  const unknown = silent.find(({ name }) => !members.has(name));
  // Kubernetes may still be deleting the members and volumes of an earlier GraveyarCluster.
  if (view !== null && view.voters.filter(lasts).length < majority(view.voters.length)) {
    return undecided(hold('Adopting', `waiting until the volumes of cluster ${clusterId} are deleted`));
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
    return { intent: { ...hold('Adopting', message), event }, decided: { clusterId } };
  }
  const whom = unavailableReasons(unknown === undefined ? all : [unknown]);
  const lacks = view === null ? 'it has no majority yet' : 'the content of one volume is unknown';
  return undecided(hold('Adopting', `kept volumes hold cluster ${clusterId}; ${lacks} (${whom})`));
}

/** A running pod keeps a volume that is being deleted, so that its data can still be copied. */
function lasts({ volumeStays, works }: ViewedMember): boolean {
  return volumeStays || works;
}

function undecided(intent: Intent): BootstrapDecision {
  return { intent, decided: null };
}
