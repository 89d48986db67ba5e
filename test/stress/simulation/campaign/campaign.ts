/**
 * Runs many seeds one after the other in this process. Repeats a sample to check that a seed
 * determines its run, and adds up the results. Tests and the hunt for planted faults use it. The
 * `simulate` command runs seeds in child processes instead (processes.ts).
 */
import { runSeed } from '../core/simulation.ts';
import { runLivenessSeed } from '../liveness/simulation.ts';
import type { RunOptions, RunResult } from '../virtual/simulation.ts';
import { runWholeSeed } from '../whole/simulation.ts';

const RUNS = { core: runSeed, whole: runWholeSeed, liveness: runLivenessSeed };

/** What runs: the Raft core with its log, whole nodes, or whole nodes with lasting faults. */
export type Nodes = keyof typeof RUNS;

/** Runs a seed. */
export function runSeedOf(nodes: Nodes, options: RunOptions): Promise<RunResult> {
  return RUNS[nodes](options);
}

export interface CampaignOptions {
  readonly nodes: Nodes;
  readonly from: number;
  readonly to: number;
  readonly eventsMax: number | null;
  /** Runs every n-th seed twice; 0: none. */
  readonly twice: number;
  /** Stops after this many failures. */
  readonly failures: number;
}

/** Totals of all runs. */
export interface CampaignSums {
  seeds: number;
  events: number;
  repeated: number;
  leaderTerms: number;
  committed: number;
  /** Runs that ended with an orphaned configuration. */
  orphaned: number;
  /** Virtual time, microseconds. */
  micros: number;
}

export interface CampaignReport extends CampaignSums {
  readonly failures: CampaignFailure[];
}

export interface CampaignFailure {
  readonly seed: number;
  readonly events: number;
  readonly message: string;
}

export function noSums(): CampaignSums {
  return { seeds: 0, events: 0, repeated: 0, leaderTerms: 0, committed: 0, orphaned: 0, micros: 0 };
}

/** Runs the seeds. */
export async function runCampaign(options: CampaignOptions): Promise<CampaignReport> {
  const report = { ...noSums(), failures: [] as CampaignFailure[] };
  for (let seed = options.from; seed <= options.to; seed += 1) {
    const run = { seed, ...(options.eventsMax === null ? {} : { eventsMax: options.eventsMax }) };
    const result = await runSeedOf(options.nodes, run);
    addRun(report, result);
    const { violation } = result;
    if (violation !== null) report.failures.push({ seed, events: result.events, message: violation.message });
    if (options.twice > 0 && report.seeds % options.twice === 1 % options.twice) {
      report.repeated++;
      const again = await runSeedOf(options.nodes, run);
      if (again.hash !== result.hash || again.events !== result.events) {
        const message = `a seed determines its run: trace ${result.hash} of ${result.events} events, then ${again.hash} of ${again.events}`;
        report.failures.push({ seed, events: result.events, message });
      }
    }
    if (report.failures.length >= options.failures) break;
  }
  return report;
}

/** Adds a run to the totals. */
export function addRun(
  sums: CampaignSums,
  run: Pick<RunResult, 'events' | 'leaderTerms' | 'committed' | 'orphaned' | 'micros'>,
): void {
  sums.seeds++;
  sums.events += run.events;
  sums.leaderTerms += run.leaderTerms;
  sums.committed += run.committed;
  if (run.orphaned) sums.orphaned++;
  sums.micros += run.micros;
}
