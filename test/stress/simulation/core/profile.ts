/**
 * The description of a run: the size of its cluster, the settings, and the frequency of each fault.
 * All of it is drawn from the seed, so the seed describes the run completely.
 */
import type { FaultName } from '../../../support/nemesis/faults.ts';
import type { NetworkBehaviour } from '../virtual/network.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';

/** Settings of the core, the same on all nodes of a run. */
export interface CoreSettings {
  readonly electionTick: number;
  readonly heartbeatTick: number;
  readonly sizePerMsgMax: number;
  readonly committedSizePerReadyMax: number;
  readonly uncommittedEntriesSizeMax: number;
  readonly inflightMsgsMax: number;
  readonly inflightBytesMax: number;
  readonly checkQuorum: boolean;
  readonly preVote: boolean;
  readonly disableProposalForwarding: boolean;
}

/** Settings of the log, the same on all nodes of a run. In bytes. */
export interface LogSettings {
  readonly segmentBytes: number;
  readonly flushBytesMax: number;
  readonly cacheBytes: number;
}

export const CORE_FAULTS = [
  'crash',
  'crashSoon',
  'pause',
  'split',
  'oneWay',
  'cutLink',
  'mend',
  'weather',
  'stall',
  'failDisk',
  'flip',
  'wipe',
  'transfer',
  'campaign',
  'forgetLeader',
  'compact',
  'membership',
  'retire',
] as const satisfies readonly FaultName[];
export type CoreFault = (typeof CORE_FAULTS)[number];

/** A run's description. Times in microseconds. */
export interface Profile {
  readonly voters: number;
  readonly core: CoreSettings;
  readonly log: LogSettings;
  readonly tickMicros: number;
  readonly network: NetworkBehaviour;
  readonly writeMicros: number;
  readonly syncMicros: number;
  readonly applyMicros: number;
  /** Events of the first phase, in which faults happen. */
  readonly events: number;
  readonly faultMicros: number;
  readonly faults: Readonly<Record<CoreFault, number>>;
  readonly clientMicros: number;
  readonly payloadBytesMax: number;
  /** Applied entries that a compaction leaves in the log. */
  readonly keepEntries: number;
  /** Maximum number of machines, including the initial ones. */
  readonly machinesMax: number;
}

/** Weights of the faults in a run that sees all of them. */
const WEIGHTS: Readonly<Record<CoreFault, number>> = {
  crash: 10,
  crashSoon: 12,
  pause: 4,
  split: 6,
  oneWay: 5,
  cutLink: 5,
  mend: 14,
  weather: 4,
  stall: 4,
  failDisk: 3,
  flip: 2,
  wipe: 2,
  transfer: 6,
  campaign: 4,
  forgetLeader: 1,
  compact: 10,
  membership: 14,
  retire: 1,
};

/** The profile of a seed. */
export function profileOf(seed: number): Profile {
  const random = new SeededRandom(seed, 'profile');
  const voters = Number(random.weighted({ '1': 4, '2': 4, '3': 52, '4': 5, '5': 35 }));
  const faults = { ...WEIGHTS };
  // Most runs leave out some kinds of faults, so that the others combine more often than in a run
  // with all kinds.
  for (const fault of CORE_FAULTS) if (fault !== 'mend' && random.chance(0.3)) faults[fault] = 0;
  const delayMax = random.pick([1_000, 5_000, 20_000, 60_000]) ?? 1_000;
  return {
    voters,
    core: coreSettings(random),
    log: {
      segmentBytes: random.pick([8_192, 16_384, 65_536]) ?? 8_192,
      flushBytesMax: random.pick([512, 4_096, 65_536]) ?? 512,
      cacheBytes: random.pick([256, 2_048, 65_536]) ?? 256,
    },
    tickMicros: 10_000,
    network: {
      loss: random.pick([0, 0.01, 0.1, 0.3]) ?? 0,
      duplication: random.pick([0, 0.02, 0.2]) ?? 0,
      straggler: random.pick([0, 0.01, 0.05]) ?? 0,
      stragglerMicros: 1_500_000,
      delayMin: 100,
      delayMax,
    },
    writeMicros: random.pick([50, 500]) ?? 50,
    syncMicros: random.pick([200, 2_000, 10_000]) ?? 200,
    applyMicros: random.pick([10, 1_000, 20_000]) ?? 10,
    events: random.between(500, 2_500),
    faultMicros: random.pick([20_000, 60_000, 150_000]) ?? 20_000,
    faults,
    clientMicros: random.pick([4_000, 15_000, 40_000]) ?? 4_000,
    payloadBytesMax: random.pick([16, 200, 900]) ?? 16,
    keepEntries: random.pick([0, 3, 20]) ?? 0,
    machinesMax: voters + random.between(1, 4),
  };
}

function coreSettings(random: SeededRandom): CoreSettings {
  const sizePerMsgMax = random.pick([0, 100, 1_000, 100_000]) ?? 0;
  return {
    electionTick: random.between(5, 10),
    heartbeatTick: random.between(1, 2),
    sizePerMsgMax,
    committedSizePerReadyMax: random.pick([100, 1_000, 100_000]) ?? 100,
    uncommittedEntriesSizeMax: random.pick([1_000, 100_000]) ?? 1_000,
    inflightMsgsMax: random.pick([1, 2, 8, 64]) ?? 1,
    inflightBytesMax: random.chance(0.5) ? Math.max(500, sizePerMsgMax) : Infinity,
    checkQuorum: random.chance(0.85),
    preVote: random.chance(0.85),
    disableProposalForwarding: random.chance(0.5),
  };
}
