/**
 * Merges the reads that the web page repeats to stay current, which would otherwise fill the audit.
 *
 * Invariants: a client that claims to poll hides no read, because the first of equal reads is
 * reported at once, and all others are counted. Memory is bounded.
 */
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import type { LogFields } from '../../runtime/telemetry/logger.ts';

/**
 * What a client keeps repeating. Lookups return no payloads, and name the streams of a whole list.
 * So they are audited like the read of that list, without the names.
 */
export type Polling = 'reads' | 'lookups';

/** How often the counts are reported. */
export const POLLED_REPORT_MILLIS = 15 * 60_000;
/**
 * At most this many different reads are merged. Further reads are reported like those of other
 * clients.
 */
export const POLLED_MAX = 500;

export class PolledReads {
  readonly #clock: Clock;
  readonly #report: (fields: LogFields, count: number) => void;
  readonly #reads = new Map<string, { readonly fields: LogFields; repeats: number }>();
  #cancel: CancelTimer | null = null;

  constructor(clock: Clock, report: (fields: LogFields, count: number) => void) {
    this.#clock = clock;
    this.#report = report;
  }

  /** Reports a read, or counts it if it repeats an earlier one. */
  add(fields: LogFields): void {
    this.#cancel ??= this.#clock.setTimer(POLLED_REPORT_MILLIS, this.flush);
    const key = JSON.stringify(fields);
    const known = this.#reads.get(key);
    if (known !== undefined) {
      known.repeats += 1;
      return;
    }
    if (this.#reads.size < POLLED_MAX) this.#reads.set(key, { fields, repeats: 0 });
    this.#report(fields, 1);
  }

  /** Reports the counts now. */
  readonly flush = (): void => {
    this.#cancel?.();
    this.#cancel = null;
    for (const { fields, repeats } of this.#reads.values()) if (repeats > 0) this.#report(fields, repeats);
    this.#reads.clear();
  };
}
