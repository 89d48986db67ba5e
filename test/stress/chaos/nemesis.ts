/**
 * Injects faults into a store for a while: one after the other, sometimes two at once. After each
 * it undoes the fault, and waits until the store serves again. The seed determines the choice of
 * faults, but not their timing. It tells the judge of pauses when a majority is healthy.
 */
import { FaultDraw } from '../../support/nemesis/fault-draw.ts';
import { FAULTS } from '../../support/nemesis/faults.ts';
import type { FaultName } from '../../support/nemesis/faults.ts';
import type { SeededRandom } from '../../support/seeded-random.ts';
import { damageFaults } from './faults/damage-faults.ts';
import type { Fault } from './faults/fault.ts';
import { membershipFaults } from './faults/membership-faults.ts';
import { networkFaults } from './faults/network-faults.ts';
import { powerFaults } from './faults/power-faults.ts';
import { processFaults } from './faults/process-faults.ts';
import { PAUSE_MILLIS_MAX } from './pauses/pauses.ts';
import type { Pauses } from './pauses/pauses.ts';
import type { StoreUnderTest } from './store-under-test.ts';
import { pause, within } from '../../support/within.ts';

/**
 * How often a fault was survived, and the longest time until the store served after it, in
 * milliseconds.
 */
export interface FaultReport {
  readonly name: FaultName;
  times: number;
  longestRecoveryMillis: number;
  /** How many members had each outcome, if the fault can have several. */
  readonly outcomes: Record<string, number>;
}

export const LASTINGS = ['none', 'some', 'all'] as const;
export type Lasting = (typeof LASTINGS)[number];

export interface NemesisOptions {
  readonly store: StoreUnderTest;
  /** Default: those of a Raft cluster. */
  readonly faults?: readonly Fault[] | undefined;
  /** Further faults. */
  readonly more?: readonly Fault[];
  readonly random: SeededRandom;
  readonly millis: number;
  /** Only these faults: see {@link isNamed}. Empty: all. */
  readonly only: string;
  /** These faults are three of four: see {@link isNamed}. Default: all are equally frequent. */
  readonly mostly?: string | undefined;
  /** Null: the store promises no progress during faults, so none lasts. */
  readonly pauses: Pauses | null;
  /**
   * Which faults last. With `all`, every fault comes alone and spares a majority. Default: `some`.
   */
  readonly lasting?: Lasting;
  /** Called with a description of each step, for the log. */
  readonly onEvent: (text: string) => void;
}

// Generous: on a busy machine, starting a process alone has taken twenty seconds.
const FAULT_MILLIS = 400_000;
const RECOVERY_MILLIS = 120_000;
/** Average time between the recovery from a fault and the next fault. */
const REST_MICROS = 1_000_000;
/** A client that waits for the end of a lasting fault exceeds its limit. */
const LASTING_MILLIS = PAUSE_MILLIS_MAX + 3_000;
/** A member that does not answer within this time may still suffer from the previous fault. */
const PROBE_MILLIS = 300;
const MOSTLY_SHARE = 0.75;
const RAFT_FAULTS = [...processFaults, ...networkFaults, ...membershipFaults, ...damageFaults, ...powerFaults];

/** Whether the fault's name or description contains one of the parts, which commas separate. */
export function isNamed(name: FaultName, parts: string): boolean {
  return parts.split(',').some((part) => `${name} ${FAULTS[name]}`.includes(part));
}

/**
 * Runs for the time given, and until the last fault is undone. Rejects when the store does not
 * serve again after a fault.
 */
