/**
 * The interface of a fault: something that disturbs the store for a while, and is then undone.
 * Every fault ends within its time, and leaves the store unchanged or running again.
 */
import type { FaultName } from '../../../support/nemesis/faults.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import type { Member } from '../member.ts';
import type { StoreUnderTest } from '../store-under-test.ts';

/** What a fault can use. */
export interface FaultContext {
  readonly store: StoreUnderTest;
  readonly random: SeededRandom;
  /** The member to disturb: half of the time the leader, if one is known. */
  readonly target: Member;
  /** Waits between half of `millis` and all of it, at random. Shorter when the run ends. */
  readonly hold: (millis: number) => Promise<void>;
  /** Like {@link hold}. But if the fault is to last, it waits longer than a client may pause. */
  readonly last: (millis: number) => Promise<void>;
  /** Adds a line to the log of the run. */
  readonly log: (text: string) => void;
  /** Counts what the fault did to a member, for the report. */
  readonly count: (outcome: string) => void;
}

export interface Fault {
  readonly name: FaultName;
  /** Whether it is possible with this store on this machine. */
  possible(store: StoreUnderTest): boolean;
  /** What it disturbs, if that is not the target. For the log. */
  readonly victim?: (store: StoreUnderTest) => string;
  /** Whether a majority of three or more members stays healthy, so that clients must go on. */
  readonly sparesMajority?: boolean;
  /** Whether it lasts whenever it comes alone. Others that spare a majority last sometimes. */
  readonly lasting?: boolean;
  /** Whether a member loses its data. */
  readonly losesDisk?: boolean;
  /** Whether no other fault may happen at the same time. */
  readonly alone?: boolean;
  run(context: FaultContext): Promise<void>;
}

export const always = (): boolean => true;
