/**
 * Reads the groups of the log in order, as their leaders committed them.
 */
import type { EncodedGroup } from '../../record/group.ts';
import { corruption } from '../../record/corruption.ts';
import { groupsOf } from './group-rows.ts';
import type { LogPages } from './log-pages.ts';
import type { LogRow, LogTable } from './log-table.ts';
import { rewrittenAt } from './row-version.ts';
import type { Ask } from '../until-answered.ts';

/** Rows read at once; most have 4 KiB. */
const ROWS_AT_ONCE = 256;

/**
 * Yields the groups between two positions, which must both be the end of a group. Throws
 * STORAGE_CORRUPT if anything between them is missing, or was rewritten.
 */
export async function* readGroups(
  { pages, table, ask }: { readonly pages: LogPages; readonly table: Pick<LogTable, 'chunks'>; readonly ask: Ask },
  from: number,
  to: number,
): AsyncGenerator<EncodedGroup> {
  let next = from;
  let at = from;
  let held: LogRow[] = [];
  while (at < to) {
    const rows = await pages.scan({ from: at, to, limit: ROWS_AT_ONCE, reverse: false });
    const rewritten = rows.find(({ group }) => rewrittenAt(group) > 0);
    if (rewritten !== undefined) throw hole(rewritten.position);
    held.push(...rows);
    const last = rows.at(-1);
    at = last === undefined || rows.length < ROWS_AT_ONCE ? to : last.position + 1;
    // The last group may go on with the next rows.
    const cut = at === to ? held.length : held.findIndex(({ group }) => group === held.at(-1)?.group);
    const reading = { chunks: (...page: Parameters<LogTable['chunks']>) => ask(() => table.chunks(...page)) };
    for await (const group of groupsOf(reading, held.slice(0, cut))) {
      const first = group.appends[0]?.firstPosition;
      if (first !== next) throw hole(next);
      const end = group.appends.at(-1);
      next = (end?.firstPosition ?? 0) + (end?.count ?? 0);
      yield group;
    }
    pages.recent.add(held.slice(0, cut), next);
    held = held.slice(cut);
  }
  if (next !== to) throw hole(next);
}

function hole(position: number): Error {
  return corruption(`record at position ${position}`, 'it is missing from the log');
}
