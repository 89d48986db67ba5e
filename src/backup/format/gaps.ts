/**
 * The gaps between the restorable moments of a file. A name has room for one gap, so a merged file
 * names one that spans all of its gaps, and lists them in a table. A reader that ignores the table
 * offers fewer moments, but no wrong one. Layout: src/backup/FORMAT.md. Pure.
 */
import { readU64, writeU64 } from '../../lib/big-endian.ts';

/** No restore can end at from < position < to. `time` is the time of the item at `from`. */
export interface Gap {
  readonly from: number;
  readonly to: number;
  readonly time: number;
}

const GAP_BYTES = 24;
const COUNT_BYTES = 4;

/** Returns the gap of a file that keeps a restore from ending at the position. */
export function gapAt({ gaps }: { readonly gaps: readonly Gap[] }, position: number): Gap | undefined {
  return gaps.find(({ from, to }) => from < position && position < to);
}

/** Returns the gaps of all these files, ascending and disjoint. */
export function joinGaps(files: readonly { readonly gaps: readonly Gap[] }[]): readonly Gap[] {
  const joined: Gap[] = [];
  for (const gap of files.flatMap(({ gaps }) => gaps).sort((a, b) => a.from - b.from)) {
    const last = joined.at(-1);
    if (last === undefined || gap.from >= last.to) joined.push(gap);
    else joined[joined.length - 1] = { ...last, to: Math.max(last.to, gap.to) };
  }
  return joined;
}

/** Returns the table for the end of a stream index. It is empty if the name says everything. */
export function encodeGapTable(gaps: readonly Gap[]): Buffer {
  if (gaps.length <= 1) return Buffer.alloc(0);
  const table = Buffer.alloc(GAP_BYTES * gaps.length + COUNT_BYTES);
  gaps.flatMap(({ from, to, time }) => [from, to, time]).forEach((value, i) => writeU64(table, 8 * i, value));
  table.writeUInt32BE(gaps.length, table.length - COUNT_BYTES);
  return table;
}

/** Returns null if the stream index does not end with a table. */
export function decodeGapTable(index: Buffer): readonly Gap[] | null {
  const end = index.length - COUNT_BYTES;
  const length = end < 0 ? 0 : index.readUInt32BE(end);
  if (length === 0 || GAP_BYTES * length > end) return null;
  return Array.from({ length }, (_, i) => {
    const at = end - GAP_BYTES * (length - i);
    return { from: readU64(index, at), to: readU64(index, at + 8), time: readU64(index, at + 16) };
  });
}
