/**
 * Reads keys of the event state from the table of the state, as `layout.ts` lays them out. That
 * table has no pages, large records or `meta` entries. All calls reject like `ask`.
 */
import type { KeyValueEntry } from '../../key-value/key-value.ts';
import { keyAfter, keyKinds } from '../../state/keys.ts';
import type { KeyRange } from '../../state/keys.ts';
import type { FoundRow, PartRange, PartScan, RowLocation } from '../state-table.ts';
import { idTreeOf, impliedLength, isIdKey, isIndexTermKey, partsOf, placeOf } from './layout.ts';
import { rowsOf, shardsOf, indexTermTreeOf } from './layout.ts';
import { mergeParts } from './merge-parts.ts';
import { childFor, scanTree } from './spill-tree.ts';
import type { AskedTable } from './spill-tree.ts';

/** After this many empty partitions of a stream's index, a scan reads as many at once. */
const EMPTY_PARTS_AT_ONCE = 32;

/** The table, with what the reader has in memory. */
export interface ScannedTable extends AskedTable {
  /**
   * Returns the value of a key, if it is known. A scan of ids otherwise reads a partition for each
   * id.
   */
  readonly known?: (key: Uint8Array) => Uint8Array | undefined;
}

/** Returns the values of the keys, in the same order; null for a missing one. */
export async function getKeys(
  { table, ask }: AskedTable,
  keys: readonly Uint8Array[],
): Promise<readonly (Uint8Array | null)[]> {
  const places: RowLocation[] = [];
  const indexes = keys.map((key) => {
    if (key[0] === keyKinds.meta) return null;
    const { part, row } = placeOf(key, table.layout);
    const child = isIndexTermKey(key) ? childFor({ node: indexTermTreeOf(part, table.layout), row }) : null;
    const first = places.push({ part, row }) - 1;
    return [first, child === null ? first : places.push({ part: child.part, row }) - 1] as const;
  });
  const values = places.length === 0 ? [] : await ask(() => table.get(places));
  return indexes.map((at) => at && (values[at[0]] ?? values[at[1]] ?? null));
}

/**
 * Returns the first entries of a range of one kind and, if its keys end in a number, of one prefix.
 */
export async function scanKeys(asked: ScannedTable, range: KeyRange, options: PartScan): Promise<KeyValueEntry[]> {
  if (isIdKey(range.gte) && asked.table.layout.schema === 3) return scanIds(asked, range, options);
  const implied = range.gte.subarray(0, impliedLength(range.gte));
  const rows = await scanRows(asked, range, options);
  return rows.map(({ row, value }) => ({ key: Buffer.concat([implied, row]), value }));
}

async function scanRows(asked: AskedTable, range: KeyRange, options: PartScan): Promise<readonly FoundRow[]> {
  const { table, ask } = asked;
  const { gte } = range;
  const rows = rowsOf(range);
  const scan = (part: PartRange, some: PartScan): Promise<readonly FoundRow[]> => ask(() => table.scan(part, some));
  if (gte[0] === keyKinds.erasure) return scan({ part: gte.subarray(0, 1), ...rows }, options);
  if (isIdKey(gte)) {
    const shards = shardsOf(gte).map((part) => ({ part, ...rows }));
    return mergeParts(shards, options, scan);
  }
  let found: readonly FoundRow[] = [];
  const parts = partsOf(range, table.layout, options.reverse);
  for (let empty = 0; found.length < options.limit;) {
    // Skipped and forgotten revisions leave long runs of empty partitions.
    const length = empty < EMPTY_PARTS_AT_ONCE || isIndexTermKey(gte) ? 1 : EMPTY_PARTS_AT_ONCE;
    const next = Array.from({ length }, () => parts.next()).flatMap((part) => (part.done === true ? [] : [part.value]));
    if (next.length === 0) break;
    const some = { ...options, limit: options.limit - found.length };
    const scans = next.map((part) =>
      isIndexTermKey(gte)
        ? scanTree(asked, indexTermTreeOf(part, table.layout), rows, some)
        : scan({ part, ...rows }, some),
    );
    const more = (await Promise.all(scans)).flat().slice(0, some.limit);
    found = found.concat(more);
    empty = more.length === 0 ? empty + next.length : 0;
  }
  return found;
}

/** Leaves out ids without a value. Such a value is deleted, or not written yet. */
async function scanIds(asked: ScannedTable, range: KeyRange, options: PartScan): Promise<KeyValueEntry[]> {
  const found: KeyValueEntry[] = [];
  const kind = range.gte.subarray(0, 1);
  for (let left = range; found.length < options.limit;) {
    const limit = options.limit - found.length;
    const rows = await scanTree(asked, idTreeOf(kind), rowsOf(left), { ...options, limit, keysOnly: true });
    const keys = rows.map(({ row }) => Buffer.concat([kind, row]));
    const known = keys.map((key) => asked.known?.(key));
    const unknown = keys.filter((_, i) => known[i] === undefined);
    const fetched = (await getKeys(asked, unknown)).values();
    for (const [i, key] of keys.entries()) {
      const value = known[i] ?? fetched.next().value ?? null;
      if (value !== null) found.push({ key, value: options.keysOnly ? value.subarray(0, 0) : value });
    }
    const last = keys[limit - 1];
    if (last === undefined) break;
    left = options.reverse ? { ...left, lt: last } : { ...left, gte: keyAfter(last) };
  }
  return found;
}
