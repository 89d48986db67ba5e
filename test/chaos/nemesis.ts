/**
 * Injects faults into a store for a while: one after the other, sometimes two at once. After each
 * it undoes the fault, and waits until the store serves again. The seed determines the choice of
 * faults, but not their timing. It tells the judge of pauses when a majority is healthy.
 */
import { FaultDraw } from '../support/nemesis/fault-draw.ts';
import { FAULTS } from '../support/nemesis/faults.ts';
import type { FaultName } from '../support/nemesis/faults.ts';
import type { SeededRandom } from '../support/seeded-random.ts';
import type { Fault } from './faults/fault.ts';
import { membershipFaults } from './faults/membership-faults.ts';
import { networkFaults } from './faults/network-faults.ts';
import { processFaults } from './faults/process-faults.ts';
import { PAUSE_MILLIS_MAX } from './pauses/pauses.ts';
import type { Pauses } from './pauses/pauses.ts';
import type { StoreUnderTest } from './store-under-test.ts';
import { pause, within } from '../support/within.ts';

/**
 * How often a fault was survived, and the longest time until the store served after it, in
 * milliseconds.
 */
export interface FaultReport {
  readonly name: FaultName;
  times: number;
  longestRecoveryMillis: number;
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
  /** Only faults whose name or description contains this. */
  readonly only: string;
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

/**
 * Runs for the time given, and until the last fault is undone. Rejects when the store does not
 * serve again after a fault.
 */
export async function runNemesis(options: NemesisOptions): Promise<FaultReport[]> {
  const { store, random, millis, onEvent, pauses, lasting = 'some' } = options;
  const faults = new Map(
    [...(options.faults ?? [...processFaults, ...networkFaults, ...membershipFaults]), ...(options.more ?? [])]
      .filter((fault) => `${fault.name} ${FAULTS[fault.name]}`.includes(options.only) && fault.possible(store))
      .filter((fault) => lasting !== 'all' || fault.sparesMajority === true)
      .map((fault) => [fault.name, fault]),
  );
  if (faults.size === 0) throw new Error(`no fault is possible that contains ${JSON.stringify(options.only)}`);
  const reports = new Map([...faults.keys()].map((name) => [name, { name, times: 0, longestRecoveryMillis: 0 }]));
  const weights = Object.fromEntries([...faults.keys()].map((name) => [name, 1])) as Record<FaultName, number>;
  const draw = new FaultDraw(random, { weights, faultMicros: REST_MICROS, eachOnce: true });
  const end = performance.now() + millis;
  while (performance.now() < end) {
    const drawn = Array.from({ length: random.below(4) === 0 && lasting !== 'all' ? 2 : 1 }, () =>
      faults.get(draw.fault()),
    );
    const possible = drawn.filter((fault) => fault !== undefined);
    const alone = possible.find((fault) => fault.alone === true);
    const chosen = alone === undefined ? possible.filter(isSafeBeside) : [alone];
    const isJudged = pauses !== null && chosen.length === 1 && chosen[0]?.sparesMajority === true;
    const mayLast = isJudged && lasting !== 'none';
    const lasts = mayLast && (lasting === 'all' || chosen[0]?.lasting === true || random.chance(0.2));
    // Other faults do not wait, because they should also hit a cluster that is still recovering.
    if (lasts) await store.waitUntilAllServe(RECOVERY_MILLIS);
    pauses?.setHealthy(lasts || (isJudged && (await allServe(store))));
    await Promise.all(chosen.map((fault) => bring(fault, options, end, lasts)));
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

async function bring(fault: Fault, options: NemesisOptions, end: number, lasts: boolean): Promise<void> {
  const { store, random, onEvent } = options;
  const leader = random.below(2) === 0 ? store.leader() : null;
  const target = leader ?? store.members[random.below(store.members.length)];
  if (target === undefined) return;
  const about = fault.victim?.(store) ?? `${target.name}${leader === null ? '' : ' (leader)'}`;
  onEvent(`${FAULTS[fault.name]}: ${about}${lasts ? ', lasting' : ''}`);
  const wait = (millis: number): Promise<void> => pause(Math.max(100, Math.min(millis, end - performance.now())));
  const hold = (millis: number): Promise<void> => wait(millis * (0.5 + random.fraction() / 2));
  const last = lasts ? (): Promise<void> => wait(LASTING_MILLIS) : hold;
  await within(FAULT_MILLIS, fault.name, fault.run({ store, random, target, hold, last }));
}
