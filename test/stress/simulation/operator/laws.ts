// What must never happen, whatever fails. Each step is checked against the state at the time when
// the operator observed the cluster, because it could not know of later changes.
import type { Plan, Step } from '../../../../operator/plan/action.ts';
import type { Observed } from '../../../../operator/plan/observed.ts';
import { STANDBY } from './objects.ts';
import type { World } from './objects.ts';

/** The real state of the cluster at one time. */
export interface Truth {
  readonly clusterId: string | null;
  readonly leader: number | null;
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  /**
   * Voters that run, are not far behind, reach the others and are not being stopped, as far as this
   * can be observed.
   */
  readonly healthy: ReadonlySet<number>;
  /** Ids on the volumes, by member name. */
  readonly ids: ReadonlyMap<string, number>;
}

export function truthOf(world: World): Truth {
  const store = world.store();
  const configuration = store?.configuration;
  const voters = configuration?.voters.map(({ id }) => id) ?? [];
  const leaving = (id: number): boolean => world.runningMember(id)?.leavingIn !== null;
  // A single voter needs no connection to others.
  const alone = (id: number): boolean => voters.length === 1 && world.runningMember(id) !== null;
  return {
    clusterId: store?.clusterId ?? null,
    leader: store?.leader ?? null,
    voters,
    learners: configuration?.learners.filter(({ name }) => name !== STANDBY).map(({ id }) => id) ?? [],
    healthy: new Set(voters.filter((id) => (store?.seemsHealthy(id) === true || alone(id)) && !leaving(id))),
    ids: new Map([...world.api.claims.values()].map(({ member, volume }) => [member, volume.id])),
  };
}

const most = (count: number): number => Math.floor(count / 2) + 1;

/**
 * Checks a step that is about to be carried out. `fresh`: the operator saw the API server's objects
 * as they were at `truth`.
 */
export function checkStep(world: World, step: Step, observed: Observed, truth: Truth, fresh: boolean): void {
  checkSites(world, step, observed);
  if (observed.resource.hibernate === true) {
    checkHibernation(world, step, observed);
    return;
  }
  if (step.member === STANDBY) return;
  checkForeign(world, step, observed);
  if (step.kind === 'bootstrap') checkBootstrap(world, step);
  if (step.kind === 'delete-claim') checkVolume(world, step.member, step.claimUid);
  if (step.kind === 'add-learner' && truth.learners.some((id) => id !== step.memberId)) {
    world.violate('asks for a second learner');
  }
  if (fresh) checkQuorum(world, step, truth);
  if (fresh) checkTied(world, step, observed);
}

/** Checks what a plan reports, and which pods it lets a drain evict. */
export function checkPlan(world: World, { status, maintenance }: Plan, observed: Observed, truth: Truth): void {
  const { voters, healthy, ids, leader } = truth;
  const told = JSON.stringify(status.conditions);
  checkReady(world, status, observed);
  const ready = observed.pods.filter(({ member, state }) => state === 'ready' && healthy.has(ids.get(member) ?? 0));
  // The operator can only count the voters that it has heard of.
  const known = observed.resource.status.members?.filter(({ role }) => role === 'leader' || role === 'voter') ?? [];
  const isKnown = known.length === voters.length && known.every(({ id }) => voters.includes(Number(id)));
  if (leader !== null && isKnown && ready.length >= most(voters.length) && /QuorumLost|DataLost/.test(told)) {
    world.violate(`reports a serving cluster as lost: ${told}`);
  }
  if (observed.pods.some(({ stuckTerminating }) => stuckTerminating !== undefined && !told.includes(stuckTerminating)))
    world.violate('hides a hung pod');
  for (const action of maintenance) {
    if (action.kind !== 'flag-pod' || action.flag !== 'evictable' || !action.isSet) continue;
    const isNeeded = healthy.has(ids.get(action.member) ?? 0) && healthy.size === most(voters.length);
    if (isNeeded) world.violate(`lets a drain evict ${action.member}: the others are no majority`);
  }
}

/** A cluster is Ready for a generation only after that generation was seen to work. */
function checkReady(world: World, status: Plan['status'], { answers }: Observed): void {
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  const { resource, pods, claims } = world.api;
  if (ready?.status !== 'True' || ready.observedGeneration !== resource.generation) return;
  const isStandby = resource.standby !== undefined && status.clusterId === undefined;
  const voters = (status.members ?? []).filter(({ role }) => role === 'leader' || role === 'voter');
  const needed = isStandby ? [STANDBY] : voters.map(({ name }) => name);
  const demand = (holds: boolean, what: string): void => {
    if (!holds) world.violate(`is Ready for generation ${resource.generation}, but ${what}`);
  };
  if (resource.hibernate === true) {
    if (isStandby && status.standby?.completeUntil === undefined) return;
    for (const name of needed) demand(claims.get(name)?.lost === false, `${name} has no volume`);
    return;
  }
  demand(isStandby || needed.length === resource.replicas, `it has ${needed.length} voters`);
  for (const name of needed) {
    const pod = pods.get(name);
    demand(pod?.templateHash === resource.templateHash, `${name} does not run its template`);
    demand(pod?.state === 'ready' && pod.leavingIn === null, `the pod of ${name} is not ready, or is ending`);
    demand(answers.get(name)?.kind === 'member', `${name} has not answered`);
  }
}

