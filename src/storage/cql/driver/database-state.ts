/**
 * The table of the state in a CQL database.
 */
import { asBuffer } from '../../record/utf8.ts';
import type { FoundRow, RowChange, RowPlace, StateTable } from '../state-table.ts';
import { IN_VALUES_MAX } from './cql-connection.ts';
import type { CqlConnection, Statement } from './cql-connection.ts';
import { bytesIn } from './columns.ts';

const PUT = 'INSERT INTO state (store, part, row, value) VALUES (?, ?, ?, ?) USING TIMESTAMP ?';
const DELETE = 'DELETE FROM state USING TIMESTAMP ? WHERE store = ? AND part = ? AND row = ?';
/** Limits of one write to a partition. */
const WRITE_ROWS_MAX = 128;
const WRITE_BYTES_MAX = 256 * 1024;
const EMPTY = new Uint8Array(0);

/** The state of the store with this name. */
export function databaseState(session: CqlConnection, store: string): StateTable {
  const statementOf = ({ part, row, value }: RowChange, stamp: number): Statement => {
    const place = [store, asBuffer(part), asBuffer(row)];
    if (value === null) return { query: DELETE, params: [BigInt(stamp), ...place] };
    return { query: PUT, params: [...place, asBuffer(value), BigInt(stamp)] };
  };
  return {
    async get(places) {
      const found = new Map<string, Uint8Array>();
      const query = 'SELECT row, value FROM state WHERE store = ? AND part = ? AND row IN ?';
      await Promise.all(
        [...Map.groupBy(places, ({ part }) => textOf(part))].map(async ([key, some]) => {
          const rows = [...new Map(some.map(({ row }) => [textOf(row), asBuffer(row)])).values()];
          for (let at = 0; at < rows.length; at += IN_VALUES_MAX) {
            const params = [store, Buffer.from(key, 'latin1'), rows.slice(at, at + IN_VALUES_MAX)];
            for (const one of await session.read(query, params)) {
              found.set(key + textOf(bytesIn(one, 'row') ?? EMPTY), bytesIn(one, 'value') ?? EMPTY);
            }
          }
        }),
      );
      return places.map((place) => found.get(textOfPlace(place)) ?? null);
    },

    async scan({ part, gte, lt }, { limit, reverse, keysOnly }) {
      const query = `SELECT row${keysOnly ? '' : ', value'} FROM state WHERE store = ? AND part = ? AND row >= ?${
        lt === null ? '' : ' AND row < ?'
      }${reverse ? ' ORDER BY row DESC' : ''} LIMIT ?`;
      const params = [store, asBuffer(part), asBuffer(gte), ...(lt === null ? [] : [asBuffer(lt)]), limit];
      const rows = await session.read(query, params, limit);
      return rows.map((row): FoundRow => {
        return { row: bytesIn(row, 'row') ?? EMPTY, value: keysOnly ? EMPTY : (bytesIn(row, 'value') ?? EMPTY) };
      });
    },

    async write(changes, stamp) {
      const writes: Promise<void>[] = [];
      for (const some of Map.groupBy(changes, ({ part }) => textOf(part)).values()) {
        for (const batch of batchesOf(some)) {
          writes.push(session.write(batch.map((change) => statementOf(change, stamp))));
        }
      }
      await Promise.all(writes);
    },
  };
}

function* batchesOf(changes: readonly RowChange[]): Generator<readonly RowChange[]> {
  let batch: RowChange[] = [];
  let bytes = 0;
  for (const change of changes) {
    const size = change.value?.length ?? 0;
    if (batch.length > 0 && (batch.length === WRITE_ROWS_MAX || bytes + size > WRITE_BYTES_MAX)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(change);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

function textOf(bytes: Uint8Array): string {
  return asBuffer(bytes).toString('latin1');
}

function textOfPlace({ part, row }: RowPlace): string {
  return textOf(part) + textOf(row);
}
