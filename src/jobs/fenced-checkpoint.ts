/**
 * Writes the checkpoints of a job to a system stream. Knows nothing of what they say.
 *
 * Invariant: only the leader that wrote the last checkpoint, or has read it, can write the next
 * one, because each append expects the revision of the last. So a deposed leader that does not know
 * it yet changes nothing.
 */
import type { Append, StreamAppend } from '../domain/append.ts';
import { isStoreError, notServing } from '../domain/errors.ts';
import type { ErrorCode } from '../domain/errors.ts';
import type { ProposedEvent } from '../domain/event.ts';
import { defined } from '../lib/assert.ts';
import { Backoff } from '../lib/flow/backoff.ts';
import { delay } from '../lib/clock.ts';
import type { Clock } from '../lib/clock.ts';
import type { EventPipeline } from '../pipeline/event-pipeline.ts';
import { FailureLog } from '../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';

const BACKOFF = { first: 50, longest: 5_000 };
/** Errors after which the same append may succeed on this member. */
const TEMPORARY: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'OVERLOADED',
  'DISK_FULL',
  'DEADLINE_EXCEEDED',
  'OUTCOME_UNKNOWN',
  'NOT_SERVING',
]);

/** What checkpoints are written with. */
export interface CheckpointParts {
  readonly pipeline: EventPipeline;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
}

export class FencedCheckpoint {
  readonly #parts: CheckpointParts;
  readonly #streamId: string;
  #revision: number | null;

  /**
   * `revision` is that of the checkpoint from which the job continues, or null if the stream has no
   * checkpoint.
   */
  constructor(parts: CheckpointParts, streamId: string, revision: number | null) {
    this.#parts = parts;
    this.#streamId = streamId;
    this.#revision = revision;
  }

  /**
   * Returns the next checkpoint as a part of another append. Once that append is made,
   * {@link write} fails.
   */
  part(checkpoint: ProposedEvent): StreamAppend {
    const revision = this.#revision;
    const expectedVersion =
      revision === null ? ({ kind: 'no-stream' } as const) : ({ kind: 'revision', revision } as const);
    return { streamId: this.#streamId, events: [checkpoint], expectedVersion };
  }

  /**
   * Writes a checkpoint with `others`, atomically. Retries while the cause may be temporary; event
   * ids make that safe. Calls must not overlap. Rejects with the signal's reason, and when this
   * member cannot write the next checkpoint. That error is retryable, because the job's next
   * instance may succeed.
   */
  async write(checkpoint: ProposedEvent, others: readonly StreamAppend[], signal: AbortSignal): Promise<void> {
    const append: Append = { streams: [this.part(checkpoint), ...others], condition: null };
    const { pipeline, clock, random } = this.#parts;
    const backoff = new Backoff(BACKOFF, random);
    const failures = new FailureLog('write a checkpoint', this.#parts, { stream: this.#streamId });
    for (;;) {
      try {
        const [result] = await pipeline.append(append, signal);
        this.#revision = defined(result, 'a result for the checkpoint').lastRevision;
        failures.succeeded();
        return;
      } catch (error) {
        signal.throwIfAborted();
        if (isStoreError(error) && error.is('NOT_LEADER')) throw error;
        failures.failed(error);
        if (!isStoreError(error)) throw error;
        if (!TEMPORARY.has(error.code)) throw notServing(`the checkpoint was refused: connect again; ${error.message}`);
      }
      await delay(clock, backoff.next(), signal);
    }
  }
}
