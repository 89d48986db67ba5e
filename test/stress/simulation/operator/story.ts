// Stories: random lives of a cluster, and how one is run and judged.
import * as fc from 'fast-check';
import type { Rules } from '../../../../operator/plan/rules.ts';
import type { Disturbance } from './disturbance.ts';
import { DISTURBANCES } from './disturbance.ts';
import type { EarlierLife } from './earlier-life.ts';
import { EARLIER_LIVES, keepVolumes } from './earlier-life.ts';
import type { Round } from './life.ts';
import { deviations, Life, MISHAPS } from './life.ts';
import { isFull, World } from './objects.ts';

export interface Story {
  readonly seed: number;
  /** Replicas in the first spec. */
  readonly replicas: number;
  readonly earlier: EarlierLife;
  /** Replicas of the earlier cluster. */
  readonly members: number;
  readonly rounds: readonly Round[];
}

const often = <T>(value: T, arbitrary: fc.Arbitrary<T>, weight: number): fc.Arbitrary<T> =>
  fc.oneof({ weight, arbitrary: fc.constant(value) }, { weight: 1, arbitrary });

const SEEN_FRESH = fc.constant([0, 0, 0, 0] as const);
const SEEN_STALE = fc.tuple(fc.nat(3), fc.nat(3), fc.nat(3), fc.nat(3));

function roundOf(what: fc.Arbitrary<Disturbance>, stale: fc.Arbitrary<Round['stale']>): fc.Arbitrary<Round> {
  return fc.record({
    what: often<Disturbance>('nothing', what, 2),
    pick: fc.nat(59),
    mishap: often<Round['mishap']>('none', fc.constantFrom(...MISHAPS), 2),
    deaf: often(0, fc.nat(31), 3),
    stale,
  });
}

/** What can hide kept volumes from the operator before it has adopted their cluster. */
const HIDING = [
  'unlabel-claim',
  'delete-stateful-set-by-hand',
  'orphan-by-hand',
  'evict',
  'mute',
  'unmute',
  'pause',
] as const satisfies readonly Disturbance[];

/**
 * Stories of kept volumes that are hidden while the operator looks for their cluster. Among all
 * stories, these are rare.
 */
export const KEPT_VOLUMES: fc.Arbitrary<Story> = fc.record({
  seed: fc.integer(),
  replicas: fc.constantFrom(1, 3, 5),
  earlier: fc.constantFrom('all', 'one-lost', 'one-empty'),
  members: fc.constantFrom(1, 3, 5),
  rounds: fc.array(roundOf(fc.constantFrom(...HIDING), SEEN_FRESH), { minLength: 5, maxLength: 40, size: 'max' }),
});

/**
 * Stories in which the operator sees the current objects of the API server, or each kind as it was
 * up to three rounds ago.
 */
export function stories(seen: 'fresh' | 'stale'): fc.Arbitrary<Story> {
  const round = roundOf(fc.constantFrom(...DISTURBANCES), seen === 'fresh' ? SEEN_FRESH : SEEN_STALE);
  return fc.record({
    seed: fc.integer(),
    replicas: fc.constantFrom(1, 3, 5),
    earlier: fc.constantFrom(...EARLIER_LIVES),
    members: fc.constantFrom(1, 3, 5),
    rounds: fc.array(round, { minLength: 10, maxLength: 120, size: 'max' }),
  });
}

/**
 * Runs a story. Returns the number of rounds until the cluster has converged. Throws, with the end
 * of the history, when a law is broken or the cluster does not converge.
 */
export function live({ seed, replicas, rounds, earlier, members }: Story, rules?: Rules): number {
  const world = new World(seed, replicas);
  keepVolumes(world, earlier, members, seed >>> 0);
  const remembers = rounds.some(({ stale }) => stale.some((states) => states > 0));
  const life = new Life(world, { remembers, ...(rules === undefined ? {} : { rules }) });
  for (const round of rounds) {
    life.round(round);
    if (world.violations.length > 0) throw failure(world, world.violations.join('; '));
  }
  const took = life.calm();
  if (world.violations.length > 0) throw failure(world, world.violations.join('; '));
  if (earlier === 'conflicting') return judgeConflict(world);
  if (took !== null) return took;
  const conditions = JSON.stringify(world.api.resource.status.conditions, null, 1);
  throw failure(world, `does not converge: ${deviations(world).join('; ')} ${conditions}`);
}

/**
 * Conflicting data cannot be resolved. The operator must report them; the laws check that it
 * deletes none.
 */
function judgeConflict(world: World): number {
  const { conditions, clusterId } = world.api.resource.status;
  const known = new Set(
    [...world.api.claims.values()]
      .filter((claim) => !claim.lost && !isFull(claim))
      .filter(({ member }) => world.api.pods.has(member) && world.api.statefulSets.has(member))
      .flatMap(({ volume }) => volume.clusterId ?? []),
  );
  // The operator may know only one of the two clusters: the volume of the other may be lost or
  // full, or have no pod.
  if (known.size < 2) return 1;
  const reason = conditions?.find(({ type }) => type === 'Degraded')?.reason;
  if (reason !== 'ConflictingData') throw failure(world, `reports ${reason} instead of ConflictingData`);
  if (clusterId !== undefined && !world.stores.has(clusterId)) throw failure(world, `bootstrapped ${clusterId}`);
  return 1;
}

/** Returns an error with the end of the history. */
export function failure(world: World, what: string): Error {
  return new Error(`${what}\n${world.history.slice(-60).join('\n')}`);
}
