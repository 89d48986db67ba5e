/**
 * The lag of consumer groups during the last hour, for charts. It is in the leader's memory only,
 * and takes at most an eighth of the budget. Consumer groups beyond that have no history.
 */
import type { ByteBudget } from '../../../lib/flow/byte-budget.ts';
import type { GroupStatus } from '../group-status.ts';

export const LAG_STEP_MILLIS = 15_000;
const KEPT_SECONDS = 3_600;
/** The memory of one sample: three numbers, and the spare capacity of their arrays. */
const SAMPLE_BYTES = 36;

/** Samples, oldest first, with an array for each value. `time` is in seconds since the epoch. */
export type LagSamples = Record<'time' | 'lagEvents' | 'lagMillis', number[]>;

export class LagHistory {
  readonly #memory: ByteBudget;
  #groups = new Map<string, LagSamples>();
  #bytes = 0;

  constructor(memory: ByteBudget) {
    this.#memory = memory;
  }

  /** Returns the samples of a consumer group, but not those of a deleted one with its name. */
  of(status: GroupStatus): LagSamples {
    return this.#groups.get(keyOf(status)) ?? { time: [], lagEvents: [], lagMillis: [] };
  }

  /** Adds a sample of each of these consumer groups, and forgets all others. */
  add(statuses: readonly GroupStatus[], now: number): void {
    this.#memory.release(this.#bytes);
    this.#bytes = 0;
    const groups = new Map<string, LagSamples>();
    for (const status of statuses) {
      const { time, lagEvents, lagMillis } = this.of(status);
      // Times must increase, also after the clock was set back.
      const isKept = time.map((at) => at > now - KEPT_SECONDS && at < now);
      const next = (values: number[], value: number): number[] => [...values.filter((_, at) => isKept[at]), value];
      const bytes = (time.length + 1) * SAMPLE_BYTES;
      if (this.#bytes + bytes > this.#memory.limit / 8) break;
      this.#bytes += bytes;
      groups.set(keyOf(status), {
        time: next(time, now),
        lagEvents: next(lagEvents, status.lagEvents),
        lagMillis: next(lagMillis, status.lagMillis),
      });
    }
    this.#memory.charge(this.#bytes);
    this.#groups = groups;
  }
}

function keyOf({ definition: { id, name } }: GroupStatus): string {
  return `${id} ${name}`;
}
