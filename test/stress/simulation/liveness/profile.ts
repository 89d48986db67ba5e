/**
 * The description of a liveness run: the members, their distances, and the faults that stay. All of
 * it follows from the seed. Every time limit of the members is the product's default.
 */
import { DEFAULT_DRIVER_SETTINGS } from '../../../../src/cluster/driver/settings.ts';
import { defined } from '../../../../src/lib/assert.ts';
import { KiB } from '../../../../src/lib/sizes.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';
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

/**
 * A member without a leader keeps its clients for about 6 s: `STUCK_MILLIS`, and two election
 * timeouts of 1 s. A call on a new connection then takes five round trips, which are up to 2 s, and
 * a redirect takes as long again.
 */
const ONE_FAILURE_SECONDS = 10;
/**
 * Long round trips leave no room for a second failure, which costs up to 5 s more:
 * - The client meets a second sick member. It connects for 2 s, or waits 2.5 s for a handshake or a
 *   ping, and may be redirected once more. The writer of seed 268 makes four attempts in 10.6 s.
 * - A leader that flaps is elected again, and fails again. Its followers wait for up to 2 s. The
 *   pre-vote, the vote and the first commit take a round trip each, and a stuck member needs about
 *   2 s more to serve. A reader of seed 2596 waits for 11.2 s.
 */
const TWO_FAILURES_SECONDS = 15;
/**
 * A member counts those 6 s only while it runs, so that its own pause cannot make it stuck. Its
 * clients stay during each freeze that is shorter than their ping's 2.5 s. So the product has no
 * bound for a follower that has lost the leader and keeps freezing; this one allows it to run for a
 * quarter of the time. In seed 124559913 it runs for 5.8 s while a subscriber waits for 14.4 s.
 */
const LATE_NOTICE_SECONDS = 25;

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
  const mayFailTwice = secondFault !== null || (strikesLeader && ['flappingLinks', 'flappingProcess'].includes(trial));
  const usualPauseMax =
    mayFailTwice && Math.max(...roundTripsMillis) >= 200 ? TWO_FAILURES_SECONDS : ONE_FAILURE_SECONDS;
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
    pauseSecondsMax: mayNoticeLate ? LATE_NOTICE_SECONDS : usualPauseMax,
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
