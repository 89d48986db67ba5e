/**
 * Measures the lag of projections for the metrics, which are needed most when the store is slow.
 *
 * Invariant: every scrape gets every projection. One measurement runs at a time. While it is late,
 * the last lag grows with the clock, unless the projection has reached the end of the store.
 */
import type { ProjectionGauges } from '../../../domain/server-projection.ts';
import { waitAtMost } from '../../../lib/flow/deadline.ts';
import { FailureLog } from '../../../runtime/telemetry/keep-trying.ts';
import type { RunnerParts } from '../runner-parts.ts';
import type { Runner } from '../runner.ts';
import { statusInMemory, lagOf } from './status.ts';

type MeterParts = Pick<RunnerParts, 'store' | 'clock' | 'logger'>;

const WAIT_MILLIS = 2000;

export class LagMeter {
  readonly #parts: MeterParts;
  readonly #failures: FailureLog;
  readonly #last = new WeakMap<Runner, { lagMillis: number; lagPositions: number; at: number }>();
  #measuring: Promise<void> | null = null;

  constructor(parts: MeterParts) {
    this.#parts = parts;
    this.#failures = new FailureLog('measure the server projections', parts);
  }

  /** `signal` is that of the job's instance. It never rejects. */
  async read(runners: readonly Runner[], signal: AbortSignal): Promise<ProjectionGauges[]> {
    const { clock, store } = this.#parts;
    const began = clock.monotonicMillis();
    this.#measuring ??= this.#measure(runners, signal).finally(() => (this.#measuring = null));
    await waitAtMost(clock, WAIT_MILLIS, this.#measuring);
    return runners.map((runner) => {
      const facts = statusInMemory(runner);
      const last = this.#last.getOrInsertComputed(runner, () => ({ lagMillis: 0, lagPositions: 0, at: began }));
      const lagPositions = store.appliedEnd - 1 - (facts.position ?? -1);
      if (lagPositions === 0) return { ...facts, lagPositions, lagMillis: 0 };
      if (last.at > began) return { ...facts, ...last };
      return { ...facts, lagPositions, lagMillis: last.lagMillis + clock.monotonicMillis() - last.at };
    });
  }

  async #measure(runners: readonly Runner[], signal: AbortSignal): Promise<void> {
    try {
      for (const runner of runners) {
        signal.throwIfAborted();
        this.#last.set(runner, { ...(await lagOf(runner, this.#parts)), at: this.#parts.clock.monotonicMillis() });
      }
      this.#failures.succeeded();
    } catch (error) {
      if (!signal.aborted) this.#failures.failed(error);
    }
  }
}
