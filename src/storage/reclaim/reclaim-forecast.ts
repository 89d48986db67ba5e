/**
 * Adds the time left to the progress of a reclaimer, for either engine. Each call is also a
 * measurement: a server reads its own status every second.
 */
import type { ErasureWork } from '../../domain/removal/erasure-work.ts';
import type { Clock } from '../../lib/clock.ts';
import { Forecast } from '../../lib/flow/forecast.ts';
import type { Reclaimer } from './reclaimer.ts';

export class ReclaimForecast {
  readonly #pass: Forecast;
  readonly #erasures: Forecast;

  constructor(clock: Clock) {
    this.#pass = new Forecast(clock);
    this.#erasures = new Forecast(clock);
  }

  /** Returns the fields of a member's status. */
  ofPass(reclaimer: Pick<Reclaimer, 'remaining'> | null): {
    reclaimRemaining: number;
    reclaimSecondsLeft: number | undefined;
  } {
    const reclaimRemaining = reclaimer?.remaining ?? 0;
    return { reclaimRemaining, reclaimSecondsLeft: this.#pass.note(reclaimRemaining) };
  }

  /** Returns undefined unless a round of erasures runs. */
  ofErasures(reclaimer: Pick<Reclaimer, 'erasureProgress'> | null): ErasureWork | undefined {
    const round = reclaimer?.erasureProgress ?? undefined;
    // Estimates may have fractions, but messages carry whole numbers.
    const doneBytes = Math.ceil(round?.doneBytes ?? 0);
    const totalBytes = Math.ceil(round?.totalBytes ?? 0);
    const secondsLeft = this.#erasures.note(totalBytes - doneBytes, totalBytes);
    return round && { doneBytes, totalBytes, secondsLeft };
  }
}
