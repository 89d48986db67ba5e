/**
 * A scenario: a fixed sequence of events on production nodes, with assertions.
 */
import type { Cluster } from '../../../support/raft/cluster.ts';

export interface Scenario {
  /** The failure that the scenario guards against. */
  readonly pitfall: string;
  /**
   * Runs the scenario with its assertions. Returns the final cluster for comparison with another
   * run.
   */
  readonly run: () => Cluster;
}