export async function runNemesis(options: NemesisOptions): Promise<FaultReport[]> {
  const { store, random, millis, onEvent, pauses, lasting = 'some' } = options;
  const faults = new Map(
    [...(options.faults ?? RAFT_FAULTS), ...(options.more ?? [])]
      .filter((fault) => isNamed(fault.name, options.only) && fault.possible(store))
      .filter((fault) => lasting !== 'all' || fault.sparesMajority === true)
      .map((fault) => [fault.name, fault]),
  );
  const names = [...faults.keys()];
  const reports = new Map(names.map((name) => [name, { name, times: 0, longestRecoveryMillis: 0, outcomes: {} }]));
  const draw = drawOf(names, options.only, random);
  const favoured = options.mostly === undefined ? null : drawOf(names, options.mostly, random);
  const end = performance.now() + millis;
  while (performance.now() < end) {
    const isFavoured = favoured !== null && random.chance(MOSTLY_SHARE);
    const count = random.below(4) === 0 && lasting !== 'all' && !isFavoured ? 2 : 1;
    const drawn = Array.from({ length: count }, () => faults.get((isFavoured ? favoured : draw).fault()));
    const possible = drawn.filter((fault) => fault !== undefined);
    const alone = possible.find((fault) => fault.alone === true);
    const chosen = alone === undefined ? possible.filter(isSafeBeside) : [alone];
    const isJudged = pauses !== null && chosen.length === 1 && chosen[0]?.sparesMajority === true;
    const mayLast = isJudged && lasting !== 'none';
    const lasts = mayLast && (lasting === 'all' || chosen[0]?.lasting === true || random.chance(0.2));
    // Other faults do not wait, because they should also hit a cluster that is still recovering.
    if (lasts) await store.waitUntilAllServe(RECOVERY_MILLIS);
    pauses?.setHealthy(lasts || (isJudged && (await allServe(store))));
    await Promise.all(chosen.map((fault) => bring(fault, options, end, lasts, reports.get(fault.name)?.outcomes)));
    const healed = performance.now();
    await store.heal();
    await store.waitUntilServing(RECOVERY_MILLIS);
    const recovery = Math.round(performance.now() - healed);
    onEvent(`serving again after ${recovery} ms`);
    for (const { name } of chosen) {
      const report = reports.get(name);
      if (report === undefined) continue;
      report.times++;
      report.longestRecoveryMillis = Math.max(report.longestRecoveryMillis, recovery);
    }
    await pause(Math.min(draw.interval() / 1000, Math.max(0, end - performance.now())));
  }
  return [...reports.values()];
}

/** Draws the faults that the parts name. Throws if there is none. */
function drawOf(names: readonly FaultName[], parts: string, random: SeededRandom): FaultDraw<FaultName> {
  const named = names.filter((name) => isNamed(name, parts));
  if (named.length === 0) throw new Error(`no fault is possible that contains ${JSON.stringify(parts)}`);
  const weights = Object.fromEntries(named.map((name) => [name, 1])) as Record<FaultName, number>;
  return new FaultDraw(random, { weights, faultMicros: REST_MICROS, eachOnce: true });
}

function allServe(store: StoreUnderTest): Promise<boolean> {
  return store.waitUntilAllServe(PROBE_MILLIS).then(
    () => true,
    () => false,
  );
}

/** False for the second fault that loses a disk, because two could lose a majority. */
function isSafeBeside({ losesDisk }: Fault, at: number, all: readonly Fault[]): boolean {
  return losesDisk !== true || all.findIndex((other) => other.losesDisk === true) === at;
}

async function bring(
  fault: Fault,
  options: NemesisOptions,
  end: number,
  lasts: boolean,
  outcomes: FaultReport['outcomes'] = {},
): Promise<void> {
  const { store, random, onEvent } = options;
  const leader = random.below(2) === 0 ? store.leader() : null;
  const target = leader ?? store.members[random.below(store.members.length)];
  if (target === undefined) return;
  const about = fault.victim?.(store) ?? `${target.name}${leader === null ? '' : ' (leader)'}`;
  onEvent(`${FAULTS[fault.name]}: ${about}${lasts ? ', lasting' : ''}`);
  const wait = (millis: number): Promise<void> => pause(Math.max(100, Math.min(millis, end - performance.now())));
  const hold = (millis: number): Promise<void> => wait(millis * (0.5 + random.fraction() / 2));
  const last = lasts ? (): Promise<void> => wait(LASTING_MILLIS) : hold;
  const log = (text: string): void => onEvent(`  ${text}`);
  const count = (outcome: string): void => {
    outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
  };
  await within(FAULT_MILLIS, fault.name, fault.run({ store, random, target, hold, last, log, count }));
}
