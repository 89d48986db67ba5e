/**
 * The description of a run of whole nodes: their number, the settings, and the frequency of each
 * fault. All of it is drawn from the seed.
 */
import type { FaultName } from '../../../support/nemesis/faults.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';
import type { NetworkBehaviour } from '../virtual/network.ts';
import type { DriverSettings } from '../../../../src/cluster/driver/settings.ts';
import type { PipelineOptions } from '../../../../src/pipeline/create-pipeline.ts';

export const WHOLE_FAULTS = [
  'crash',
  'crashSoon',
  'pause',
  'restart',
  'split',
  'oneWay',
  'cutLink',
  'mend',
  'weather',
  'stall',
  'failDisk',
  'wipe',
  'transfer',
  'add',
  'promote',
  'remove',
  'replace',
] as const satisfies readonly FaultName[];
export type WholeFault = (typeof WHOLE_FAULTS)[number];

/** Times in microseconds. */
export interface WholeProfile {
  readonly voters: number;
  readonly settings: DriverSettings;
  readonly pipeline: Pick<PipelineOptions, 'append' | 'read' | 'subscribe'>;
  readonly segmentBytes: number;
  readonly network: NetworkBehaviour;
  readonly writeMicros: number;
  readonly syncMicros: number;
  /** Maximum latency of the state's engine, for writes and for slow reads. */
  readonly applyMicros: number;
  readonly readMicros: number;
  /** Maximum difference between the wall clocks of machines. */
  readonly skewMicros: number;
  /** When faults begin: at once, so that they hit the bootstrap of the cluster, or later. */
  readonly calmMicros: number;
  /** Virtual time in which faults happen. */
  readonly phaseMicros: number;
  readonly faultMicros: number;
  readonly faults: Readonly<Record<WholeFault, number>>;
  /** How often the disks of a machine or two are set back to an older state. */
  readonly setBacks: number;
  readonly clients: number;
  readonly subscribers: number;
  /** Average pause of a client between operations. */
  readonly restMicros: number;
  readonly streams: number;
  readonly dataBytesMax: number;
  /** Maximum number of groups that the pipeline has in flight. */
  readonly groupsInFlight: number;
  /** It may have this many more while commits take long. */
  readonly extraGroups: number;
  readonly machinesMax: number;
  /** Whether conditions also name a field, whose index comes and goes. */
  readonly usesFields: boolean;
  /** Whether the wall clock of one machine jumps. */
  readonly hasClockJumps: boolean;
}

const WEIGHTS: Readonly<Record<WholeFault, number>> = {
  crash: 10,
  crashSoon: 14,
  pause: 6,
  restart: 4,
  split: 8,
  oneWay: 5,
  cutLink: 5,
  mend: 18,
  weather: 4,
  stall: 4,
  failDisk: 3,
  wipe: 3,
  transfer: 8,
  add: 14,
  promote: 8,
  remove: 5,
  replace: 8,
};

const TICK_MILLIS = 10;
/** The planted faults are known to be caught by these first seeds, without fields or jumps. */
export const FAULT_SEEDS = 1000;
/** More than the longest phase with faults. */
const FAULTS_MILLIS_MAX = 6_000;

/** The profile of a seed. */
export function wholeProfileOf(seed: number): WholeProfile {
  const random = new SeededRandom(seed, 'whole profile');
  const pick = (...values: readonly number[]): number => random.pick(values) ?? 0;
  const faults = { ...WEIGHTS };
  // Most runs leave out some kinds of faults, so that the others combine more often than in a run
  // with all kinds.
  for (const fault of WHOLE_FAULTS) if (fault !== 'mend' && random.chance(0.35)) faults[fault] = 0;
  const voters = Number(random.weighted({ '1': 5, '3': 70, '5': 25 }));
  const setBackRandom = new SeededRandom(seed, 'set backs');
  const setBacks = setBackRandom.chance(0.35) ? setBackRandom.between(1, 6) : 0;
  const electionTicks = random.between(6, 10);
  return {
    voters,
    settings: {
      tickMillis: TICK_MILLIS,
      electionTicks,
      heartbeatTicks: random.between(1, 2),
      messageBytesMax: pick(200, 2_000, 100_000),
      inflightMessagesMax: pick(1, 4, 64),
      inflightBytesMax: 1_000_000,
      uncommittedBytesMax: pick(4_000, 1_000_000),
      unappliedBytesMax: pick(1_000, 1_000_000),
      gatherMillis: 10,
      trimBytes: pick(1_500, 6_000, 100_000),
      keepEntries: pick(0, 4, 50),
      keepBytes: 1_000_000,
      snapshotChunkBytes: pick(1, 400, 4_000, 1_000_000),
      reclaim: { bytesPerSecond: pick(0, 1_000, 100_000_000) },
      erasureBytesMax: 1_000_000,
      runShape: { width: 16, memtableEntries: 64, memtableEvents: Infinity },
      archiveTarget: null,
      priority: 0,
      leaderWaitTimeouts: pick(1, 3),
      // A loss that only an absent voter knows of cannot be detected. So members wait longer for
      // absent voters than faults last.
      absentVoterTimeouts: setBacks === 0 ? 3 : Math.ceil(FAULTS_MILLIS_MAX / (electionTicks * TICK_MILLIS)),
    },
    pipeline: {
      read: { consistencyWaitMillis: 1_000 },
      subscribe: { settings: { queueAppendsMax: 8, attachWithin: 4, endWaitMillis: 1_000 } },
    },
    segmentBytes: pick(8_192, 32_768),
    network: {
      loss: pick(0, 0, 0.02, 0.15),
      duplication: pick(0, 0.02, 0.15),
      straggler: pick(0, 0.01, 0.05),
      stragglerMicros: 800_000,
      delayMin: 100,
      delayMax: pick(1_000, 5_000, 20_000),
    },
    writeMicros: pick(50, 500),
    syncMicros: pick(200, 2_000, 8_000),
    applyMicros: pick(20, 1_000, 15_000),
    readMicros: pick(50, 2_000),
    skewMicros: pick(0, 5_000, 2_000_000),
    calmMicros: pick(0, 700_000, 700_000, 1_000_000),
    phaseMicros: pick(1_500_000, 3_000_000, 5_000_000),
    faultMicros: pick(40_000, 120_000, 300_000),
    faults,
    setBacks,
    clients: random.between(2, 6),
    subscribers: random.between(0, 3),
    restMicros: pick(1_000, 4_000, 20_000),
    streams: pick(1, 2, 4, 8),
    dataBytesMax: pick(8, 200, 1_500),
    groupsInFlight: pick(1, 2, 4),
    machinesMax: voters + random.between(0, 3),
    extraGroups: pick(0, 128),
    usesFields: seed > FAULT_SEEDS && random.chance(0.5),
    hasClockJumps: seed > FAULT_SEEDS && random.chance(0.4),
  };
}
