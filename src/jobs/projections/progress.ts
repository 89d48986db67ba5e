/**
 * The checkpoint of one projection, and the only way in which a projection writes.
 *
 * Invariant: every transaction expects the revision of the last checkpoint, so a deposed leader
 * changes nothing. When the fence fails or an outcome is unknown, the job's instance ends, and the
 * next one reads what is stored. Unlike `FencedCheckpoint`, it leaves retries to its caller,
 * because a transaction can also be refused for its output.
 */
import type { AppendResult, ExpectedVersion, StreamAppend } from '../../domain/append.ts';
import { isStoreError, notServing } from '../../domain/errors.ts';
import type { ErrorCode } from '../../domain/errors.ts';
import { defined } from '../../lib/assert.ts';
import type { EventPipeline } from '../../pipeline/event-pipeline.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import { checkpointPart, completeEnd, isBeforeOutput, isFence, removalParts } from './records.ts';
import type { Checkpoint, StoredProjection } from './records.ts';

export interface WriteParts {
  readonly pipeline: Pick<EventPipeline, 'append'>;
  readonly store: StoreReads;
  /** Aborted when the job's instance ends. */
  readonly signal: AbortSignal;
  /** Ends the instance. */
  readonly discard: (reason: Error) => void;
}

/** After these errors, nothing was written. */
const REFUSALS = new Set<ErrorCode>([
  'OVERLOADED',
  'DISK_FULL',
  'NOT_SERVING',
  'STREAM_TOMBSTONED',
  'WRONG_EXPECTED_VERSION',
]);
/**
 * Progress without effects is stored only after this many positions. Checkpoints are events too, so
 * storing all progress would keep an idle store busy for ever.
 */
const UNSTORED_MAX = 10_000;

/**
 * Appends a transaction that begins with the projection's checkpoint, and waits until reads see it.
 * Returns the last revision of each part.
 */
export async function writeFenced(
  { pipeline, store, signal, discard }: WriteParts,
  name: string,
  streams: readonly StreamAppend[],
): Promise<number[]> {
  let results: readonly AppendResult[] | undefined;
  try {
    signal.throwIfAborted();
    results = await pipeline.append({ streams, condition: null }, signal);
    await store.waitForApplied(defined(results.at(-1), 'a result').lastPosition + 1, signal);
    return results.map(({ lastRevision }) => lastRevision);
  } catch (error) {
    const isRefused = results === undefined && isStoreError(error) && REFUSALS.has(error.code);
    const isFenced = isRefused && error.is('WRONG_EXPECTED_VERSION') && isFence(name, error.details.streamId);
    if (isRefused && !isFenced) throw error;
    const reason = notServing('the server projections are being read again, because the leader may have changed');
    discard(reason);
    throw isFenced ? reason : error;
  }
}

export class Progress {
  readonly #parts: WriteParts;
  readonly #name: string;
  #stored: Checkpoint;
  #current: Checkpoint;
  #revision: number;

  constructor(parts: WriteParts, { definition, checkpoint, revision }: StoredProjection) {
    this.#parts = parts;
    this.#name = definition.name;
    this.#stored = checkpoint;
    this.#current = checkpoint;
    this.#revision = revision;
  }

  /** The stored checkpoint, advanced only over what has no effect. */
  get current(): Checkpoint {
    return this.#current;
  }

  /**
   * Stores a changed checkpoint together with other parts. `onStored` runs before anyone can see
   * the new checkpoint here, and gets the last revisions of the other parts. Calls must not
   * overlap.
   */
  async commit(
    change: Partial<Checkpoint>,
    others: readonly StreamAppend[] = [],
    onStored?: (revisions: readonly number[]) => void,
  ): Promise<void> {
    const next = { ...this.#current, ...change };
    const streams = [checkpointPart(this.#name, next, this.#fence), ...others];
    const [revision, ...revisions] = await writeFenced(this.#parts, this.#name, streams);
    this.#revision = defined(revision, 'the revision of the checkpoint');
    onStored?.(revisions);
    this.#stored = next;
    this.#current = next;
  }

  /** Passes over events or erasures that have no effect. */
  async advance(
    change: Partial<Pick<Checkpoint, 'end' | 'backlog' | 'suspectRange' | 'erasuresEnd' | 'deferredFrom' | 'exposure'>>,
  ): Promise<void> {
    this.#current = { ...this.#current, ...change };
    const passed = completeEnd(this.#current) - completeEnd(this.#stored);
    const checked = this.#current.exposure.end - this.#stored.exposure.end;
    const unstored = Math.max(passed, checked, this.#current.erasuresEnd - this.#stored.erasuresEnd);
    if (unstored >= UNSTORED_MAX || isBeforeOutput(this.#stored) !== isBeforeOutput(this.#current))
      await this.commit({});
  }

  /** Deletes the checkpoint and the definition. */
  async remove(): Promise<void> {
    await writeFenced(this.#parts, this.#name, removalParts(this.#name, this.#fence));
  }

  get #fence(): ExpectedVersion {
    return { kind: 'revision', revision: this.#revision };
  }
}
