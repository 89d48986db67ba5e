/**
 * Reads ranges of rows. No other file continues a query, or asks for a descending order.
 *
 * While replicas differ, ScyllaDB gets four things wrong at a majority:
 *
 * - Its next page can begin too late, so every read continues after the last key that it got.
 * - It answers `ORDER BY … DESC` without the last rows, or never, so only one replica is asked.
 * - It can count a static row as the row of `LIMIT 1`, so a majority is asked for at least two.
 * - Without a static row, it takes a round between the replicas for each deleted row beyond the
 *   limit. So one replica suggests a range, and a majority is asked for all rows of that range.
 *
 * A read holds its result and one page, however much a replica has missed.
 */
import { PAGE_ROWS_MAX } from './cql-connection.ts';
import type { CqlConnection, Row, Statement } from './cql-connection.ts';

/** A query whose rows are ordered by a unique column. */
export interface OrderedQuery {
  /** That column. */
  readonly key: string;
  readonly limit: number;
  /** The statement for the rows after this key, or for all, without LIMIT. Null: there are none. */
  readonly after: (key?: unknown) => Statement | null;
  readonly asksOneReplica?: boolean;
  /** The database is asked for at least this many rows, even if the limit is lower. */
  readonly rowsMin?: number;
}

/** The rows of one partition with gte <= key < lt. */
export interface RangeQuery {
  readonly columns: string;
  /** The table, with the condition that names the partition. */
  readonly partition: Statement;
  /** The clustering column. */
  readonly key: string;
  readonly gte: unknown;
  /** Null: up to the end of the partition. */
  readonly lt: unknown;
  readonly limit: number;
  readonly reverse: boolean;
  /** The table has no static row, and a replica can miss the deletion of many of its rows. */
  readonly canStall?: boolean;
}

/** A descending read passes the rows that a replica has missed in steps of at least this many. */
const SPARE_ROWS = 100;
/** More rows than a partition has. ScyllaDB still ends each page after 1 MiB. */
const ALL_ROWS = 1_000_000;
/** The lowest limit that a static row cannot use up. */
const ROWS_WITH_STATIC = 2;

/** The first rows of a range, or the last ones in descending order if it is reversed. */
export async function readRange(session: CqlConnection, range: RangeQuery): Promise<readonly Row[]> {
  if (await session.mergesSoundly()) return readInOrder(session, queryOf(range));
  if (range.reverse) return readLastRows(session, range);
  return range.canStall === true ? readFirstRows(session, range) : readInOrder(session, ascending(range));
}

/** The first rows of a query. */
export async function readInOrder(session: CqlConnection, query: OrderedQuery): Promise<readonly Row[]> {
  return (await Array.fromAsync(pagesOf(session, query, PAGE_ROWS_MAX))).flat();
}

/** The rows of a partition of the table `nodes` with gte <= id < lt. */
export function readNodes(
  session: CqlConnection,
  store: string,
  columns: string,
  gte = 0n,
  lt: bigint | null = null,
): Promise<readonly Row[]> {
  const partition = { query: 'nodes WHERE store = ?', params: [store] };
  return readRange(session, { columns, partition, key: 'id', gte, lt, limit: Infinity, reverse: false });
}

/** One replica suggests where to end an ascending read. A wrong suggestion only costs time. */
async function readFirstRows(session: CqlConnection, range: RangeQuery): Promise<readonly Row[]> {
  const { limit } = range;
  let found: readonly Row[] = [];
  for (let { gte } = range, step = limit; found.length < limit; step = Math.min(4 * step, PAGE_ROWS_MAX)) {
    const to = await suggestKey(session, { ...range, gte, limit: step + 1 });
    const upwards = ascending({ ...range, gte, lt: to ?? range.lt, limit: limit - found.length });
    found = found.concat(await readInOrder(session, upwards));
    if (to === undefined) break;
    gte = to;
  }
  return found;
}

/** One replica suggests where to begin an ascending read. A wrong suggestion only costs time. */
async function readLastRows(session: CqlConnection, range: RangeQuery): Promise<readonly Row[]> {
  const { limit } = range;
  let found: readonly Row[] = [];
  // The steps grow, because the replica may suggest thousands of rows whose deletion it has missed.
  for (let { lt } = range, step = limit; found.length < limit; step = Math.min(4 * step, PAGE_ROWS_MAX)) {
    const from = await suggestKey(session, { ...range, lt, limit: step });
    const upwards = ascending({ ...range, gte: from ?? range.gte, lt, limit: Infinity });
    let last: Row[] = [];
    for await (const rows of pagesOf(session, upwards, Math.min(limit + SPARE_ROWS, PAGE_ROWS_MAX))) {
      last = last.concat(rows).slice(found.length - limit);
    }
    found = found.concat(last.reverse());
    if (from === undefined) break;
    lt = from;
  }
  return found;
}

/** The key at which one replica reaches the limit of a range. Undefined: it has fewer rows. */
async function suggestKey(session: CqlConnection, range: RangeQuery): Promise<unknown> {
  const keys = await readInOrder(session, { ...queryOf({ ...range, columns: range.key }), asksOneReplica: true });
  return keys[range.limit - 1]?.[range.key];
}

/** The query with which a majority of ScyllaDB's replicas is asked for a range. */
function ascending(range: RangeQuery): OrderedQuery {
  return { ...queryOf({ ...range, reverse: false }), rowsMin: range.canStall === true ? ALL_ROWS : ROWS_WITH_STATIC };
}

async function* pagesOf(
  session: CqlConnection,
  { key, limit, after, asksOneReplica, rowsMin = 1 }: OrderedQuery,
  pageRows: number,
): AsyncGenerator<readonly Row[]> {
  for (let left = limit, next = after(); left > 0 && next !== null;) {
    const asked = Math.max(Math.min(left, pageRows), rowsMin);
    const page = await session.readPage(limited(next, asked), Math.max(asked, PAGE_ROWS_MAX), asksOneReplica);
    // Tombstones can fill a whole page. But an answer without paging is never cut.
    const isStuck = page.isCut && page.rows.length === 0;
    const fewest = Math.max(rowsMin, ROWS_WITH_STATIC);
    const { rows } = isStuck ? await session.readPage(limited(next, fewest), 0, asksOneReplica) : page;
    yield rows.slice(0, left);
    const last = rows.at(-1);
    if (last === undefined || (rows.length < asked && !page.isCut)) return;
    left -= rows.length;
    next = after(last[key]);
  }
}

function limited({ query, params }: Statement, rows: number): Statement {
  return { query: `${query} LIMIT ?`, params: [...params, rows] };
}

function queryOf({ columns, partition, key, gte, lt, limit, reverse }: RangeQuery): OrderedQuery {
  const after = (last?: unknown): Statement => {
    const [operator, lower] = reverse || last === undefined ? ['>=', gte] : ['>', last];
    const upper = reverse ? (last ?? lt) : lt;
    const bounds = `${key} ${operator} ?${upper === null ? '' : ` AND ${key} < ?`}`;
    return {
      query: `SELECT ${columns} FROM ${partition.query} AND ${bounds}${reverse ? ` ORDER BY ${key} DESC` : ''}`,
      params: [...partition.params, lower, ...(upper === null ? [] : [upper])],
    };
  };
  return { key, limit, after };
}
