/**
 * Injects faults into a store for a while: one after the other, sometimes two at once. After each
 * it undoes the fault, and waits until the store serves again. The seed determines the choice of
 * faults, but not their timing.
 */
import { FaultDraw } from '../support/nemesis/fault-draw.ts';
import { FAULTS } from '../support/nemesis/faults.ts';
import type { FaultName } from '../support/nemesis/faults.ts';
import type { SeededRandom } from '../support/seeded-random.ts';
import type { Fault } from './faults/fault.ts';
import { membershipFaults } from './faults/membership-faults.ts';
import { networkFaults } from './faults/network-faults.ts';
import { processFaults } from './faults/process-faults.ts';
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
  /** Called with a description of each step, for the log. */
  readonly onEvent: (text: string) => void;
}

// Generous: on a busy machine, starting a process alone has taken twenty seconds.
const FAULT_MILLIS = 400_000;
const RECOVERY_MILLIS = 120_000;
/** Average time between the recovery from a fault and the next fault. */
const REST_MICROS = 1_000_000;

/**
 * Runs for the time given, and until the last fault is undone. Rejects when the store does not
 * serve again after a fault.
 */
export async function runNemesis(options: NemesisOptions): Promise<FaultReport[]> {
  const { store, random, millis, onEvent } = options;
  const faults = new Map(
    [...(options.faults ?? [...processFaults, ...networkFaults, ...membershipFaults]), ...(options.more ?? [])]
      .filter((fault) => `${fault.name} ${FAULTS[fault.name]}`.includes(options.only) && fault.possible(store))
      .map((fault) => [fault.name, fault]),
  );
  if (faults.size === 0) throw new Error(`no fault is possible that contains ${JSON.stringify(options.only)}`);
  const reports = new Map([...faults.keys()].map((name) => [name, { name, times: 0, longestRecoveryMillis: 0 }]));
  const weights = Object.fromEntries([...faults.keys()].map((name) => [name, 1])) as Record<FaultName, number>;
  const draw = new FaultDraw(random, { weights, faultMicros: REST_MICROS, eachOnce: true });
  const end = performance.now() + millis;
  while (performance.now() < end) {
    const drawn = Array.from({ length: random.below(4) === 0 ? 2 : 1 }, () => faults.get(draw.fault()));
    const possible = drawn.filter((fault) => fault !== undefined);
    const alone = possible.find((fault) => fault.alone === true);
    const chosen = alone === undefined ? possible.filter(isSafeBeside) : [alone];
    await Promise.all(chosen.map((fault) => bring(fault, options, end)));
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

/** False for the second fault that loses a disk, because two could lose a majority. */
function isSafeBeside({ losesDisk }: Fault, at: number, all: readonly Fault[]): boolean {
  return losesDisk !== true || all.findIndex((other) => other.losesDisk === true) === at;
}

async function bring(fault: Fault, options: NemesisOptions, end: number): Promise<void> {
  const { store, random, onEvent } = options;
  const leader = random.below(2) === 0 ? store.leader() : null;
  const target = leader ?? store.members[random.below(store.members.length)];
  if (target === undefined) return;
  const about = fault.victim?.(store) ?? `${target.name}${leader === null ? '' : ' (leader)'}`;
  onEvent(`${FAULTS[fault.name]}: ${about}`);
  const hold = (millis: number): Promise<void> => {
    const wanted = millis * (0.5 + random.fraction() / 2);
    return pause(Math.max(100, Math.min(wanted, end - performance.now())));
  };
  await within(FAULT_MILLIS, fault.name, fault.run({ store, random, target, hold }));
}
