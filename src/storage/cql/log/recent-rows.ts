/**
 * The newest rows of the log, in memory. Most reads and all retries of appends want them. They
 * stay as they were committed, so they must be dropped when events in them are erased.
 *
 * Invariant: it has every row from its first one up to its end.
 */
import { partitionPoint } from '../../../lib/collections/partition-point.ts';
import { ownCopy } from '../../../lib/own-copy.ts';
import type { LogRow, RowRange } from './log-table.ts';

/** Memory of a row besides its page. */
const ROW_BYTES = 400;

export class RecentRows {
  readonly #bytesMax: number;
  #rows: LogRow[] = [];
  #end = 0;
  #bytes = 0;
  #floor = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Takes consecutive committed rows. `end`: the position after their last event. */
  add(committed: readonly LogRow[], end: number): void {
    const rows = committed.filter(({ position }) => position >= this.#floor);
    if (rows.length === 0 || end <= this.#end) return;
    if (rows[0]?.position !== this.#end) {
      this.#rows = [];
      this.#bytes = 0;
    }
    this.#end = end;
    const pageBytes = rows.reduce((sum, { size }) => sum + size, 0);
    for (const row of rows) {
      // The driver returns pages in Node's buffer pool, where each could keep a slab alive.
      const isPooled = row.data !== null && row.data.buffer.byteLength > 2 * pageBytes;
      this.#rows.push(isPooled ? { ...row, data: ownCopy(row.data) } : row);
      this.#bytes += ROW_BYTES + row.size;
    }
    if (this.#bytes <= this.#bytesMax) return;
    // Dropping a quarter at a time makes copying rare.
    let dropped = 0;
    while (this.#bytes > 0.75 * this.#bytesMax) this.#bytes -= ROW_BYTES + (this.#rows[dropped++]?.size ?? 0);
    this.#rows = this.#rows.slice(dropped);
  }

  /** Drops the rows below this position, and takes none of them again. */
  dropBelow(position: number): void {
    this.#floor = Math.max(this.#floor, position);
    for (const { size } of this.#rows.splice(0, this.#indexOf(position))) this.#bytes -= ROW_BYTES + size;
  }

  /** The row at this position, if it is in memory. */
  at(position: number): LogRow | undefined {
    const row = this.#rows[this.#indexOf(position)];
    return row?.position === position ? row : undefined;
  }

  /** What the log has in this range. Null: that may include rows that are not in memory. */
  scan({ from, to, limit, reverse }: RowRange): readonly LogRow[] | null {
    if (to > this.#end) return null;
    const first = this.#indexOf(from);
    const end = this.#indexOf(to);
    const hasAll = from >= (this.#rows[0]?.position ?? Infinity);
    if (!reverse) return hasAll ? this.#rows.slice(first, Math.min(end, first + limit)) : null;
    return hasAll || end >= limit ? this.#rows.slice(Math.max(first, end - limit), end).reverse() : null;
  }

  /** The number of rows before the position. */
  #indexOf(position: number): number {
    return partitionPoint(this.#rows.length, (at) => (this.#rows[at]?.position ?? 0) < position);
  }
}
