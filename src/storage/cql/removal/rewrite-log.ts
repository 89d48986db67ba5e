/**
 * Replaces and deletes pages in the log. The changes of a bucket are one conditional write: it
 * fails after a later leader has written there, and when it is repeated late.
 */
import { defined } from '../../../lib/assert.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import type { CommitOutcome } from '../../ports/store.ts';
import { INLINE_PAGE_BYTES } from '../../record/page.ts';
import { CHUNKS_AT_ONCE } from '../log/fenced-log.ts';
import { chunksOf } from '../log/group-rows.ts';
import type { ChunkedPage } from '../log/group-rows.ts';
import type { LogChunk, LogRow, RowRewrite } from '../log/log-table.ts';
import { rewrittenId } from '../log/row-version.ts';
import type { RemovalDatabase } from './removing-term.ts';

/**
 * The new bytes of pages, by position. Null means that the page has become part of the removed
 * range before it.
 */
export type PageChanges = ReadonlyMap<number, Uint8Array | null>;

export interface LogRewrite {
  readonly buckets: ReadonlyMap<number, RowRewrite>;
  /** These chunks must be stored before the rows. */
  readonly chunks: readonly LogChunk[];
  /** The pages that are stored in chunks, both before and after the rewrite. */
  readonly chunked: readonly ChunkedPage[];
}

/** This rewrite changes no row. It only sets the epoch of a bucket. */
export const ONLY_FENCE: RowRewrite = { expected: null, rows: [], dropped: [] };

/** Plans a rewrite, and writes nothing. No other leader may be able to change these pages. */
export async function planRewrite(
  { term, pages }: RemovalDatabase,
  changes: PageChanges,
  random: () => number,
): Promise<LogRewrite> {
  const positions = [...changes.keys()].sort((a, b) => a - b);
  const before = await pages.rowsAt(positions);
  const buckets = new Map<number, RowRewrite>();
  const chunks: LogChunk[] = [];
  const rows: LogRow[] = [...before.values()];
  for (const position of positions) {
    const bucket = await pages.bucketWith(position);
    const bytes = changes.get(position) ?? null;
    const change = buckets.get(bucket) ?? ONLY_FENCE;
    if (bytes === null) {
      // The tombstone reaches back to the range, and so covers those of earlier steps.
      const from = defined(change.rows.at(-1), 'a removed range before a deleted page').position + 1;
      const dropped = [...change.dropped.filter((range) => range.from !== from), { from, to: position + 1 }];
      buckets.set(bucket, { ...change, dropped });
      continue;
    }
    const old = defined(before.get(position), 'the row of a page that was read');
    const group = rewrittenId(old.group, term.log.next, random);
    const row = { position, group, size: bytes.length, data: bytes.length > INLINE_PAGE_BYTES ? null : bytes };
    if (row.data === null) chunks.push(...chunksOf(position, group, bytes));
    rows.push(row);
    buckets.set(bucket, { ...change, expected: change.expected ?? old, rows: [...change.rows, row] });
  }
  return { buckets, chunks, chunked: rows.flatMap(({ data, ...page }) => (data === null ? page : [])) };
}

/** Writes the chunks and then the rows. Returns false if the term is over. */
export async function writeRewrite(removal: RemovalDatabase, { buckets, chunks }: LogRewrite): Promise<boolean> {
  const { term, tables } = removal;
  const limit = new ConcurrencyLimit(CHUNKS_AT_ONCE);
  const stored = await Promise.all(chunks.map((one) => limit.run(() => term.ask(() => tables.log.addChunk(one)))));
  if (stored.includes(false)) return false;
  for (const [bucket, change] of buckets) if (!(await rewriteBucket(removal, bucket, change))) return false;
  return true;
}

/** Returns false if the term is over. Earlier leaders cannot change the bucket afterwards. */
export async function rewriteBucket(
  { term, tables }: RemovalDatabase,
  bucket: number,
  change: RowRewrite,
): Promise<boolean> {
  const write = async (): Promise<CommitOutcome> => {
    if (await term.ask(() => tables.log.rewrite(bucket, term.log.epoch, change))) return 'committed';
    // An attempt without an answer may have been the one that took effect.
    const [first] = change.rows;
    if (first === undefined) return 'lost-race';
    const [found] = await term.ask(() => tables.log.rowsAt(bucket, [first.position]));
    return found?.group === first.group ? 'committed' : 'lost-race';
  };
  // Conditional writes to the newest bucket would make each other start again.
  return (await term.inTurn(write)) === 'committed';
}
