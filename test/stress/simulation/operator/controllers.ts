// What Kubernetes does by itself, tick by tick: StatefulSets create claims and pods; pods start,
// fail, become ready and end; volumes grow; members start with what their volumes hold.
import { isFull, revisionOf, STANDBY } from './objects.ts';
import type { Volume, World, WorldPod } from './objects.ts';
import { Store } from './store.ts';

/** Advances everything by one tick. */
export function tick(world: World): void {
  world.seconds += 5;
  removePods(world);
  makePods(world);
  for (const pod of world.api.pods.values()) movePod(world, pod);
  for (const store of world.stores.values()) store.tick();
  for (const pod of world.api.pods.values()) showReadiness(world, pod);
  labelLeader(world);
  growVolumes(world);
  tieVolumes(world);
}

function removePods(world: World): void {
  const { pods, claims } = world.api;
  for (const pod of [...pods.values()]) {
    if (pod.leavingIn === null || pod.frozenFor > 0 || pod.hangs) continue;
    pod.leavingIn -= 1;
    if (pod.leavingIn <= 0) pods.delete(pod.member);
  }
  for (const claim of [...claims.values()]) {
    if (claim.deleting && !pods.has(claim.member)) claims.delete(claim.member);
  }
}

function makePods(world: World): void {
  const { statefulSets, pods, claims } = world.api;
  for (const set of statefulSets.values()) {
    const { member, templateHash, replicas } = set;
    const pod = pods.get(member);
    if (replicas === 0 && pod?.unlabelled === false) pod.leavingIn ??= 1;
    if (pod !== undefined || replicas === 0 || claims.get(member)?.deleting === true) continue;
    const claim = claims.get(member) ?? world.newClaim(member);
    claim.resizeNeedsRestart = false;
    pods.set(member, {
      member,
      uid: world.uid(),
      leavingIn: null,
      state: 'unscheduled',
      templateHash,
      revision: revisionOf(set),
      forks: set.forks === true,
      unlabelled: false,
      leaderLabel: false,
      flags: [],
      hangs: false,
      memberId: null,
      process: null,
      frozenFor: 0,
    });
  }
}

function movePod(world: World, pod: WorldPod): void {
  if (pod.frozenFor > 0) {
    pod.frozenFor -= 1;
    return;
  }
  if (pod.leavingIn !== null) return;
  const claim = world.api.claims.get(pod.member);
  if (claim === undefined || claim.lost) {
    pod.process = null;
    pod.state = pod.state === 'unscheduled' ? 'unscheduled' : 'failing';
    return;
  }
  if (world.isPending(claim)) return;
  if (pod.state === 'unscheduled') pod.state = 'starting';
  else if (pod.process === null) start(world, pod);
}

function start(world: World, pod: WorldPod): void {
  const claim = world.api.claims.get(pod.member);
  const edit = pod.revision.split('/')[2] ?? '';
  const isBroken = [pod.templateHash, edit].some((part) => world.brokenTemplates.has(part));
  if (isBroken || claim === undefined || isFull(claim) || (pod.forks && !fork(world, pod, claim.volume))) {
    pod.state = 'failing';
    return;
  }
  const { volume } = claim;
  if (volume.id === 0) volume.id = world.serial() + 1000;
  const term = volume.clusterId === null ? 0 : (world.stores.get(volume.clusterId)?.term ?? 0);
  pod.state = 'running';
  pod.process = { term, leaderId: null, configurationIndex: volume.match };
}

/** Returns whether the volume has a cluster afterwards. A running standby locks its volume. */
function fork(world: World, { member }: WorldPod, volume: Volume): boolean {
  if (volume.clusterId !== null) return true;
  const source = world.volumeOf(STANDBY);
  if (source?.clusterId == null || world.api.pods.get(STANDBY)?.process) return false;
  world.bootstraps += 1;
  if (world.bootstraps > 1) world.violate('forks a second time');
  Object.assign(volume, { id: world.serial() + 1000, clusterId: 'fork', match: source.match });
  new Store(world, 'fork', [{ id: volume.id, name: member }]);
  return true;
}

function showReadiness(world: World, pod: WorldPod): void {
  if (pod.process === null || pod.leavingIn !== null) return;
  const volume = world.volumeOf(pod.member);
  const store = volume?.clusterId == null ? undefined : world.stores.get(volume.clusterId);
  const serves = store?.leader != null && volume !== null && store.isMember(volume.id) && store.isHealthy(volume.id);
  pod.state = serves ? 'ready' : 'running';
}

/** Members label their own pods when they lead. Sometimes that fails. */
function labelLeader(world: World): void {
  for (const store of world.stores.values()) {
    for (const pod of world.api.pods.values()) {
      const volume = world.volumeOf(pod.member);
      if (pod.process === null || volume?.clusterId !== store.clusterId || world.random.below(4) === 0) continue;
      pod.leaderLabel = volume.id === store.leader;
    }
  }
}

function growVolumes(world: World): void {
  for (const claim of world.api.claims.values()) {
    if (claim.busyFor) claim.busyFor -= 1;
    if (claim.busyFor) continue;
    if (claim.capacityBytes >= claim.requestedBytes || claim.requestedBytes > world.largestBytes) continue;
    if (world.random.below(3) === 0) continue;
    claim.capacityBytes = claim.requestedBytes;
    claim.resizeNeedsRestart = world.random.below(2) === 0;
  }
}

/** StatefulSets apply their retention policy to their claims, sometimes late. */
function tieVolumes(world: World): void {
  const { statefulSets, pods, claims } = world.api;
  for (const { member, deletesVolume: goes } of statefulSets.values()) {
    const claim = claims.get(member);
    if (claim === undefined || pods.get(member)?.leavingIn !== null) continue;
    if (claim.ownedByStatefulSet !== goes && world.random.below(3) > 0) claim.ownedByStatefulSet = goes;
  }
}
