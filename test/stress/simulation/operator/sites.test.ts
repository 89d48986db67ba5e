// Hibernation, a primary and a standby in the simulated world, with the failures of every other
// story. TEST_SEED selects the lives, and PLAN_RUNS sets their number.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { defined } from '../../../../src/lib/assert.ts';
import { runs, TEST_SEED } from '../../../support/runs.ts';
import { endDisturbances } from './disturbance.ts';
import { deviations, Life } from './life.ts';
import { STANDBY, World } from './objects.ts';
import type { WorldResource } from './objects.ts';
import { Store } from './store.ts';
import type { Configuration } from './store.ts';
import { failure, stories } from './story.ts';

// The edits come from the world's own random numbers, so shrinking a story would not isolate them.
const options = { endOnFailure: true, numRuns: Number(process.env['PLAN_RUNS'] ?? runs(60)), seed: TEST_SEED };
const limits = { timeout: 2_000 * options.numRuns };
const anyStory = fc.oneof(stories('fresh'), stories('stale'));
const QUIET = { what: 'nothing', pick: 0, mishap: 'none', deaf: 0, stale: [0, 0, 0, 0] } as const;
const FOLLOWS = { primaryDomain: 'east.test', host: 'foo-0-0.west.test' };
const PROMOTES = { ...FOLLOWS, promote: 'PrimaryIsStoppedOrCutOff' } as const;

/** The cluster at the other site. While it has a leader, it feeds the standby. */
class Primary extends Store {
  readonly #world: World;

  constructor(world: World) {
    super(world, 'primary', []);
    this.#world = world;
    this.lastIndex = 10_000;
    this.leader = 1;
  }

  override configurationAt(): Configuration {
    const learners = [{ id: this.#world.volumeOf(STANDBY)?.id ?? 0, name: STANDBY }];
    return { voters: [{ id: 1, name: 'east-1' }], learners, outgoing: [] };
  }

  override tick(): void {
    const process = this.#world.api.pods.get(STANDBY)?.process;
    const volume = this.#world.volumeOf(STANDBY);
    if (!process || volume === null) return;
    process.leaderId = this.leader;
    if (this.leader === null) return;
    Object.assign(volume, { clusterId: this.clusterId, match: Math.min(this.lastIndex, volume.match + 2_000) });
  }
}

function edit({ api: { resource }, history }: World, change: Partial<WorldResource>): void {
  history.push(`edit ${JSON.stringify(change)}`);
  Object.assign(resource, change, {
    generation: resource.generation + 1,
    resourceVersion: resource.resourceVersion + 1,
  });
}

function check(world: World, holds: boolean, what: string): void {
  if (holds && world.violations.length === 0) return;
  throw failure(world, `${world.violations.join('; ') || what} ${JSON.stringify(world.api.resource.status)}`);
}

/** Runs rounds without failures. Returns whether the cluster is Ready then. */
function rest(life: Life): boolean {
  endDisturbances(life.world);
  for (let round = 0; round < 50; round++) life.round(QUIET);
  return life.world.api.resource.status.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
}

it('hibernates and resumes at any moment, and keeps or drops a silent standby', limits, async () => {
  const property = fc.property(anyStory, ({ seed, replicas, rounds }) => {
    const world = new World(seed, replicas);
    const life = new Life(world, { remembers: true });
    const { pods, claims } = world.api;
    edit(world, { standbyHost: FOLLOWS.host });
    if (seed % 2 === 0) rest(life);
    for (const round of rounds) {
      const die = world.random.below(40);
      if (die < 4) edit(world, { hibernate: die === 0 });
      else if (die < 6) edit(world, { standbyHost: die === 4 ? FOLLOWS.host : undefined });
      life.round(round);
    }
    edit(world, { hibernate: true });
    const isReady = rest(life);
    // The operator cannot find a pod that has lost both its labels and its StatefulSet.
    const left = [...pods.values()].filter(({ unlabelled }) => !unlabelled);
    check(
      world,
      left.every(({ member }) => claims.get(member)?.deleting === true),
      'a member still runs',
    );
    const voters = world.api.resource.status.members?.filter(({ role }) => role === 'voter') ?? [];
    const hasVolumes = voters.every(({ name }) => claims.get(name)?.lost === false);
    check(world, isReady === (left.length === 0 && hasVolumes), 'Ready is wrong');
    edit(world, { hibernate: false });
    check(world, life.calm() !== null, deviations(world).join('; '));
    expect(world.bootstraps).toBe(1);
  });
  await fc.assert(property, options);
});

it('promotes a standby whose StatefulSet was edited to own its volume', () => {
  const world = new World(1, 1);
  const life = new Life(world, { remembers: true });
  const primary = new Primary(world);
  edit(world, { standby: FOLLOWS });
  expect(rest(life)).toBe(true);
  primary.leader = null;
  edit(world, { standby: PROMOTES });
  life.round(QUIET);
  expect(world.api.resource.status.standby?.promotedAt).toBeDefined();
  defined(world.api.statefulSets.get(STANDBY), 'the StatefulSet').deletesVolume = true;
  check(world, life.calm() !== null, deviations(world).join('; '));
});

it('promotes a standby once, only on request, and only with a complete copy', limits, async () => {
  const property = fc.property(anyStory, ({ seed, replicas, rounds }) => {
    const world = new World(seed, replicas);
    const life = new Life(world, { remembers: true });
    const primary = new Primary(world);
    const { resource } = world.api;
    const hasBegun = (): boolean => resource.status.standby?.promotedAt !== undefined;
    edit(world, { standby: FOLLOWS });
    for (const round of rounds) {
      const die = world.random.below(40);
      // Reverts also come after the promotion, when the API server would refuse them.
      if (die < 5) edit(world, { standby: die < 2 ? PROMOTES : FOLLOWS });
      else if (die < 10) edit(world, { hibernate: die === 5 });
      else if (die < 14) primary.leader = die === 10 ? null : 1;
      const isAllowed = hasBegun() || resource.standby === PROMOTES;
      life.round(round);
      check(world, isAllowed || !hasBegun(), 'promotes without the statement');
      check(world, hasBegun() || [...world.api.pods.keys()].every((name) => name === STANDBY), 'starts a voter');
    }
    primary.leader = 1;
    edit(world, { hibernate: false, standby: FOLLOWS });
    check(world, rest(life) || hasBegun(), 'the standby is not Ready');
    primary.leader = null;
    edit(world, { standby: PROMOTES });
    check(world, life.calm() !== null, deviations(world).join('; '));
    expect(resource.status.clusterId).toBe('fork');
    expect(world.store()?.lastIndex).toBeGreaterThanOrEqual(primary.lastIndex);
  });
  await fc.assert(property, options);
});
