/**
 * The description of a liveness run: the members, their distances, and the faults that stay. All of
 * it follows from the seed. Every time limit of the members is the product's default.
 */
import { DEFAULT_DRIVER_SETTINGS } from '../../../src/cluster/driver/settings.ts';
import { defined } from '../../../src/lib/assert.ts';
import { KiB } from '../../../src/lib/sizes.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { wholeProfileOf } from '../whole/profile.ts';
import type { WholeProfile } from '../whole/profile.ts';
import { LASTING_FAULTS } from './lasting-faults.ts';
import type { LastingFault } from './lasting-faults.ts';
import type { LinkQuality } from './link.ts';

/** A large append must reach a member behind a thin link, through the log or in a snapshot. */
const BULK = ['bulkByLog', 'bulkBySnapshot'] as const;

/** Consecutive seeds take these in turn, so that a short range of seeds has all of them. */
const TRIALS = [...LASTING_FAULTS, ...BULK];

export interface LivenessProfile extends WholeProfile {
  readonly trial: (typeof TRIALS)[number];
  /** The fault of a second member. Null: only one is sick. */
  readonly secondFault: LastingFault | null;
  readonly strikesLeader: boolean;
  /** How long a client may wait for an answer, or for its next event. */
  readonly pauseSecondsMax: number;
  /** A learner joins before the faults begin. */
  readonly hasLearner: boolean;
  /** A new connection costs one more round trip, as it does with TLS. */
  readonly hasTlsDelay: boolean;
  /** The link between two machines, which is alike in both directions. */
  linkBetween(one: number, other: number): LinkQuality;
}

/** A member that is away for some seconds then needs a snapshot. */
const SHORT_LOG = { trimBytes: 8 * KiB, keepEntries: 40 };

/** The profile of a seed. */
export function livenessProfileOf(seed: number): LivenessProfile {
  const random = new SeededRandom(seed, 'liveness profile');
  const trial = defined(TRIALS[seed % TRIALS.length], 'a trial');
  const isBulk = BULK.some((bulk) => bulk === trial);
  const voters = random.chance(0.3) ? 5 : 3;
  const roundTripsMillis = pick(random, [[1], [100], [200], [400], [400], [1, 30, 200, 400], [100, 400]]);
  const jitter = pick(random, [0, 0.1, 0.25]);
  // On a thin link within the majority, a large append must hold up all others.
  const bandwidths = isBulk ? [1_000] : pick(random, [[1], [1, 10, 1_000], [1_000]]);
  const hasShortLog = isBulk ? trial === 'bulkBySnapshot' : random.chance(0.3);
  const restMicros = pick(random, [300_000, 600_000]);
  const secondFault = voters === 5 ? pick(random, LASTING_FAULTS) : null;
  const strikesLeader = !isBulk && random.chance(0.65);
  // A client may meet two sick members in a row, or lose a leader again that was elected again.
  // Each new connection costs four round trips.
  const mayFailTwice = secondFault !== null || (strikesLeader && ['flappingLinks', 'flappingProcess'].includes(trial));
  const usualPauseMax = mayFailTwice && Math.max(...roundTripsMillis) >= 200 ? 15 : 10;
  // A member that has lost the leader counts only the time in which it runs until it is stuck.
  const mayNoticeLate = strikesLeader && trial === 'partialLinks' && secondFault === 'flappingProcess';
  return {
    ...wholeProfileOf(seed),
    voters,
    settings: { ...DEFAULT_DRIVER_SETTINGS, ...(hasShortLog ? SHORT_LOG : {}) },
    segmentBytes: 128 * KiB,
    restMicros,
    groupsInFlight: 2,
    extraGroups: 128,
    trial,
    secondFault,
    strikesLeader,
    pauseSecondsMax: mayNoticeLate ? 25 : usualPauseMax,
    hasLearner: random.chance(0.2),
    hasTlsDelay: random.chance(0.5),
    // With this limit, a few appends wait for the leader's disk as those of a heavy load do.
    pipeline: random.chance(0.5) ? { append: { unappliedBytesMax: KiB } } : {},
    linkBetween: (one, other) => {
      const own = new SeededRandom(seed, `link ${Math.min(one, other)} ${Math.max(one, other)}`);
      const delayMicros = 500 * (one === other ? 1 : pick(own, roundTripsMillis));
      return { delayMicros, jitterMicros: Math.floor(jitter * delayMicros), megabits: pick(own, bandwidths) };
    },
  };
}

function pick<T>(random: SeededRandom, values: readonly T[]): T {
  return defined(random.pick(values), 'a value');
}
