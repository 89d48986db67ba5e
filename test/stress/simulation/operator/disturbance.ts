// What can happen to a cluster: failures of pods, nodes, volumes and connections, and changes of
// the spec. A volume is lost only while a majority of the members keeps theirs, because nothing
// could repair the store otherwise.
import type { World, WorldPod } from './objects.ts';
import { isFull } from './objects.ts';

export const DISTURBANCES = [
  'nothing',
  'crash',
  'evict',
  'freeze',
  'cut-off',
  'reconnect',
  'mute',
  'unmute',
  'lag',
  'catch-up',
  'lose-volume',
  'lose-claim',
  'quarantine',
  'delete-claim-by-hand',
  'delete-stateful-set-by-hand',
  'orphan-by-hand',
  'scale',
  'new-template',
  'broken-template',
  'mend-template',
  'grow',
  'grow-too-much',
  'take-back-size',
  'fill-disk',
  'keep-or-delete',
  'pause',
  'elect',
  'mislabel',
  'unlabel-pod',
  'unlabel-claim',
  'scale-by-hand',
  'edit-by-hand',
  'rollout-restart',
  'isolate-template',
  'prefer-zone',
  'hang',
] as const;

export type Disturbance = (typeof DISTURBANCES)[number];

/** Applies the disturbance to the member that `pick` selects. */
export function disturb(world: World, what: Disturbance, pick: number): void {
  const pods = [...world.api.pods.values()];
  const pod = pods[pick % Math.max(1, pods.length)];
  if (what !== 'nothing') world.history.push(`${what} ${pod?.member ?? ''} ${pick}`);
  if (isOfSpec(what)) changeSpec(world, what, pick);
  else if (pod !== undefined) disturbPod(world, what, pod);
}

const SPEC_CHANGES = [
  'isolate-template',
  'prefer-zone',
  'scale',
  'new-template',
  'broken-template',
  'mend-template',
  'grow',
  'grow-too-much',
  'take-back-size',
  'keep-or-delete',
  'pause',
] as const satisfies readonly Disturbance[];

type SpecChange = (typeof SPEC_CHANGES)[number];

function isOfSpec(what: Disturbance): what is SpecChange {
  return (SPEC_CHANGES as readonly Disturbance[]).includes(what);
}

function changeSpec(world: World, what: SpecChange, pick: number): void {
  const { resource } = world.api;
  if (what === 'scale') resource.replicas = [1, 3, 5][pick % 3] ?? 3;
  else if (what === 'pause') resource.paused = !resource.paused;
  else if (what === 'isolate-template') world.isolatedTemplates.add(resource.templateHash);
  else if (what === 'prefer-zone') resource.leaderZone = [undefined, 'zone-0', 'zone-1'][pick % 3];
  else if (what === 'grow') resource.storageBytes += 100;
  else if (what === 'grow-too-much') resource.storageBytes += 2 * world.largestBytes;
  else if (what === 'take-back-size') takeBackSize(world);
  else if (what === 'keep-or-delete') resource.whenDeleted = resource.whenDeleted === 'Delete' ? 'Retain' : 'Delete';
  else if (what === 'mend-template') mendTemplate(world);
  else {
    resource.templateHash = `t${world.serial()}`;
    if (what === 'broken-template') world.brokenTemplates.add(resource.templateHash);
  }
  resource.generation += 1;
  resource.resourceVersion += 1;
}

/** Lowers the size as far as the API server allows: to the size that the volumes have reached. */
function takeBackSize({ api: { resource } }: World): void {
  resource.storageBytes = Math.min(resource.storageBytes, Number(resource.status.volumeSize ?? 1000));
}

function mendTemplate(world: World): void {
  const { templateHash } = world.api.resource;
  if (world.brokenTemplates.has(templateHash) || world.isolatedTemplates.has(templateHash))
    world.api.resource.templateHash = `t${world.serial()}`;
}

function disturbPod(world: World, what: Exclude<Disturbance, SpecChange>, pod: WorldPod): void {
  const { member } = pod;
  switch (what) {
    case 'crash':
      pod.process = null;
      if (pod.state === 'ready') pod.state = 'running';
      return;
    case 'evict':
      pod.leavingIn ??= 1;
      return;
    case 'freeze':
      pod.process = null;
      pod.frozenFor = 5;
      return;
    case 'hang':
      pod.hangs = true;
      return;
    case 'cut-off':
      world.cutOff.add(member);
      return;
    case 'reconnect':
      world.cutOff.clear();
      return;
    case 'mute':
      world.mute.add(member);
      return;
    case 'unmute':
      world.mute.clear();
      return;
    case 'lag':
      world.lagging.add(member);
      return;
    case 'catch-up':
      world.lagging.clear();
      return;
    case 'elect':
      for (const store of world.stores.values()) store.leader = null;
      return;
    case 'unlabel-pod':
      pod.unlabelled = true;
      return;
    case 'mislabel':
      pod.leaderLabel = !pod.leaderLabel;
      return;
    case 'nothing':
      return;
    default:
      disturbObjects(world, what, pod);
  }
}

