// Carries out the operator's actions in the simulated cluster, as `operator/apply` does in a real
// one: with the same preconditions, and with rejections.
import type { ClusterStatus } from '../../../../operator/api/cluster-status.ts';
import type { Observed } from '../../../../operator/plan/observed.ts';
import type { Step, Maintenance } from '../../../../operator/plan/action.ts';
import { STANDBY } from './objects.ts';
import type { World, WorldPod } from './objects.ts';
import { Refused, Store } from './store.ts';

/**
 * Writes the status if it has changed. Throws {@link Refused} when the resource has changed since
 * it was observed.
 */
export function writeStatus(world: World, observedVersion: number, status: ClusterStatus): void {
  const { resource } = world.api;
  if (resource.resourceVersion !== observedVersion) throw new Refused('conflict');
  if (JSON.stringify(status) === JSON.stringify(resource.status)) return;
  const { clusterId, bootstrapMember, formed } = resource.status;
  if (clusterId !== undefined && clusterId !== status.clusterId) world.violate('changes the id of the cluster');
  if (bootstrapMember !== undefined && JSON.stringify(bootstrapMember) !== JSON.stringify(status.bootstrapMember)) {
    world.violate('changes the bootstrapMember');
  }
  if (formed !== undefined && formed !== status.formed) world.violate('forgets that the cluster was formed');
  resource.status = status;
  resource.resourceVersion += 1;
}

/** Throws {@link Refused} when the action is rejected. Then nothing has changed. */
export function carryOutMaintenance(world: World, action: Maintenance, observed: Observed): void {
  const { kind } = action;
  if (kind === 'apply-shared-objects' || kind === 'write-secrets' || kind === 'delete-extra-claim') return;
  if (kind === 'inspect-volume' || kind === 'end-inspection') return;
  if (action.kind === 'resize-claim') {
    resize(world, action, observed);
    return;
  }
  if (action.kind === 'restore-labels') {
    const object = (action.object === 'pod' ? world.api.pods : world.api.claims).get(action.member);
    if (object?.uid === action.uid) object.unlabelled = false;
    return;
  }
  const pod = world.api.pods.get(action.member);
  if ('podUid' in action) {
    labelPod(pod, action);
    return;
  }
  if (action.kind === 'set-claim-owner') {
    setClaimOwner(world, action);
    return;
  }
  const statefulSet = world.api.statefulSets.get(action.member);
  if (action.kind === 'untie-volume') {
    if (statefulSet?.uid === action.statefulSetUid) statefulSet.deletesVolume = false;
    return;
  }
  if (action.kind === 'restore-replicas' || action.kind === 'restore-stateful-set') {
    if (statefulSet?.uid !== action.statefulSetUid) return;
    statefulSet.replicas = 1;
    if (action.kind === 'restore-stateful-set') Object.assign(statefulSet, { edit: null, deletesVolume: false });
    return;
  }
  if (statefulSet !== undefined) statefulSet.memberId = action.memberId;
  if (pod !== undefined) pod.memberId = action.memberId;
}

function labelPod(pod: WorldPod | undefined, action: Extract<Maintenance, { podUid: string }>): void {
  if (pod?.uid !== action.podUid) return;
  if (action.kind === 'label-role') pod.leaderLabel = action.leader;
  else pod.flags = action.isSet ? [...pod.flags, action.flag] : pod.flags.filter((flag) => flag !== action.flag);
}

/** The data of other clusters must stay when the GraveyarCluster is deleted. */
function setClaimOwner(
  world: World,
  { member, claimUid, owned }: Extract<Maintenance, { kind: 'set-claim-owner' }>,
): void {
  const claim = world.api.claims.get(member);
  if (claim?.uid !== claimUid) return;
  const { clusterId } = claim.volume;
  const isOwnCopy = member === STANDBY || member === world.api.resource.status.forkMember;
  if (owned && !isOwnCopy && clusterId !== null && clusterId !== world.api.resource.status.clusterId) {
    world.violate(`deletes the volume of ${member}, which holds another cluster, with this one`);
  }
  claim.ownedByCluster = owned;
}

/**
 * Follows the API server's rules: a request may grow, or shrink to a size above the volume's
 * capacity.
 */
