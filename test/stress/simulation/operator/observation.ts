// What the operator observes of a simulated cluster: the API server's objects, possibly in an old
// state, and the current answers of members, of which some may be missing.
import type { Answer, ConfiguredMember, Observed } from '../../../../operator/plan/observed.ts';
import { diskOf, revisionOf, zoneOf } from './objects.ts';
import type { ApiObjects, Process, Volume, World, WorldStatefulSet } from './objects.ts';
import type { Identity, Store } from './store.ts';

/** A copy of the API server's objects as they are now. */
export function copyObjects(world: World): ApiObjects {
  return structuredClone(world.api);
}

export interface Seen {
  readonly resource: ApiObjects;
  readonly statefulSets: ApiObjects;
  readonly pods: ApiObjects;
  readonly claims: ApiObjects;
}

/**
 * `seen`: the state in which each kind of object is seen. `deaf`: members that do not answer,
 * besides those that cannot.
 */
export function observe(world: World, seen: Seen, deaf: ReadonlySet<string> = new Set()): Observed {
  const { resource } = seen.resource;
  const pods = [...seen.pods.pods.values()];
  const claims = [...seen.claims.claims.values()];
  const labelledPods = pods.filter(({ unlabelled }) => !unlabelled);
  const labelledClaims = claims.filter(({ unlabelled }) => !unlabelled);
  const members = new Set([...seen.statefulSets.statefulSets.keys(), ...labelledPods.map(({ member }) => member)]);
  return {
    now: new Date(world.operatorMillis()).toISOString().replace('.000', ''),
    freshClusterId: `cluster-${world.serial()}`,
    resource: {
      ...resource,
      deleting: false,
      archives: false,
      copies: [],
      security: 'Disabled',
      storageSize: String(resource.storageBytes),
      grownBytes: Number(resource.status.grownSize ?? 0),
      reachedBytes: resource.status.volumeSize === undefined ? null : Number(resource.status.volumeSize),
    },
    templateHash: resource.templateHash,
    sharedObjectsCurrent: true,
    statefulSets: [...seen.statefulSets.statefulSets.values()].map((one) => ({
      ...one,
      deleting: false,
      drifted: one.edit !== null,
      podError: null,
    })),
    pods: labelledPods.map(({ leavingIn, state, frozenFor, hangs, ...pod }) => ({
      ...pod,
      ...(hangs && leavingIn !== null ? { stuckTerminating: `pod ${pod.member} does not end` } : {}),
      ...(state === 'running' ? ({ overdue: true } as const) : {}),
      ...(frozenFor > 0 && state === 'ready' ? ({ serverReady: true } as const) : {}),
      oldRevision: isOldRevision(pod.revision, seen.statefulSets.statefulSets.get(pod.member)),
      deleting: leavingIn !== null,
      state: frozenFor > 0 && state === 'ready' ? 'running' : state,
      error: state === 'failing' ? 'CrashLoopBackOff' : null,
    })),
    unlabelled: [
      ...pods
        .filter(({ unlabelled }) => unlabelled)
        .map(({ member, uid }) => ({ object: 'pod', member, uid }) as const),
      ...claims
        .filter(({ unlabelled }) => unlabelled)
        .map(({ member, uid }) => ({ object: 'claim', member, uid }) as const),
    ],
    claims: labelledClaims.map((claim) => ({
      member: claim.member,
      uid: claim.uid,
      deleting: claim.deleting,
      phase: claim.lost ? 'Lost' : world.isPending(claim) ? 'Pending' : 'Bound',
      requestedBytes: claim.requestedBytes,
      capacityBytes: claim.capacityBytes,
      resizeNeedsRestart: claim.resizeNeedsRestart,
      resizeError: claim.requestedBytes > world.largestBytes ? 'ControllerResizeInfeasible' : null,
      expansion: claim.requestedBytes > world.largestBytes ? 'failed' : undefined,
      isOwnRequest: claim.ownRequest?.bytes === claim.requestedBytes && claim.ownRequest.isOfSpec,
      ownedByStatefulSet: claim.ownedByStatefulSet,
      ownedByCluster: claim.ownedByCluster,
      kept: claim.kept,
    })),
    answers: new Map([...members].map((member) => [member, answer(world, member, deaf)])),
    zones:
      resource.leaderZone === undefined
        ? undefined
        : {
            preferred: resource.leaderZone,
            ofMembers: new Map(pods.map(({ member }) => [member, zoneOf(member)])),
            error: null,
          },
    strayClaims: [],
    extraClaims: [],
    secretTasks: [],
    lacksSecrets: false,
    secretProblem: null,
    certificates: null,
    secretError: null,
    lastFailures: [],
  };
}

function isOldRevision(revision: string, set: WorldStatefulSet | undefined): boolean {
  return set !== undefined && set.edit === null && revisionOf(set) !== revision;
}

function answer(world: World, member: string, deaf: ReadonlySet<string>): Answer {
  const pod = world.api.pods.get(member);
  const process = pod?.unlabelled === false ? pod.process : null;
  const volume = world.volumeOf(member);
  if (process === null || volume === null || world.mute.has(member) || deaf.has(member)) {
    return { kind: 'unreachable', reason: 'no connection' };
  }
  if (volume.clusterId === null) return { kind: 'waiting', memberId: volume.id };
  const store = world.stores.get(volume.clusterId);
  if (store === undefined) throw new Error(`no store ${volume.clusterId}`);
  return memberAnswer(world, store, volume, process, member);
}

function memberAnswer(world: World, store: Store, volume: Volume, process: Process, name: string): Answer {
  const { voters, learners, outgoing } = store.configurationAt(process.configurationIndex);
  const leads = process.leaderId === volume.id;
  const learner = learners.some(({ id }) => id === volume.id);
  // A leader that was just cut off has not noticed it yet.
  const isActive = (id: number): boolean => world.isUp(id) || world.cutOff.has(name);
  const show = ({ id, name: called }: Identity, voter: boolean, leaving: boolean): ConfiguredMember => ({
    id,
    name: called,
    role: id === process.leaderId ? 'leader' : voter ? 'voter' : 'learner',
    outgoing: leaving,
    active: leads ? isActive(id) : null,
    disk: null,
    matchIndex: leads || id === volume.id ? store.match(id) : null,
    healthy: leads ? isActive(id) && store.hasCaughtUp(id) && !store.isQuarantined(id) : null,
  });
  const leaving = outgoing.filter(({ id }) => !voters.some((one) => one.id === id));
  const claim = world.api.claims.get(name);
  return {
    kind: 'member',
    ...(claim && { disk: diskOf(world, claim) }),
    clusterId: store.clusterId,
    memberId: volume.id,
    role: volume.removed ? 'removed' : leads ? 'leader' : learner ? 'learner' : 'follower',
    term: process.term,
    leaderId: process.leaderId,
    lastIndex: leads ? store.lastIndex : volume.match,
    commitIndex: Math.min(volume.match, store.committed),
    appliedIndex: Math.min(volume.match, store.committed),
    lagSeconds: learner ? 1 : undefined,
    changing: outgoing.length > 0,
    quarantine: volume.quarantined ? { kind: 'damaged', text: 'damaged: a flipped bit' } : null,
    members: [
      ...voters.map((one) => show(one, true, false)),
      ...leaving.map((one) => show(one, true, true)),
      ...learners.map((one) => show(one, false, false)),
    ],
  };
}
