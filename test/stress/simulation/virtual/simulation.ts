/**
 * One run of simulated machines, from its start to its end, to a limit of events, or to the first
 * violation.
 *
 * Invariant: only the seed and the limit of events influence the run.
 */
import { SeededRandom } from '../../../support/seeded-random.ts';
import { isolated } from './isolation.ts';
import type { MachineWorld } from './machine.ts';
import { Scheduler } from './scheduler.ts';
import { Trace } from './trace.ts';
import { Violation } from './violation.ts';

export interface RunOptions {
  readonly seed: number;
  /** Stops after this many events, even if the recovery phase has not begun. Default: no limit. */
  readonly eventsMax?: number;
  /** Lines of the trace to keep. Default 0. */
  readonly keepLines?: number;
}

/** How much a run has done. */
export interface RunTotals {
  /** Elections won. With `committed`, it shows that the cluster made progress. */
  readonly leaderTerms: number;
  /** Committed entries or, of whole nodes, acknowledged appends. */
  readonly committed: number;
  /** The run ended with an orphaned configuration (core/recovery-phase.ts). */
  readonly orphaned: boolean;
}

export interface RunResult extends RunTotals {
  readonly seed: number;
  readonly events: number;
  /** Virtual time, microseconds. */
  readonly micros: number;
  readonly hash: string;
  readonly violation: Violation | null;
  readonly lines: readonly string[];
  /** The last events before a violation; empty without one. */
  readonly notes: readonly string[];
}

export abstract class Simulation<P> implements MachineWorld {
  readonly profile: P;
  readonly scheduler = new Scheduler();
  readonly trace: Trace;
  protected readonly random: SeededRandom;
  readonly #options: RunOptions;
  #violation: Violation | null = null;

  /** @param label names the stream of random numbers */
  constructor(options: RunOptions, profile: P, label: string) {
    this.#options = options;
    this.profile = profile;
    this.trace = new Trace(options.keepLines ?? 0);
    this.random = new SeededRandom(options.seed, label);
  }

  /** Starts the machines, the clients and the faults. */
  protected abstract begin(): void;
  /** Called after each event. */
  protected abstract afterEvent(): void;
  /** Whether the run has reached its end. */
  protected abstract isDone(): boolean;
  protected abstract totals(): RunTotals;

  async run(): Promise<RunResult> {
    const violated = (error: unknown): void => {
      this.violated(error);
    };
    await isolated(this.scheduler, violated, () => this.#run());
    return {
      ...this.totals(),
      seed: this.#options.seed,
      events: this.scheduler.events,
      micros: this.scheduler.now,
      hash: this.trace.hash,
      violation: this.#violation,
      lines: this.trace.tail(Infinity),
      notes: this.#violation === null ? [] : this.trace.notes,
    };
  }

  violated(error: unknown): void {
    if (this.#violation !== null) return;
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#violation = error instanceof Violation ? error : new Violation('no errors', text);
  }

  async #run(): Promise<void> {
    this.begin();
    const { eventsMax = Infinity } = this.#options;
    const over = (): boolean => this.#violation !== null || this.isDone() || this.scheduler.events >= eventsMax;
    await this.scheduler.run(over, () => {
      try {
        this.afterEvent();
      } catch (error) {
        this.violated(error);
      }
    });
  }
}