/** A standby changes no store and keeps its data, and its primary leaves it alone. */
function checkSites(world: World, step: Step, { resource }: Observed): void {
  const isStandby = resource.standby !== undefined && resource.status.clusterId === undefined;
  if (isStandby && ('memberId' in step || 'leader' in step)) world.violate(`a standby asks for ${step.kind}`);
  if (step.member !== STANDBY) return;
  if (resource.standbyHost !== undefined) world.violate(`${step.kind} at the wanted standby`);
  const claim = world.api.claims.get(STANDBY);
  if (isStandby && step.kind === 'delete-claim' && claim?.uid === step.claimUid && claim.volume.clusterId !== null) {
    world.violate('deletes the volume of the standby');
  }
}

/** A hibernation only stops members, and no voter's volume goes with them. */
function checkHibernation(world: World, step: Step, observed: Observed): void {
  if (step.kind !== 'delete-pod' && step.kind !== 'delete-stateful-set') world.violate(`${step.kind} in hibernation`);
  const claim = observed.claims.find(({ member }) => member === step.member);
  const runs = observed.pods.some(({ member, deleting }) => member === step.member && !deleting);
  const votes = world.store()?.configuration.voters.some(({ name }) => name === step.member) === true;
  if (claim?.deleting === true && runs && votes) checkVolume(world, step.member, claim.uid);
  checkTied(world, step, observed);
}

/** The volume of a member must not be deleted with its StatefulSet. */
function checkTied(world: World, step: Step, { claims }: Observed): void {
  if (step.kind !== 'delete-stateful-set') return;
  const claim = claims.find(({ member }) => member === step.member);
  if (claim?.ownedByStatefulSet === true) checkVolume(world, step.member, claim.uid);
}

/**
 * The cluster is bootstrapped under the id in the status, and never while another member has data.
 */
function checkBootstrap(world: World, step: Extract<Step, { kind: 'bootstrap' }>): void {
  const { status } = world.api.resource;
  if (status.clusterId !== step.clusterId) world.violate('bootstraps a cluster whose id is not in the status');
  for (const { volume, member } of world.api.claims.values()) {
    if (volume.clusterId !== null && volume.id !== step.memberId) world.violate(`bootstraps while ${member} has data`);
  }
}

/**
 * A volume may be deleted only when its member is not in the configuration, or is quarantined.
 */
function checkVolume(world: World, member: string, uid: string): void {
  const claim = world.api.claims.get(member);
  if (claim?.uid !== uid || claim.lost) return;
  const { id, clusterId } = claim.volume;
  const own = world.api.resource.status.clusterId;
  if (claim.kept && clusterId !== null && clusterId !== own) world.violate(`deletes the kept volume of ${member}`);
  const isNeeded = clusterId !== null && world.stores.get(clusterId)?.isMember(id) === true;
  if (isNeeded && !claim.volume.quarantined) {
    world.violate(`deletes the volume of member ${member} (${id})`);
  }
}

/** No step may touch a member that has reported another cluster's data. */
function checkForeign(world: World, step: Step, observed: Observed): void {
  const own = observed.resource.status.clusterId;
  if (own === undefined || step.kind === 'apply-stateful-set') return;
  const answer = observed.answers.get(step.member);
  if (answer?.kind === 'member' && answer.clusterId !== own) world.violate(`${step.kind} at foreign ${step.member}`);
}

/**
 * No step may stop or remove a member that a majority needs. No step may stop the leader: it must
 * transfer its leadership first.
 */
function checkQuorum(world: World, step: Step, { voters, healthy, leader, ids }: Truth): void {
  if (voters.length === 0) return;
  const besides = (id: number): number => [...healthy].filter((one) => one !== id).length;
  if (step.kind === 'remove' && voters.includes(step.memberId)) {
    if (besides(step.memberId) < most(voters.length - 1))
      world.violate(`removes ${step.member}, which the quorum needs`);
    if (healthy.size < most(voters.length)) world.violate(`removes ${step.member} without a quorum`);
  }
  if (step.kind === 'promote' && healthy.size + 1 < most(voters.length + 1)) {
    world.violate(`promotes ${step.member} without a healthy majority`);
  }
  if (step.kind === 'replace' && besides(step.oldMemberId) < most(voters.length)) {
    world.violate(`replaces ${step.oldMemberId} without a quorum besides it`);
  }
  const stops = step.kind === 'delete-pod' || step.kind === 'delete-stateful-set';
  if (!stops || voters.length === 1 || healthy.size < most(voters.length)) return;
  const id = ids.get(step.member) ?? 0;
  if (!healthy.has(id)) return;
  if (besides(id) < most(voters.length)) world.violate(`${step.kind} ${step.member}: the others are no majority`);
  if (leader === id) world.violate(`${step.kind} ${step.member}, which leads`);
}
