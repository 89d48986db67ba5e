/**
 * The table of the state in a CQL database. A statement costs far more than a row in it, so one
 * statement takes all rows of a partition, or a few small partitions.
 */
import { asBuffer } from '../../record/utf8.ts';
import { keyText } from '../../state/keys.ts';
import type { FoundRow, Layout, PartRange, RowChange, RowLocation, StateTable } from '../state-table.ts';
import { IN_VALUES_MAX } from './cql-connection.ts';
import type { CqlConnection, Statement } from './cql-connection.ts';
import { bytesIn } from './columns.ts';
import { readRange } from './read-range.ts';

const PUT = 'INSERT INTO state (store, part, row, value) VALUES (?, ?, ?, ?) USING TIMESTAMP ?';
const DELETE = 'DELETE FROM state USING TIMESTAMP ? WHERE store = ? AND part = ?';
const GET = 'SELECT part, row, value FROM state WHERE store = ?';
/** Limits of one write to a partition. */
const ONE_PART = { rowsMax: 128, bytesMax: 256 * 1024 };
/** Limits of one write to several partitions. Beyond them, Cassandra logs a warning. */
const SEVERAL_PARTS = { partsMax: 10, bytesMax: 4096 };
/** The partitions of one read. More save little, and a database may be set to refuse them. */
const PARTS_READ_MAX = 20;
/** The bytes that the database counts for a row in addition to the row's content. */
const ROW_BYTES = 48;
const EMPTY = new Uint8Array(0);

/** The state of the store with this name. */
export function databaseState(session: CqlConnection, store: string, layout: Layout): StateTable {
  const statementOf = ({ part, row, value }: RowChange, stamp: number): Statement => {
    const place = [store, asBuffer(part), asBuffer(row)];
    if (value === null) return { query: `${DELETE} AND row = ?`, params: [BigInt(stamp), ...place] };
    return { query: PUT, params: [...place, asBuffer(value), BigInt(stamp)] };
  };
  return {
    layout,

    async get(places) {
      const found = new Map<string, Uint8Array>();
      await Promise.all(
        Array.from(readsOf(places), async ({ query, params }) => {
          for (const one of await session.read(query, [store, ...params])) {
            const place = { part: bytesIn(one, 'part') ?? EMPTY, row: bytesIn(one, 'row') ?? EMPTY };
            found.set(textOfPlace(place), bytesIn(one, 'value') ?? EMPTY);
          }
        }),
      );
      return places.map((place) => found.get(textOfPlace(place)) ?? null);
    },

    async scan({ part, gte, lt }, { limit, reverse, keysOnly }) {
      const partition = { query: 'state WHERE store = ? AND part = ?', params: [store, asBuffer(part)] };
      const range = { partition, key: 'row', gte: asBuffer(gte), lt: lt === null ? null : asBuffer(lt) };
      const columns = keysOnly ? 'row' : 'row, value';
      const rows = await readRange(session, { ...range, columns, limit, reverse, canStall: true });
      return rows.map((row): FoundRow => {
        return { row: bytesIn(row, 'row') ?? EMPTY, value: keysOnly ? EMPTY : (bytesIn(row, 'value') ?? EMPTY) };
      });
    },

    async write(changes, stamp) {
      await Promise.all(
        Array.from(batchesOf(changes), (batch) => session.write(batch.map((change) => statementOf(change, stamp)))),
      );
    },

    drop(range, stamp) {
      const { query, params } = boundsOf(range);
      return session.write([{ query: `${DELETE}${query}`, params: [BigInt(stamp), store, ...params] }]);
    },
  };
}

/**
 * Returns the conditions that follow `part = ?` for a range. The parameters begin with the value of
 * `part`.
 */
function boundsOf({ part, gte, lt }: PartRange): Statement {
  const query = lt === null ? ' AND row >= ?' : ' AND row >= ? AND row < ?';
  return { query, params: (lt === null ? [part, gte] : [part, gte, lt]).map(asBuffer) };
}

/** Returns the queries for these rows, without the value of `store`. */
function* readsOf(places: readonly RowLocation[]): Generator<Statement> {
  const alone: RowLocation[] = [];
  for (const some of Map.groupBy(places, ({ part }) => keyText(part)).values()) {
    const rows = [...new Map(some.map(({ row }) => [keyText(row), asBuffer(row)])).values()];
    if (rows.length === 1) alone.push(...some.slice(0, 1));
    else yield* rowReads(some[0]?.part ?? EMPTY, rows);
  }
  for (const some of Map.groupBy(alone, ({ row }) => keyText(row)).values()) {
    const row = asBuffer(some[0]?.row ?? EMPTY);
    for (let at = 0; at < some.length; at += PARTS_READ_MAX) {
      const parts = some.slice(at, at + PARTS_READ_MAX).map(({ part }) => asBuffer(part));
      // The driver sends a query of one partition straight to a replica.
      if (parts.length === 1) yield* rowReads(parts[0] ?? EMPTY, [row]);
      else yield { query: `${GET} AND part IN ? AND row = ?`, params: [parts, row] };
    }
  }
}

function* rowReads(part: Uint8Array, rows: readonly Uint8Array[]): Generator<Statement> {
  for (let at = 0; at < rows.length; at += IN_VALUES_MAX) {
    yield { query: `${GET} AND part = ? AND row IN ?`, params: [asBuffer(part), rows.slice(at, at + IN_VALUES_MAX)] };
  }
}

function* batchesOf(changes: readonly RowChange[]): Generator<readonly RowChange[]> {
  let shared = { rows: Array<RowChange>(), parts: 0, bytes: 0 };
  for (const some of Map.groupBy(changes, ({ part }) => keyText(part)).values()) {
    const bytes = some.reduce((sum, change) => sum + sizeOf(change), 0);
    if (bytes > SEVERAL_PARTS.bytesMax) {
      yield* batchesOfPart(some);
      continue;
    }
    if (shared.parts === SEVERAL_PARTS.partsMax || shared.bytes + bytes > SEVERAL_PARTS.bytesMax) {
      yield shared.rows;
      shared = { rows: [], parts: 0, bytes: 0 };
    }
    shared = { rows: [...shared.rows, ...some], parts: shared.parts + 1, bytes: shared.bytes + bytes };
  }
  if (shared.parts > 0) yield shared.rows;
}

function* batchesOfPart(changes: readonly RowChange[]): Generator<readonly RowChange[]> {
  let batch: RowChange[] = [];
  let bytes = 0;
  for (const change of changes) {
    if (batch.length > 0 && (batch.length === ONE_PART.rowsMax || bytes + sizeOf(change) > ONE_PART.bytesMax)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(change);
    bytes += sizeOf(change);
  }
  yield batch;
}

function sizeOf({ part, row, value }: RowChange): number {
  return ROW_BYTES + part.length + row.length + (value?.length ?? 0);
}

function textOfPlace({ part, row }: RowLocation): string {
  return `${part.length} ${keyText(part)}${keyText(row)}`;
}
