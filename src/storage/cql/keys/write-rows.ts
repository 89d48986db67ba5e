/**
 * Writes any number of rows of the state in slices. Each slice has its own deadline and is retried
 * separately, so a large write also completes on a database that is slow or loses some statements.
 */
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import { asBuffer } from '../../record/utf8.ts';
import type { RowChange } from '../state-table.ts';
import type { AskedTable } from './spill-tree.ts';

const SLICE_ROWS = 128;
const SLICES_AT_ONCE = 4;

/** Rejects like `ask`. After a failure, any of the rows may have been written. */
export async function writeRows({ table, ask }: AskedTable, rows: readonly RowChange[], stamp: number): Promise<void> {
  // Rows of one partition share a statement, so they stay together.
  const ordered = [...Map.groupBy(rows, ({ part }) => asBuffer(part).toString('latin1')).values()].flat();
  const limit = new ConcurrencyLimit(SLICES_AT_ONCE);
  const writes: Promise<void>[] = [];
  for (let at = 0; at < ordered.length; at += SLICE_ROWS) {
    writes.push(limit.run(() => ask(() => table.write(ordered.slice(at, at + SLICE_ROWS), stamp))));
  }
  await Promise.all(writes);
}
