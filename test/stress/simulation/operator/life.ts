// The life of a simulated cluster under its operator. In each round something happens, and the
// operator observes, plans and takes one step, or fails before or after it. Then all failures end,
// and the operator must bring the cluster to the state in the spec.
import type { Plan, Maintenance } from '../../../../operator/plan/action.ts';
import type { Observed, ObservedFailure } from '../../../../operator/plan/observed.ts';
import { plan } from '../../../../operator/plan/plan.ts';
import type { Rules } from '../../../../operator/plan/rules.ts';
import { RULES } from '../../../../operator/plan/rules.ts';
import { carryOut, carryOutMaintenance, writeStatus } from './carry-out.ts';
import { tick } from './controllers.ts';
import type { Disturbance } from './disturbance.ts';
import { disturb, endDisturbances } from './disturbance.ts';
import type { Truth } from './laws.ts';
import { checkPlan, checkStep, truthOf } from './laws.ts';
import { revisionOf, STANDBY, zoneOf } from './objects.ts';
import type { ApiObjects, World, WorldClaim } from './objects.ts';
import { copyObjects, observe } from './observation.ts';
import { Refused } from './store.ts';

/**
 * How the operator crashes in a round: before it writes the status, before its maintenance, before
 * its step, or after its step. Then it restarts, and does not remember which actions failed.
 * `late`: a replaced operator carries out its plan one round later.
 */
export const MISHAPS = ['none', 'before-status', 'before-maintenance', 'before-step', 'after-step', 'late'] as const;

export interface Round {
  readonly what: Disturbance;
  readonly pick: number;
  readonly mishap: (typeof MISHAPS)[number];
  /** Bit mask of the members that do not answer. */
  readonly deaf: number;
  /**
   * How many states back the operator sees each kind of object (resource, StatefulSets, pods,
   * claims). All 0: it sees the current ones.
   */
  readonly stale: readonly [number, number, number, number];
}

interface Look {
  readonly observed: Observed;
  readonly planned: Plan;
  readonly truth: Truth;
  readonly fresh: boolean;
}

/** More rounds than any cluster needs to converge. */
const CALM_ROUNDS = 400;
/** Number of past states that the operator may still see. */
const REMEMBERED = 4;

export class Life {
  readonly world: World;
  readonly #rules: Rules;
  readonly #remembers: boolean;
  /**
   * Past states of the API server's objects, newest first; empty when the operator always sees the
   * current one.
   */
  readonly #past: ApiObjects[] = [];
  #late: Look | null = null;
  /** What failed in the operator's last round. A restarted operator has forgotten it. */
  #failures: readonly ObservedFailure[] = [];

  constructor(world: World, { rules = RULES, remembers = false }: { rules?: Rules; remembers?: boolean } = {}) {
    this.world = world;
    this.#rules = rules;
    this.#remembers = remembers;
  }

