/**
 * What a feature adds to the stories: its operations, and its share of the laws.
 */
import type { SeededRandom } from '../../support/seeded-random.ts';

export interface Operation {
  /** How often it is drawn, relative to the others. */
  readonly weight: number;
  /** It works on one of these streams. Without the list, it meets every stream that has markers. */
  readonly on?: readonly string[];
  /**
   * Runs it, and resolves with what it has done, in words. Resolves with null if there was nothing
   * to do, because any step of a story may be left out.
   */
  run(random: SeededRandom, stream: string): Promise<string | null>;
}

/** Each hook runs for all features, in their order, before the next hook. */
export interface Feature {
  readonly operations: Readonly<Record<string, Operation>>;
  /** Ends what a restore could not cope with, while the servers still run. */
  beforeRestore?(): Promise<void>;
  /** Stops what cannot go on through a restore. */
  interrupt?(): void;
  /** Takes the manual's steps after a restore. */
  restored?(): Promise<void>;
  /** Waits until its work in the background has ended. */
  settle?(): Promise<void>;
  /** Checks the laws in a settled store. */
  check?(): Promise<void>;
  /** Makes the checks that are so expensive that they run only at the end of a story. */
  finish?(): Promise<void>;
  close?(): Promise<void>;
}
