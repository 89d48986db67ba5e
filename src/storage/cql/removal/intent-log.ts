/**
 * Records what a leader is about to write in several steps, so that the next one can clean up after
 * it: chunks that may end up without a row, and index entries that may end up without a record.
 *
 * A leader has one row for its commits and one for its rewrites. It does one of each at a time, and
 * the first failure ends its term, so only the newest entry of each row matters.
 *
 * Invariant: a leader writes the entry, then checks that it still leads, and only then acts. So a
 * later leader finds all that an earlier one can still do, however late its writes arrive.
 */
import * as z from 'zod';
import { decodeObject } from '../../../lib/text/raw-members.ts';
import { corruption } from '../../record/corruption.ts';
import { writeU64 } from '../../../lib/big-endian.ts';
import type { FencedLog, RowGroup } from '../log/fenced-log.ts';
import type { PartRange, StateTable } from '../state-table.ts';
import type { Ask } from '../until-answered.ts';

/** No key of the event state begins with this byte. */
const PART = Uint8Array.of(0xf1);
const LANES = { commit: 0, rewrite: 1 };
/**
 * This stamp is above the stamps of all entries. Read as a time, it lies in the past, because
 * ScyllaDB refuses future timestamps.
 */
const CLEARED = 2 ** 50;
const ROWS_MAX = 2 ** 31 - 1;

const WHOLE = z.int().nonnegative();
const ENTRY = z.object({
  /** The buckets whose rows are rewritten. */
  buckets: z.array(WHOLE),
  /** The pages that are stored in chunks, both before and after the write. */
  pages: z.array(z.object({ position: WHOLE, group: z.string(), size: WHOLE })),
  /** Stream number and first revision of the records that become removed ranges. */
  records: z.array(z.tuple([WHOLE, WHOLE])),
});

export type Intent = z.infer<typeof ENTRY>;

export interface IntentLogParts {
  readonly table: StateTable;
  readonly ask: Ask;
  readonly log: Pick<FencedLog, 'epoch' | 'holds'>;
}

/** All calls reject like `ask`. */
export class IntentLog {
  readonly #parts: IntentLogParts;
  #stamp = 0;

  constructor(parts: IntentLogParts) {
    this.#parts = parts;
  }

  /** Returns whether the group may be committed. Most groups have no chunks, and need no entry. */
  async allowsCommit({ rows }: RowGroup): Promise<boolean> {
    const pages = rows.flatMap(({ data, ...page }) => (data === null ? page : []));
    return pages.length === 0 || this.#note('commit', { buckets: [], pages, records: [] });
  }

  /** Returns whether the rewrite may be done. False means that a later leader has begun. */
  allowsRewrite(entry: Intent): Promise<boolean> {
    return this.#note('rewrite', entry);
  }

  /** Hands the entries of earlier leaders to `cleanUp`, and then deletes them. */
  async recover(cleanUp: (entry: Intent) => Promise<void>): Promise<void> {
    const { table, ask, log } = this.#parts;
    const earlier: PartRange = { part: PART, gte: rowOf(0, 0), lt: rowOf(log.epoch, 0) };
    const rows = await ask(() => table.scan(earlier, { limit: ROWS_MAX, reverse: false, keysOnly: false }));
    for (const { value } of rows) {
      const { data } = ENTRY.safeParse(decodeObject(value));
      if (data === undefined)
        throw corruption('intent log of an earlier leader', `its ${value.length} bytes are invalid`);
      await cleanUp(data);
    }
    if (rows.length > 0) await ask(() => table.drop(earlier, CLEARED));
  }

  async #note(lane: keyof typeof LANES, entry: Intent): Promise<boolean> {
    const { table, ask, log } = this.#parts;
    const change = { part: PART, row: rowOf(log.epoch, LANES[lane]), value: Buffer.from(JSON.stringify(entry)) };
    this.#stamp += 1;
    const stamp = this.#stamp;
    await ask(() => table.write([change], stamp));
    return ask(() => log.holds());
  }
}

function rowOf(epoch: number, lane: number): Uint8Array {
  const row = Buffer.alloc(9, lane);
  writeU64(row, 0, epoch);
  return row;
}
