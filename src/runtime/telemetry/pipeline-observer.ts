/**
 * The port through which the append pipeline reports its work. Metrics and tests implement it.
 * Implementations must return at once and must not throw.
 */
import type { ErrorCode } from '../../domain/errors.ts';

/** The outcome of an append: durable, a duplicate, or an error code. */
export type AppendOutcome = 'accepted' | 'duplicate' | ErrorCode;

export interface PipelineObserver {
  /**
   * An append was answered, `millis` after its admission. `events` is the number of events in all
   * its streams.
   */
  appendAnswered(outcome: AppendOutcome, events: number, millis: number): void;
  /**
   * A group was decided and submitted to the store. Reports its number of appends (a transaction
   * counts once for each stream) and events, and its size in bytes.
   */
  groupDecided(appends: number, events: number, bytes: number): void;
  /** A group became durable, lost its race or failed, `millis` after the call of `commit`. */
  groupCommitted(outcome: 'committed' | 'lost-race' | 'failed', millis: number): void;
  /**
   * Called after each group was taken. Reports the appends that are still queued, their bytes, and
   * the groups in flight.
   */
  queueMeasured(appends: number, bytes: number, groupsInFlight: number): void;
  /**
   * The clock has jumped so far ahead that event time does not follow it: how far, in milliseconds.
   * Null: event time follows it again.
   */
  clockHeld(aheadMillis: number | null): void;
}

/** Ignores all reports. */
export const SILENT_PIPELINE: PipelineObserver = {
  appendAnswered: () => undefined,
  groupDecided: () => undefined,
  groupCommitted: () => undefined,
  queueMeasured: () => undefined,
  clockHeld: () => undefined,
};
