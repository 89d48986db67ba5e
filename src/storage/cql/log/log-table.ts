/**
 * The port to the log's table in a CQL database. The log is divided into buckets, one partition
 * each. The database decides conditional writes to a partition one after another (light-weight
 * transactions); this port adds no rule of its own. Types only, except for the error.
 *
 * Conditional writes and plain writes must never mix in one table: the database orders the former
 * by ballots and the latter by the writer's timestamps, so one could undo the other.
 */

/** The fields that all rows of a bucket share. Only conditional writes change them. */
export interface LogTail {
  /** The newest epoch whose leader has written here. */
  readonly epoch: number;
  /** Position of the bucket's first event. Constant. */
  readonly start: number;
  /** Position of the next event: the rows of the bucket end here. */
  readonly next: number;
  /** What the leader needs to continue after a crash; opaque here. Null: nothing yet. */
  readonly mark: Uint8Array | null;
}

/** A page of a group, as `page.ts` defines pages. */
export interface LogRow {
  readonly position: number;
  /**
   * The id of the page's group: a UUID that no other attempt to commit a group has. It changes when
   * the page is rewritten: see `row-version.ts`.
   */
  readonly group: string;
  /** Length of the page in bytes. */
  readonly size: number;
  /** Null: the page is stored in chunks. */
  readonly data: Uint8Array | null;
}

export interface ChunkLocation {
  readonly position: number;
  readonly group: string;
  /** The chunk's number in its page, from 0. */
  readonly number: number;
}

/** A part of a page that is too large for its row. */
export interface LogChunk extends ChunkLocation {
  readonly data: Uint8Array;
}

/** Some chunks of a store. `next` continues the list, and is null when the list is complete. */
export interface ChunkList {
  readonly chunks: readonly ChunkLocation[];
  readonly next: string | null;
}

/** A change of the committed rows of a bucket. */
export interface RowRewrite {
  /** One of `rows` must still have this id, so that a late repetition has no effect. */
  readonly expected: Pick<LogRow, 'position' | 'group'> | null;
  readonly rows: readonly LogRow[];
  /** The rows at from <= position < to are deleted. None of them is in `rows`. */
  readonly dropped: readonly Pick<RowRange, 'from' | 'to'>[];
}

/** What must be true of a bucket for a write to take effect. Null: the bucket does not exist. */
export type LogCondition = Pick<LogTail, 'epoch' | 'next'> | null;

/** What a conditional write sets. What is left out stays as it is. */
export type TailChange = Pick<LogTail, 'epoch' | 'next'> & Partial<LogTail>;

/** The answer to a conditional write. `found`: what the condition did not match. */
export type Swapped<T> = { readonly applied: true } | { readonly applied: false; readonly found: T | null };

/** A range of rows: from <= position < to. */
export interface RowRange {
  readonly from: number;
  readonly to: number;
  readonly limit: number;
  readonly reverse: boolean;
}

/**
 * All calls reject with a {@link CqlFailure} when the database gave no answer. A read sees every
 * write that was answered before it began, and everything that an earlier read has seen. It may see
 * part of an unanswered write: the shared fields without the rows.
 */
export interface LogTable {
  /** The shared fields of a bucket; null if it does not exist. */
  tail(bucket: number): Promise<LogTail | null>;

  /**
   * Like {@link tail}, but first completes a write that the database has decided and only some
   * replicas have. All later reads see the rows up to the returned end. Costs a round of consensus.
   */
  settledTail(bucket: number): Promise<LogTail | null>;

  /** Atomically sets the shared fields and adds rows, if the condition holds. */
  swap(
    bucket: number,
    condition: LogCondition,
    change: TailChange,
    rows: readonly LogRow[],
  ): Promise<Swapped<Pick<LogTail, 'epoch' | 'next'>>>;

  /**
   * Atomically changes rows and sets the bucket's epoch, unless the bucket is missing or has a
   * later epoch, or the expected row differs. Returns whether this call made the change.
   */
  rewrite(bucket: number, epoch: number, change: RowRewrite): Promise<boolean>;

  /** The first rows of a range, or the last ones if it is reversed. */
  rows(bucket: number, range: RowRange): Promise<readonly LogRow[]>;

  /** Like {@link rows}, without reading the pages. */
  positions(bucket: number, range: RowRange): Promise<readonly number[]>;

  /** The rows at these positions, in any order. Leaves out missing ones. */
  rowsAt(bucket: number, positions: readonly number[]): Promise<readonly LogRow[]>;

  /**
   * Stores a chunk durably, unless it is stored already. Returns false if the chunk's place was
   * emptied.
   */
  addChunk(chunk: LogChunk): Promise<boolean>;

  /** Leaves a chunk without bytes in this place for good, so that no late write can fill it. */
  emptyChunk(place: ChunkLocation): Promise<void>;

  /** Lists all chunks, in steps and in no useful order. Begin with null. Reads the whole table. */
  listChunks(from: string | null): Promise<ChunkList>;

  /** The data of the first `count` chunks of a page, in order; null for a missing one. */
  chunks(position: number, group: string, count: number): Promise<readonly (Uint8Array | null)[]>;
}

/**
 * The database did not answer, or could not. `nothing-done`: the statement had no effect and never
 * will. `unknown`: it took effect, or takes effect later, or never.
 */
export class CqlFailure extends Error {
  override readonly name = 'CqlFailure';
  readonly outcome: 'nothing-done' | 'unknown';

  constructor(outcome: 'nothing-done' | 'unknown', message: string, options?: ErrorOptions) {
    super(message, options);
    this.outcome = outcome;
  }
}
