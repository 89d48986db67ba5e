/**
 * The port to the table of everything that is derived from the log: indexes, stream heads, and how
 * far they are written. Rows lie in partitions, and are ordered within them. Types only.
 *
 * Every write has a stamp, and the highest stamp wins, however late a write arrives. The stamp of a
 * write is the number of events from which its values follow. So it does not matter which process
 * writes, how often, or what its clock shows, and repeating a write changes nothing.
 */

/** How a keyspace lays out keys: see `keys/layout.ts`. Readers do not depend on the limits. */
export interface Layout {
  readonly schema: 2 | 3;
  /** A node in the tree of stream ids takes at most this many ids. */
  readonly idsMax: number;
  /** The root of a type's or tag's tree takes at most this many pages for each 65,536 positions. */
  readonly pagesMax: number;
}

/** The place of a row. */
export interface RowLocation {
  readonly part: Uint8Array;
  readonly row: Uint8Array;
}

/** A change of a row; null deletes it. */
export interface RowChange extends RowLocation {
  readonly value: Uint8Array | null;
}

/** Rows of a partition: gte <= row < lt, in unsigned byte order. Null: to the end. */
export interface PartRange {
  readonly part: Uint8Array;
  readonly gte: Uint8Array;
  readonly lt: Uint8Array | null;
}

export interface PartScan {
  readonly limit: number;
  readonly reverse: boolean;
  /** The values are then empty. */
  readonly keysOnly: boolean;
}

export interface FoundRow {
  readonly row: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * All calls reject with a `CqlFailure` when the database gave no answer. A read sees every write
 * that was answered before it began, and everything that an earlier read has seen.
 */
export interface StateTable {
  readonly layout: Layout;

  /** The values of the rows, in the same order; null for a missing one. */
  get(places: readonly RowLocation[]): Promise<readonly (Uint8Array | null)[]>;

  /** The first rows of a range, or the last ones if it is reversed. */
  scan(range: PartRange, options: PartScan): Promise<readonly FoundRow[]>;

  /** Writes the changes, in any order. After a failure, any of them may take effect, also later. */
  write(changes: readonly RowChange[], stamp: number): Promise<void>;

  /**
   * Deletes the rows of a range with one tombstone. In other respects it behaves like
   * {@link write}.
   */
  drop(range: PartRange, stamp: number): Promise<void>;
}
