/**
 * Erases the old states of projections in the background, after a reset or deletion.
 *
 * Invariant: a sweep is stored as a projection that is being deleted, and has the id under which
 * the old states were written.
 */
import { delay } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import type { Store } from '../../../storage/ports/store.ts';
import { keepTrying } from '../../../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../../../runtime/telemetry/logger.ts';
import { Progress } from '../progress.ts';
import type { WriteParts } from '../progress.ts';
import type { Checkpoint, Definition, StoredProjection } from '../records.ts';
import { sweepStates } from './clearing.ts';
import type { Removals } from './clearing.ts';

/** The sweeps that run at once. */
export const SWEEPS_MAX = 100;

export interface SweepParts extends WriteParts {
  readonly store: Store;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * A member carries out all pending erasures in one round, for which the erasure of a user waits. So
 * sweeps work in bursts, and a burst begins only below this part of the memory for erasures.
 */
const BEGIN_SHARE = 1 / 128;
/**
 * A burst ends at this part of the memory for erasures, or after `BURST_MILLIS`. Each round
 * compacts whole files, so it should have as many erasures as the machine can do quickly.
 */
const END_SHARE = 1 / 16;
const BURST_MILLIS = 3000;
const PAUSE_MILLIS = 200;
const TASK = 'erase the old states of a server projection';

export class Sweeps {
  readonly #parts: SweepParts;
  readonly #running = new Map<string, StoredProjection>();
  readonly #turns = new ConcurrencyLimit(1);
  #burstEnd = -Infinity;

  constructor(parts: SweepParts) {
    this.#parts = parts;
  }

  /** The sweeps that are not finished. */
  get running(): StoredProjection[] {
    return [...this.#running.values()];
  }

  /** Returns the sweep for a projection's present states, or null if there are too many sweeps. */
  plan(definition: Definition, checkpoint: Checkpoint): Omit<StoredProjection, 'revision'> | null {
    if (this.#running.size >= SWEEPS_MAX) return null;
    for (let number = 1; ; number++) {
      // No user can choose such a name. It is used again, because each name leaves streams behind.
      const name = `${definition.name}*old-${number}`;
      if (this.#running.has(name)) continue;
      return {
        definition: { ...definition, name, script: '', statesOf: definition.name },
        checkpoint: { ...checkpoint, clearing: { extent: 'states', deletes: true } },
      };
    }
  }

  /** Runs a stored sweep, until it is finished or the job's instance ends. */
  start(sweep: StoredProjection): void {
    const { definition, checkpoint } = sweep;
    const { store, logger } = this.#parts;
    const progress = new Progress(this.#parts, sweep);
    this.#running.set(definition.name, sweep);
    // Not even a bug in a sweep may end the server.
    void keepTrying({ ...this.#parts, task: TASK, pauseMillis: PAUSE_MILLIS, isExpected: () => true }, async () => {
      const removals = sweepStates(store, definition, checkpoint.emptyAt);
      let isDone = false;
      while (!isDone) isDone = await this.#turns.run(() => this.#step(removals, progress));
      await progress.remove();
      this.#running.delete(definition.name);
      logger.info('the old states of a server projection are erased', { projection: definition.statesOf });
    });
  }

  /** Returns whether nothing was left to erase. */
  async #step(removals: Removals, progress: Progress): Promise<boolean> {
    const { store, clock, signal } = this.#parts;
    signal.throwIfAborted();
    const next = await removals.next();
    if (next.done === true) return true;
    if (clock.monotonicMillis() >= this.#burstEnd || store.refuseErasure(END_SHARE) !== null) {
      while (store.refuseErasure(BEGIN_SHARE) !== null) await delay(clock, PAUSE_MILLIS, signal);
      this.#burstEnd = clock.monotonicMillis() + BURST_MILLIS;
    }
    if (next.value.length > 0) await progress.commit({}, next.value);
    return false;
  }
}