function resize(world: World, action: Extract<Maintenance, { kind: 'resize-claim' }>, observed: Observed): void {
  const { member, claimUid, bytes, isOfSpec } = action;
  const claim = world.api.claims.get(member);
  if (claim?.uid !== claimUid) return;
  if (world.isPending(claim)) throw new Refused('the claim is not bound');
  if (bytes < claim.requestedBytes && bytes <= claim.capacityBytes) throw new Refused('volumes cannot shrink');
  const { requestedBytes, ownRequest } = claim;
  if (observed.claims.find(({ uid }) => uid === claimUid)?.requestedBytes !== requestedBytes)
    throw new Refused('Conflict');
  const spec = [observed.resource.storageBytes, observed.resource.bytesMax ?? 0];
  const isWithdrawn =
    ownRequest?.bytes === requestedBytes && ownRequest.spec.some((size, at) => size > (spec[at] ?? 0));
  if (bytes < requestedBytes && requestedBytes <= world.largestBytes && !isWithdrawn) {
    world.violate(`lowers the request of ${member} from ${requestedBytes} to ${bytes}`);
  }
  world.history.push(`resize ${member} to ${bytes}`);
  Object.assign(claim, { requestedBytes: bytes, ownRequest: { bytes, isOfSpec, spec } });
}

/** Throws {@link Refused} when the step is rejected. Then nothing has changed. */
export function carryOut(world: World, step: Step, { templateHash, resource }: Observed): void {
  const { statefulSets, pods, claims } = world.api;
  const gone = (uid: string | undefined, wanted: string): void => {
    if (uid !== wanted) throw new Refused('NotFound or Conflict: another uid');
  };
  switch (step.kind) {
    case 'apply-stateful-set': {
      const there = statefulSets.get(step.member);
      const storageBytes = step.claimBytes ?? resource.storageBytes;
      if (there !== undefined) Object.assign(there, { templateHash, deletesVolume: false, replicas: 1, edit: null });
      else {
        const { member } = step;
        const uid = world.uid();
        const made = { member, uid, templateHash, storageBytes, deletesVolume: false, memberId: null };
        statefulSets.set(member, { ...made, replicas: 1, edit: null, restarts: 0 });
      }
      const { forkMember, clusterId } = resource.status;
      const forks = (forkMember === step.member && clusterId === undefined) || undefined;
      Object.assign(statefulSets.get(step.member) ?? {}, { forks });
      return;
    }
    case 'delete-pod': {
      const pod = pods.get(step.member);
      gone(pod?.uid, step.podUid);
      if (pod !== undefined) pod.leavingIn ??= 1 + world.random.below(3);
      return;
    }
    case 'delete-stateful-set': {
      gone(statefulSets.get(step.member)?.uid, step.statefulSetUid);
      statefulSets.delete(step.member);
      const claim = claims.get(step.member);
      if (claim !== undefined) claim.ownedByStatefulSet = false;
      const pod = pods.get(step.member);
      if (pod !== undefined) pod.leavingIn ??= 1 + world.random.below(3);
      return;
    }
    case 'delete-claim': {
      const claim = claims.get(step.member);
      gone(claim?.uid, step.claimUid);
      if (claim !== undefined) claim.deleting = true;
      return;
    }
    default:
      changeMembers(world, step);
  }
}

type MemberStep = Extract<Step, { memberId: number } | { kind: 'add-standby' }>;

function changeMembers(world: World, step: MemberStep): void {
  if (step.kind === 'bootstrap') {
    bootstrap(world, step.member, step.clusterId, step.memberId);
    return;
  }
  const store = world.store();
  if (store?.leader == null) throw new Refused('NOT_LEADER');
  switch (step.kind) {
    case 'add-learner':
      store.addLearner(step.member, step.memberId);
      return;
    case 'add-standby':
      store.addStandby();
      return;
    case 'promote':
      store.promote(step.memberId);
      return;
    case 'remove':
      store.remove(step.memberId);
      return;
    case 'replace':
      store.replace(step.oldMemberId, step.memberId);
      return;
    case 'transfer-leadership':
      store.transferLeadership(step.memberId);
  }
}

function bootstrap(world: World, member: string, clusterId: string, id: number): void {
  const volume = world.volumeOf(member);
  if (!world.api.pods.get(member)?.process || volume === null) throw new Refused('no member runs there');
  if (volume.id !== id) throw new Refused('another member runs there');
  if (volume.clusterId === clusterId) return;
  if (volume.clusterId !== null) throw new Refused('it belongs to another cluster');
  world.bootstraps += 1;
  if (world.bootstraps > 1) world.violate('bootstraps a second time');
  volume.clusterId = clusterId;
  volume.match = 1;
  new Store(world, clusterId, [{ id, name: member }]);
}
