/**
 * Counts refusals that get no audit line of their own, for each user and address, and reports the
 * counts a second later.
 *
 * Invariants: every refusal is counted. Memory is bounded, and callers without credentials
 * cannot crowd out users.
 */
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import type { LogFields } from '../../runtime/telemetry/logger.ts';
import type { Caller } from '../caller.ts';

/** The most counters per second, separately for authenticated and unauthenticated callers. */
export const COUNTS_MAX = 100;
const REPORT_MILLIS = 1_000;

interface Count {
  readonly fields: LogFields;
  refusals: number;
}

export class RefusalCounts {
  readonly #clock: Clock;
  readonly #report: (fields: LogFields) => void;
  readonly #ofUsers = new Map<string, Count>();
  readonly #ofStrangers = new Map<string, Count>();
  #cancel: CancelTimer | null = null;

  /** `report` gets the fields of each line, with the count as `refusals`. */
  constructor(clock: Clock, report: (fields: LogFields) => void) {
    this.#clock = clock;
    this.#report = report;
  }

  /** Counts a refusal. `caller` null: the call was not authenticated. */
  add(caller: Caller | null, address: string, outcome: string): void {
    const counts = caller === null ? this.#ofStrangers : this.#ofUsers;
    const own = { user: caller?.user ?? null, by: caller?.by ?? null, address, outcome };
    const hasRoom = counts.size < COUNTS_MAX || counts.has(JSON.stringify(own));
    const fields = hasRoom ? own : { user: null, by: null, address: 'others', outcome };
    const key = JSON.stringify(fields);
    counts.getOrInsert(key, { fields, refusals: 0 }).refusals += 1;
    this.#cancel ??= this.#clock.setTimer(REPORT_MILLIS, this.flush);
  }

  /** Reports the counts now. */
  readonly flush = (): void => {
    this.#cancel?.();
    this.#cancel = null;
    for (const counts of [this.#ofUsers, this.#ofStrangers]) {
      for (const { fields, refusals } of counts.values()) this.#report({ ...fields, refusals });
      counts.clear();
    }
  };
}
