/**
 * Makes the progress of a consumer group durable. A checkpoint and the events that are parked with
 * it are one atomic append, so both are always valid together.
 *
 * Invariant: only the leader that wrote the last checkpoint, or has read it, can write the next
 * one. A deposed leader that does not know it yet fails with WRONG_EXPECTED_VERSION or NOT_LEADER.
 */
import type { Append, StreamAppend } from '../../domain/append.ts';
import { groupStreams } from '../../domain/consumer-group.ts';
import { groupNotFound, isStoreError, notServing } from '../../domain/errors.ts';
import type { ErrorCode } from '../../domain/errors.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { defined } from '../../lib/assert.ts';
import { Backoff } from '../../lib/backoff.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import type { EventPipeline } from '../../pipeline/event-pipeline.ts';
import type { Checkpoint } from '../dispatch/checkpoint.ts';
import { checkpointAt } from '../dispatch/checkpoint.ts';
import { checkpointEvent, isStartEvent, readCheckpoint, startEvent } from './checkpoint-event.ts';
import type { GroupDefinition } from './records.ts';
import { lastEvent } from './stream-reads.ts';

const BACKOFF = { first: 50, longest: 5_000 };
/** Errors after which the same append may succeed on this member. */
const TEMPORARY: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'OVERLOADED',
  'DISK_FULL',
  'DEADLINE_EXCEEDED',
  'OUTCOME_UNKNOWN',
  'NOT_SERVING',
]);

/** What a journal works with. */
export interface JournalParts {
  readonly pipeline: EventPipeline;
  readonly clock: Clock;
  /** Returns a random number in [0, 1). */
  readonly random: () => number;
}

export class GroupJournal {
  readonly #parts: JournalParts;
  readonly #definition: GroupDefinition;
  #revision: number;
  /** The last checkpoint that is durable. */
  checkpoint: Checkpoint;
  /** When the checkpoint read by {@link open} was written, in microseconds since the epoch. */
  readonly createdAt: number;
  /** Whether that checkpoint records no progress yet. */
  readonly isAtStart: boolean;

  private constructor(parts: JournalParts, definition: GroupDefinition, last: RecordedEvent) {
    this.#parts = parts;
    this.#definition = definition;
    this.#revision = last.revision;
    this.createdAt = last.createdAt;
    this.isAtStart = isStartEvent(last);
    // Without a valid checkpoint, the consumer group begins again: nothing may be skipped.
    this.checkpoint = readCheckpoint(last.data, definition.settings) ?? checkpointAt(null);
  }

  /** Reads the last checkpoint. Rejects with GROUP_NOT_FOUND if the consumer group was deleted. */
  static async open(parts: JournalParts, definition: GroupDefinition, signal: AbortSignal): Promise<GroupJournal> {
    const { name } = definition;
    const { checkpoint: streamId } = groupStreams(name);
    const last = await lastEvent(parts.pipeline, streamId, signal);
    if (last === null) throw groupNotFound(name);
    return new GroupJournal(parts, definition, last);
  }

  /** The append that lets the consumer group begin after another place. */
  restartAfter(after: number | null): StreamAppend {
    const expectedVersion = { kind: 'revision', revision: this.#revision } as const;
    return { streamId: groupStreams(this.#definition.name).checkpoint, events: [startEvent(after)], expectedVersion };
  }

  /**
   * Writes a checkpoint together with `others`. Tries again while the cause may be temporary; event
   * ids make that safe. One call at a time. Rejects with the signal's reason, and when this member
   * cannot write the next checkpoint: with a retryable error, because the next runner may.
   */
  async write(checkpoint: Checkpoint, others: readonly StreamAppend[], signal: AbortSignal): Promise<void> {
    const { name, settings } = this.#definition;
    const part: StreamAppend = {
      streamId: groupStreams(name).checkpoint,
      events: [checkpointEvent(checkpoint, settings)],
      expectedVersion: { kind: 'revision', revision: this.#revision },
    };
    const append: Append = { streams: [part, ...others], condition: null };
    const { pipeline, clock, random } = this.#parts;
    const backoff = new Backoff(BACKOFF, random);
    for (;;) {
      try {
        const [result] = await pipeline.append(append, signal);
        this.#revision = defined(result, 'a result for the checkpoint').lastRevision;
        this.checkpoint = checkpoint;
        return;
      } catch (error) {
        signal.throwIfAborted();
        if (!isStoreError(error) || error.is('NOT_LEADER')) throw error;
        if (!TEMPORARY.has(error.code)) throw notServing(`the checkpoint was refused: connect again; ${error.message}`);
      }
      await delay(clock, backoff.next(), signal);
    }
  }
}