function disturbObjects(world: World, what: Disturbance, pod: WorldPod): void {
  const { member } = pod;
  const { statefulSets, claims } = world.api;
  if (what === 'delete-stateful-set-by-hand' || what === 'orphan-by-hand') {
    statefulSets.delete(member);
    // The volume stays. `delete-claim-by-hand` is the disturbance that deletes volumes.
    const tied = claims.get(member);
    if (tied !== undefined) tied.ownedByStatefulSet = false;
    if (what === 'delete-stateful-set-by-hand') pod.leavingIn ??= 2;
    return;
  }
  const set = statefulSets.get(member);
  if (what === 'scale-by-hand' && set !== undefined) set.replicas = world.random.below(2) * 2;
  if (what === 'rollout-restart') for (const one of statefulSets.values()) one.restarts += 1;
  if (what === 'edit-by-hand' && set !== undefined) {
    set.edit = `edit${world.serial()}`;
    set.deletesVolume = world.random.below(2) === 0;
    if (world.random.below(2) === 0) world.brokenTemplates.add(set.edit);
  }
  const claim = claims.get(member);
  if (what === 'unlabel-claim' && claim !== undefined) claim.unlabelled = true;
  if (what === 'fill-disk' && claim !== undefined) {
    claim.fullAt = claim.capacityBytes;
    pod.process = null;
  }
  if (claim === undefined || !mayLose(world, claim.volume.id)) return;
  if (what === 'delete-claim-by-hand') {
    claim.deleting = true;
    // The operator may be about to promote the learner, and could not know that its volume is being
    // deleted. So the learner stops first.
    if (world.store()?.configuration.learners.some(({ id }) => id === claim.volume.id) === true) {
      pod.process = null;
      pod.frozenFor = 3;
    }
  } else if (what === 'quarantine') {
    claim.volume.quarantined = true;
  } else if (what === 'lose-claim') {
    claim.lost = true;
    pod.process = null;
  } else if (what === 'lose-volume') {
    claims.delete(member);
    pod.process = null;
    pod.leavingIn ??= 1;
    // The StatefulSet's next pod finds no claim, and gets an empty volume.
  }
}

/** Whether the other voters' volumes are a majority, and one of them has all committed entries. */
export function mayLose(world: World, id: number): boolean {
  const store = world.store();
  // The member that is about to bootstrap the cluster has the only copy of its identity.
  if (store === null) return false;
  const stay = (one: number): boolean => {
    if (one === id) return false;
    return [...world.api.claims.values()].some(
      ({ volume, lost, deleting }) =>
        volume.id === one && !lost && !deleting && !volume.quarantined && volume.clusterId === store.clusterId,
    );
  };
  const { voters, outgoing } = store.configuration;
  const complete = [...voters, ...outgoing].some((one) => stay(one.id) && store.match(one.id) >= store.committed);
  return complete && store.majorityOf(stay);
}

/** Ends all failures, so that the operator can repair everything. */
export function endDisturbances(world: World): void {
  world.cutOff.clear();
  world.mute.clear();
  world.lagging.clear();
  for (const pod of world.api.pods.values()) Object.assign(pod, { frozenFor: 0, hangs: false });
  const { resource } = world.api;
  mendTemplate(world);
  takeBackSize(world);
  // Members with full disks start again when their volumes grow.
  const enough = [...world.api.claims.values()].map(({ fullAt }) => (fullAt === null ? 0 : fullAt + 100));
  resource.storageBytes = Math.max(resource.storageBytes, ...enough);
  // A claim that is being deleted cannot grow. Before it has adopted a cluster, the operator keeps
  // the pod that holds such a claim of unknown content, so whoever began the deletion must end it.
  for (const claim of world.api.claims.values()) {
    const isStuck = claim.deleting && isFull(claim) && resource.status.clusterId === undefined;
    if (isStuck) world.api.pods.delete(claim.member);
  }
  resource.paused = false;
  resource.generation += 1;
  resource.resourceVersion += 1;
  world.history.push(`the disturbances end; ${resource.replicas} replicas, template ${resource.templateHash}`);
}
