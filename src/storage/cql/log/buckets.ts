/**
 * How the log is divided into buckets, one partition of the database each. A group lies in the
 * bucket of its first event, and may extend beyond the positions that the bucket is named for. A
 * long group can so leave buckets out.
 */
import type { LogTable, LogTail } from './log-table.ts';

/** Positions per bucket. Part of the format. */
const BUCKET_POSITIONS = 4096;

/** The bucket of a group that begins at this position. */
export function bucketOf(position: number): number {
  return Math.floor(position / BUCKET_POSITIONS);
}

/** A bucket that begins at `start` takes no group from this position on. */
export function bucketEnd(start: number): number {
  return (bucketOf(start) + 1) * BUCKET_POSITIONS;
}

/**
 * The newest bucket; null if the log is empty. `known` is a position that the log has, or 0: the
 * search takes one read for each bucket behind it.
 */
export async function newestTail(table: Pick<LogTable, 'tail'>, known: number): Promise<LogTail | null> {
  let found: LogTail | null = null;
  for (let bucket = bucketOf(known); bucket >= 0 && found === null; bucket -= 1) found = await table.tail(bucket);
  while (found !== null && found.next >= bucketEnd(found.start)) {
    const after = await table.tail(bucketOf(found.next));
    if (after === null) break;
    found = after;
  }
  return found;
}
