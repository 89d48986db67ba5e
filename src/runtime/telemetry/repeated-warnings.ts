/**
 * Limits warnings that clients or other members can trigger at any rate. The first warning of a
 * kind is logged at once. After that, each kind gets at most one line in {@link QUIET_MILLIS},
 * which counts the suppressed warnings.
 */
import type { Clock } from '../../lib/clock.ts';
import { dropOldest } from '../../lib/collections/drop-oldest.ts';
import type { LogFields, Logger } from './logger.ts';

/** Minimum time between two lines of one kind, in milliseconds. */
export const QUIET_MILLIS = 10_000;
/**
 * The maximum number of kinds that are remembered. The kind that was logged longest ago is dropped
 * first.
 */
const KINDS_MAX = 64;

interface Kind {
  loggedAt: number;
  /** Warnings suppressed since then. */
  unlogged: number;
}

export class RepeatedWarnings {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #kinds = new Map<string, Kind>();

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /**
   * Logs the warning, or counts it. Warnings with the same `kind` count as the same. The field
   * `repeated` of a line is the number of suppressed warnings before it.
   */
  warn(kind: string, message: string, fields: LogFields): void {
    const now = this.#clock.monotonicMillis();
    const known = this.#kinds.get(kind);
    if (known !== undefined && now - known.loggedAt < QUIET_MILLIS) {
      known.unlogged += 1;
      return;
    }
    const repeated = known?.unlogged ?? 0;
    this.#kinds.delete(kind);
    this.#kinds.set(kind, { loggedAt: now, unlogged: 0 });
    dropOldest(this.#kinds, KINDS_MAX);
    this.#logger.warn(message, repeated === 0 ? fields : { ...fields, repeated });
  }
}
