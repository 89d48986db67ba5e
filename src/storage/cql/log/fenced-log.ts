/**
 * The log of a store in a CQL database: one leader at a time appends groups to it, each with one
 * conditional write.
 *
 * Safety rests on one condition: a group that was decided on the first n events is written only if
 * the log has exactly n events. So two leaders, an expired lease or a process that was paused for
 * an hour cannot fork the log, and no clock matters. The epoch in the condition does not add
 * safety. It ends the attempts of an earlier leader at once, tells who leads, and protects the
 * mark.
 *
 * An attempt without an answer may have taken effect, may do so later, or never. It is repeated:
 * the condition holds for at most one attempt, and the id of the group in the log tells whether it
 * was one of ours. The outcome is known as soon as the database answers anything.
 *
 * Invariants: a group lies whole in the bucket of its first event. Only the newest bucket grows.
 * Everything that a leader writes after {@link FencedLog.takeOver} of a later one has no effect.
 */
import { StoreError } from '../../../domain/errors.ts';
import { assert } from '../../../lib/assert.ts';
import { corruption } from '../../record/corruption.ts';
import type { CommitOutcome } from '../../ports/store.ts';
import { bucketOf, bucketEnd, newestTail } from './buckets.ts';
import type { LogChunk, LogRow, LogTable, LogTail } from './log-table.ts';
import { isOfGroup } from './row-version.ts';
import { Unanswered, untilAnswered } from '../until-answered.ts';
import type { Retries } from '../until-answered.ts';

/** A group as rows of the log. */
export interface RowGroup {
  /** The `group` of the rows and chunks. */
  readonly id: string;
  /** Number of events. */
  readonly count: number;
  /** Ascending; the first one is at the end of the log. */
  readonly rows: readonly LogRow[];
  readonly chunks: readonly LogChunk[];
}

/** Chunks written at once. */
export const CHUNKS_AT_ONCE = 16;

export class FencedLog {
  /** This leader's epoch. */
  readonly epoch: number;
  readonly #table: LogTable;
  readonly #retries: Retries;
  #tail: LogTail;
  #isWriting = false;
  #isOver = false;

  private constructor(table: LogTable, retries: Retries, tail: LogTail) {
    this.#table = table;
    this.#retries = retries;
    this.#tail = tail;
    this.epoch = tail.epoch;
  }

  /**
   * Begins an epoch, which must not have been used. Ends all earlier ones: every group that they
   * committed is now below {@link next}, and they commit none from now on. Null if a later epoch
   * has begun. Rejects with {@link Unanswered}; nothing is lost then, but earlier epochs
   * may have ended.
   *
   * @param known A position that the log is known to have, to find its end quickly; 0 if none is.
   */
  static async takeOver(
    table: LogTable,
    retries: Retries,
    epoch: number,
    known: number,
    signal: AbortSignal,
  ): Promise<FencedLog | null> {
    // A full bucket gets no further write that would complete the previous leader's last write.
    const settled = { tail: (bucket: number) => table.settledTail(bucket) };
    for (;;) {
      const found = await untilAnswered(retries, signal, () => newestTail(settled, known));
      if (found !== null && found.epoch > epoch) return null;
      const { next, mark } = found ?? { next: 0, mark: null };
      const isFull = found === null || next >= bucketEnd(found.start);
      if (!isFull && found.epoch === epoch) return new FencedLog(table, retries, found);
      // The earlier leader may save a mark until its epoch has ended. So this write leaves the mark
      // alone, and it is read again. In a full bucket, nothing changes any more.
      const change = isFull ? { epoch, start: next, next, mark } : { epoch, next };
      const condition = isFull ? null : { epoch: found.epoch, next };
      const bucket = bucketOf(isFull ? next : found.start);
      await untilAnswered(retries, signal, () => table.swap(bucket, condition, change, []));
    }
  }

  /** Position of the next event: the end of the log. */
  get next(): number {
    return this.#tail.next;
  }

  /** What the last write has recorded for the next leader. */
  get mark(): Uint8Array | null {
    return this.#tail.mark;
  }

