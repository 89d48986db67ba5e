// The data grows, while others resize claims, drivers are slow, hang or refuse, and members are
// replaced. A request falls only if it has failed or the spec was lowered, which carry-out.ts
// checks. No disk fills while the maximum leaves room and its driver keeps up.
import { expect, it } from 'vitest';
import { runs, TEST_SEED } from '../../../support/runs.ts';
import { deviations, Life, MISHAPS } from './life.ts';
import { diskOf, World } from './objects.ts';
import type { WorldClaim } from './objects.ts';
import { failure } from './story.ts';

const ROUNDS = 400;
/** At this rate, the last third of a volume lasts about 130 rounds. */
const GROWTH = 1.003;
const SLOW_TICKS_MAX = 30;
const LIVES = Number(process.env['PLAN_RUNS'] ?? runs(25));

/** Changes a claim or the spec. Returns whether the drivers and the maximum still leave room. */
function interfere(world: World, claim: WorldClaim, isHarsh: boolean): boolean {
  const { random, api } = world;
  const what = random.pick(['slow', 'raise', 'raise all', 'impossible', ...(isHarsh ? ['hang', 'maximum'] : [])]);
  world.history.push(`${what} ${claim.member}`);
  const raised = what === 'raise all' ? [...api.claims.values()] : what === 'raise' ? [claim] : [];
  for (const one of raised) one.requestedBytes += random.between(1, 500);
  if (what === 'impossible') claim.requestedBytes += world.largestBytes;
  if (what === 'slow' && claim.capacityBytes >= claim.requestedBytes) claim.busyFor = random.below(SLOW_TICKS_MAX);
  if (what === 'hang') claim.busyFor = ROUNDS;
  if (what === 'maximum') {
    api.resource.bytesMax = random.between(1000, 5000);
    api.resource.resourceVersion += 1;
  }
  return what !== 'hang' && what !== 'maximum';
}

function live(seed: number): void {
  const world = new World(seed, 3);
  const { random, api } = world;
  api.resource.bytesMax = 50_000;
  const life = new Life(world, { remembers: true });
  life.calm();
  world.dataBytes = 550;
  const isHarsh = random.chance(0.5);
  let keepsUp = true;
  for (let round = 0; round < ROUNDS; round++) {
    world.dataBytes *= GROWTH;
    const claim = random.pick([...api.claims.values()]);
    if (claim && random.chance(0.03)) keepsUp = interfere(world, claim, isHarsh) && keepsUp;
    const what = random.chance(0.02)
      ? (random.pick(['delete-claim-by-hand', 'evict', 'scale'] as const) ?? 'nothing')
      : 'nothing';
    const mishap = random.chance(0.2) ? (random.pick(MISHAPS) ?? 'none') : 'none';
    // The operator adds a learner only after a plan from live lists, which show the size of its
    // new volume. `plan-properties` checks that the step is safe without them.
    const isJoining = [...api.claims.values()].some(({ volume }) => volume.clusterId === null);
    const stale = [random.below(2), 0, 0, random.below(isJoining ? 1 : 3)] as const;
    life.round({ what, pick: random.below(60), mishap, deaf: random.chance(0.2) ? random.below(32) : 0, stale });
    // An empty volume may still have the size of an old template.
    const full = [...api.claims.values()].find(
      (one) => one.volume.clusterId !== null && !one.deleting && diskOf(world, one).level === 'full',
    );
    if (keepsUp && full) world.violate(`${full.member} is full at ${full.capacityBytes}`);
    if (world.violations.length > 0) throw failure(world, `seed ${seed}: ${world.violations.join('; ')}`);
  }
  for (const claim of api.claims.values()) claim.busyFor = 0;
  life.calm();
  expect([...world.violations, ...deviations(world)], `seed ${seed}`).toEqual([]);
}

it('volumes keep up with the data, and every size is respected', { timeout: 10_000 * LIVES }, () => {
  for (let life = 0; life < LIVES; life++) live(TEST_SEED + life);
});
