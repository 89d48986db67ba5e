/**
 * The shape of a planted fault: a mistake that a developer could make, as a change to the
 * production source.
 */
import type { Nodes } from '../simulation/campaign/campaign.ts';
import type { SCENARIOS } from './scenarios.ts';

export interface PlantedFault {
  /** Kebab-case, unique. */
  readonly name: string;
  /** The mistake, as a developer would describe it. */
  readonly mistake: string;
  /**
   * The code to replace. It must occur exactly once in all files of `src`; white space does not
   * count. The tidy test reports entries whose code is missing.
   */
  readonly find: string;
  readonly replace: string;
  /**
   * What must catch the fault: simulated runs with seeds 1 to `seeds`, a scenario, or the tests of
   * a `file` below `test` whose names contain `test`.
   */
  readonly caughtBy:
    | { readonly seeds: number; readonly nodes?: Nodes }
    | { readonly scenario: keyof typeof SCENARIOS }
    | { readonly file: string; readonly test: string };
}