  /** Runs one round. */
  round({ what, pick, mishap, deaf, stale }: Round): void {
    const { world } = this;
    tick(world);
    if (this.#remembers) this.#past.unshift(copyObjects(world));
    this.#past.length = Math.min(this.#past.length, REMEMBERED);
    const look = this.#look(stale, deaf);
    // The operator cannot know of a volume that is deleted after it has decided to remove another
    // voter. The remaining voters may need that volume for their majority.
    const isRemoving = [look, this.#late].some((one) => one?.planned.step?.kind === 'remove');
    disturb(world, isRemoving && what === 'delete-claim-by-hand' ? 'nothing' : what, pick);
    // A replaced operator that does not know it yet carries out its earlier plan.
    if (this.#late !== null) this.#act(this.#late, 'none');
    this.#late = null;
    if (mishap === 'late') this.#late = look;
    else this.#act(look, mishap);
  }

  /**
   * Ends all disturbances and lets the operator work. Returns the number of rounds until the
   * cluster has converged; null: it does not converge.
   */
  calm(): number | null {
    const { world } = this;
    this.#late = null;
    endDisturbances(world);
    let convergedRounds = 0;
    for (let round = 1; round <= CALM_ROUNDS; round++) {
      tick(world);
      this.#past.length = 0;
      const look = this.#look([0, 0, 0, 0], 0);
      this.#act(look, 'none');
      convergedRounds =
        look.planned.step === null && look.planned.maintenance.length === 0 && deviations(world).length === 0
          ? convergedRounds + 1
          : 0;
      if (convergedRounds >= 5) return round;
    }
    return null;
  }

  #look(stale: Round['stale'], deaf: number): Look {
    const { world } = this;
    const at = (back: number): ApiObjects => this.#past[Math.min(back, this.#past.length - 1)] ?? world.api;
    const [resource, statefulSets, pods, claims] = stale.map(at) as [ApiObjects, ApiObjects, ApiObjects, ApiObjects];
    const silent = new Set([...world.api.pods.keys()].filter((_, index) => ((deaf >> index) & 1) === 1));
    const seen = observe(world, { resource, statefulSets, pods, claims }, silent);
    const observed = { ...seen, lastFailures: this.#failures };
    const fresh = stale.every((back) => back === 0);
    const look = { observed, planned: plan(observed, this.#rules), truth: truthOf(world), fresh };
    if (fresh) checkPlan(world, look.planned, observed, look.truth);
    // The operator plans each step again from live lists. Other steps must be safe without that,
    // but no plan can choose a voter to remove while it takes a deleted volume for a lasting one.
    const hidesDeletion = [...claims.claims.values()].some(
      ({ member, deleting }) => !deleting && world.api.claims.get(member)?.deleting === true,
    );
    if (!fresh && hidesDeletion && look.planned.step?.kind === 'remove') return this.#look([0, 0, 0, 0], deaf);
    return look;
  }

  /** A rejected action does not prevent the others. */
  #keepUp(action: Maintenance, observed: Observed): void {
    try {
      carryOutMaintenance(this.world, action, observed);
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      this.world.history.push(`refused ${action.kind}: ${error.message}`);
    }
  }

  #act({ observed, planned, truth, fresh }: Look, mishap: Round['mishap']): void {
    const { world } = this;
    this.#failures = [];
    if (mishap === 'before-status') return;
    try {
      const { resourceVersion } = observed.resource as unknown as { resourceVersion: number };
      writeStatus(world, resourceVersion, planned.status);
      if (mishap === 'before-maintenance') return;
      for (const action of planned.maintenance) this.#keepUp(action, observed);
      if (mishap === 'before-step' || planned.step === null) return;
      const why = planned.status.conditions?.find(({ type }) => type === 'Progressing')?.message ?? '';
      world.history.push(
        `${planned.step.kind} ${planned.step.member}: ${why}${mishap === 'none' ? '' : `, ${mishap}`}`,
      );
      checkStep(world, planned.step, observed, truth, fresh);
      carryOut(world, planned.step, observed);
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      world.history.push(`refused: ${error.message}`);
      const { step } = planned;
      // An operator that crashes after its step does not remember that it was rejected.
      if (step !== null && mishap !== 'after-step')
        this.#failures = [{ action: step.kind, member: step.member, message: error.message }];
    }
  }
}

/** How the cluster differs from its spec; empty when it does not. */
export function deviations(world: World): string[] {
  const { resource, statefulSets, pods, claims } = world.api;
  const { status } = resource;
  const store = world.store();
  const found: string[] = [];
  const expect = (holds: boolean, what: string): void => {
    if (!holds) found.push(what);
  };
  const voters = store?.configuration.voters ?? [];
  expect(voters.length === resource.replicas, `${voters.length} voters instead of ${resource.replicas}`);
  const learners = store?.configuration.learners.map(({ name }) => name).join();
  expect(learners === (resource.standbyHost === undefined ? '' : STANDBY), `the learners are [${learners}]`);
  expect(
    voters.every(({ id }) => store?.isHealthy(id) === true),
    'a voter is not healthy',
  );
  const names = voters.map(({ name }) => name).sort();
  // A kept volume without a member stays, because its content is unknown.
  const isLeftAlone = ({ member, kept }: WorldClaim): boolean =>
    kept && !statefulSets.has(member) && !pods.has(member) && !names.includes(member);
  for (const [kind, keys] of [
    ['StatefulSets', statefulSets.keys()],
    ['pods', pods.keys()],
    ['claims', [...claims.values()].filter((claim) => !isLeftAlone(claim)).map(({ member }) => member)],
  ] as const) {
    const there = [...keys].sort();
    expect(there.join() === names.join(), `${kind} ${there.join(' ')} instead of ${names.join(' ')}`);
  }
  for (const pod of pods.values()) {
    expect(pod.state === 'ready' && pod.leavingIn === null, `pod ${pod.member} is ${pod.state}`);
    expect(pod.templateHash === resource.templateHash, `pod ${pod.member} is outdated`);
    const set = statefulSets.get(pod.member);
    expect(set !== undefined && pod.revision === revisionOf(set), `pod ${pod.member} has an old revision`);
    const id = world.volumeOf(pod.member)?.id;
    expect(pod.memberId === id && statefulSets.get(pod.member)?.memberId === id, `${pod.member} is labelled wrongly`);
    expect(pod.leaderLabel === (store?.leader === id), `the leader label of ${pod.member} is wrong`);
  }
  for (const { templateHash, deletesVolume, member, replicas, edit } of statefulSets.values()) {
    expect(replicas === 1 && edit === null, `StatefulSet ${member} has a manual edit`);
    expect(!deletesVolume, `StatefulSet ${member} would delete its volume`);
    expect(templateHash === resource.templateHash, `StatefulSet ${member} is outdated`);
  }
  for (const claim of claims.values()) {
    const { member, capacityBytes, deleting, lost, ownedByStatefulSet, ownedByCluster } = claim;
    if (isLeftAlone(claim)) continue;
    expect(
      !deleting && !lost && capacityBytes >= resource.storageBytes,
      `claim ${member} is being deleted, lost or too small`,
    );
    expect(
      !ownedByStatefulSet && ownedByCluster === (resource.whenDeleted === 'Delete'),
      `claim ${member} has the wrong retention policy`,
    );
  }
  const settled = (type: string): string | undefined => status.conditions?.find((one) => one.type === type)?.status;
  const hasZone = names.some((name) => zoneOf(name) === resource.leaderZone);
  expect(hasZone === (settled('LeaderInZone') === 'True'), 'the leader is not in its zone');
  expect(![...pods.values()].some(({ flags }) => flags.includes('evictable')), 'a healthy pod is evictable');
  expect(settled('Available') === 'True', 'not Available');
  expect(settled('Progressing') === 'False', 'still Progressing');
  expect(settled('Degraded') === 'False', 'still Degraded');
  expect(status.replicas === resource.replicas && status.readyReplicas === resource.replicas, 'status counts wrongly');
  return found;
}