  /** Returns true if no later epoch had begun at the time of the call. Rejects like the table. */
  async holds(): Promise<boolean> {
    return (await newestTail(this.#table, this.#tail.start))?.epoch === this.epoch;
  }

  /**
   * Commits a group together with a mark. Call it again only after it has settled with `committed`:
   * after any other result, this epoch is over. `lost-race`: the group is not in the log, and never
   * will be.
   *
   * When the signal is aborted before the database has answered, it rejects with NOT_SERVING if
   * nothing was done, and otherwise with OUTCOME_UNKNOWN.
   */
  async commit(group: RowGroup, mark: Uint8Array, signal: AbortSignal): Promise<CommitOutcome> {
    const { next } = this.#tail;
    assert(group.rows[0]?.position === next, () => `a group must begin at position ${next}`);
    return this.#alone(async () => {
      await this.#writeChunks(group.chunks, signal);
      return this.#write(next + group.count, mark, group, signal);
    });
  }

  /**
   * Records a mark without a group. Its content must depend only on the end of the log: an attempt
   * without an answer may take effect until the next group is committed. Otherwise like
   * {@link commit}.
   */
  saveMark(mark: Uint8Array, signal: AbortSignal): Promise<CommitOutcome> {
    return this.#alone(() => this.#write(this.#tail.next, mark, null, signal));
  }

  async #alone(write: () => Promise<CommitOutcome>): Promise<CommitOutcome> {
    assert(!this.#isWriting && !this.#isOver, 'the log takes one write at a time, and none after a failed one');
    this.#isWriting = true;
    // Stays set if an error is thrown.
    this.#isOver = true;
    try {
      const outcome = await write();
      this.#isOver = outcome !== 'committed';
      return outcome;
    } catch (error) {
      throw error instanceof Unanswered ? asStoreError(error) : error;
    } finally {
      this.#isWriting = false;
    }
  }

  async #write(next: number, mark: Uint8Array, group: RowGroup | null, signal: AbortSignal): Promise<CommitOutcome> {
    const { epoch } = this;
    const begin = this.#tail.next;
    const isFull = begin >= bucketEnd(this.#tail.start);
    const tail = { epoch, start: isFull ? begin : this.#tail.start, next, mark };
    const bucket = bucketOf(tail.start);
    const condition = isFull ? null : { epoch, next: begin };
    const swapped = await untilAnswered(this.#retries, signal, () => {
      return this.#table.swap(bucket, condition, tail, group?.rows ?? []);
    });
    if (!swapped.applied) {
      const { found } = swapped;
      if (found === null || found.next < begin) {
        throw corruption(`bucket ${bucket} of the log`, `it ends at ${found?.next ?? 'no position'}, not at ${begin}`);
      }
      // A position without an event is the end of the log. There, no attempt to commit took effect,
      // and the epoch in the condition keeps the late ones from doing so.
      const isOurs =
        group === null || found.next === begin
          ? group === null && found.next === begin && found.epoch === epoch
          : await this.#has(bucket, begin, group.id, signal);
      if (!isOurs) return 'lost-race';
    }
    this.#tail = tail;
    return 'committed';
  }

  /** Whether the group at this position, which the log has, is ours. */
  async #has(bucket: number, position: number, id: string, signal: AbortSignal): Promise<boolean> {
    try {
      const [row] = await untilAnswered(this.#retries, signal, async () => {
        await this.#table.settledTail(bucket);
        return this.#table.rowsAt(bucket, [position]);
      });
      if (row === undefined) throw new Unanswered(true, new Error(`position ${position} is reclaimed already`));
      return isOfGroup(row.group, id);
    } catch (error) {
      throw error instanceof Unanswered ? new Unanswered(true, error.cause) : error;
    }
  }

  async #writeChunks(chunks: readonly LogChunk[], signal: AbortSignal): Promise<void> {
    for (let at = 0; at < chunks.length; at += CHUNKS_AT_ONCE) {
      const some = chunks.slice(at, at + CHUNKS_AT_ONCE);
      try {
        await Promise.all(some.map((chunk) => untilAnswered(this.#retries, signal, () => this.#table.addChunk(chunk))));
      } catch (error) {
        // Chunks have no effect without their group.
        throw error instanceof Unanswered ? new Unanswered(false, error.cause) : error;
      }
    }
  }
}

function asStoreError(error: Unanswered): StoreError {
  const reason = `the database did not answer: ${error.message}`;
  if (!error.begun)
    return new StoreError('NOT_SERVING', `nothing was appended: ${reason}`, { reason }, { cause: error });
  const message = 'the append may or may not become durable; sending it again with the same event ids is safe';
  return new StoreError('OUTCOME_UNKNOWN', `${message} (${reason})`, { reason }, { cause: error });
}
