/**
 * Adds the time left to the progress of a reclaimer, for either engine. Each call is also a
 * measurement: a server reads its own status every second.
 */
import type { Clock } from '../../lib/clock.ts';
import { Forecast } from '../../lib/flow/forecast.ts';
import type { Reclaimer } from './reclaimer.ts';

export class ReclaimForecast {
  readonly #pass: Forecast;

  constructor(clock: Clock) {
    this.#pass = new Forecast(clock);
  }

  /** Returns the fields of a member's status. */
  ofPass(reclaimer: Pick<Reclaimer, 'remaining'> | null): {
    reclaimRemaining: number;
    reclaimSecondsLeft: number | undefined;
  } {
    const reclaimRemaining = reclaimer?.remaining ?? 0;
    return { reclaimRemaining, reclaimSecondsLeft: this.#pass.note(reclaimRemaining) };
  }
}
