/**
 * The part of a run that removes events: which streams live and die, which machines reclaim space,
 * and how long members are of an earlier version. Drawn from a stream of random numbers of its own,
 * so that it changes nothing else about a seed.
 */
import type { DriverSettings } from '../../../../../src/cluster/driver/settings.ts';
import { CHECKS_MAX } from '../../../../../src/storage/reclaim/reclaimer.ts';
import { SeededRandom } from '../../../../support/seeded-random.ts';

const CHECK_MILLIS = [10, 50, 300];

/** The longest pause that a machine makes between two rounds of erasures. */
export const ERASURE_PAUSE_MICROS = CHECKS_MAX * Math.max(...CHECK_MILLIS) * 1000;

/** Times in microseconds. */
export interface LifeProfile {
  readonly streams: number;
  readonly clients: number;
  /** Average pause of a client between operations. */
  readonly restMicros: number;
  /** Average time between two comparisons of a machine with the model. */
  readonly lookMicros: number;
  /**
   * The first members are of an earlier version, which knows no deletion, and are updated one by
   * one from this time on. 0: they are of this version.
   */
  readonly updateMicros: number;
}

/** How a machine reclaims space. */
export type Reclaiming = Pick<DriverSettings, 'reclaim'>;

/** Null: nothing is ever removed in this run. */
export function lifeProfileOf(seed: number): LifeProfile | null {
  const random = new SeededRandom(seed, 'life profile');
  if (random.chance(0.3)) return null;
  const pick = (...values: readonly number[]): number => random.pick(values) ?? 0;
  return {
    streams: pick(1, 2, 3),
    clients: pick(1, 2),
    restMicros: pick(10_000, 30_000, 80_000),
    lookMicros: pick(50_000, 150_000),
    updateMicros: pick(0, 0, 0, 300_000, 1_000_000),
  };
}

/** Some machines reclaim as fast as they can, some slowly, some not at all. */
export function reclaimingOf(seed: number, machine: number): Reclaiming {
  const random = new SeededRandom(seed, `reclaiming of machine ${machine}`);
  return {
    reclaim: {
      bytesPerSecond: random.pick([0, 200_000, 100_000_000, 100_000_000]) ?? 0,
      checkMillis: random.pick(CHECK_MILLIS) ?? 10,
      everythingMillis: random.pick([100, 500, 2_000]) ?? 100,
    },
  };
}
