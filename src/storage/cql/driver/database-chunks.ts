/**
 * The table of chunks in a CQL database. Each chunk is a partition, and is only written with a
 * condition.
 */
import { asBuffer } from '../../record/utf8.ts';
import type { ChunkLocation, LogTable } from '../log/log-table.ts';
import { bytesIn, numberIn, textIn } from './columns.ts';
import type { CqlConnection, Row, Statement } from './cql-connection.ts';
import { readInOrder } from './read-range.ts';

const PLACE = 'store = ? AND pos = ? AND grp = ? AND n = ?';
const ADD = 'INSERT INTO chunks (store, pos, grp, n, data) VALUES (?, ?, ?, ?, ?) IF NOT EXISTS';
const REPLACE = `UPDATE chunks SET data = ? WHERE ${PLACE} IF EXISTS`;
const TOKEN = 'token(store, pos, grp, n)';
const LIST = `SELECT ${TOKEN} AS place, store, pos, grp, n FROM chunks WHERE ${TOKEN} > ?`;
/** No partition has this token. */
const BEFORE_ALL = -(2n ** 63n);
/** Few chunks are listed at once, because the database may read the data of each listed chunk. */
const LISTED_AT_ONCE = 64;
const NOTHING = Buffer.alloc(0);

/** Returns the chunks of the store with this name. */
export function databaseChunks(
  session: CqlConnection,
  store: string,
): Pick<LogTable, 'addChunk' | 'emptyChunk' | 'listChunks' | 'chunks'> {
  const keyOf = ({ position, group, number }: ChunkLocation): unknown[] => [store, BigInt(position), group, number];
  return {
    async addChunk(chunk) {
      const { row } = await session.swap([{ query: ADD, params: [...keyOf(chunk), asBuffer(chunk.data)] }]);
      // If the row exists, the chunk was stored before, unless its place was emptied.
      return row === null || (bytesIn(row, 'data')?.length ?? 0) > 0;
    },

    async emptyChunk(place) {
      const replace = { query: REPLACE, params: [NOTHING, ...keyOf(place)] };
      const add = { query: ADD, params: [...keyOf(place), NOTHING] };
      // A late write may arrive between the first two statements, so the first is tried again.
      for (const statement of [replace, add, replace]) if ((await session.swap([statement])).applied) return;
    },

    async listChunks(from) {
      const after = (token: unknown = BigInt(from ?? BEFORE_ALL)): Statement => ({ query: LIST, params: [token] });
      const rows = await readInOrder(session, { key: 'place', limit: LISTED_AT_ONCE, after });
      const last = rows[LISTED_AT_ONCE - 1];
      const chunks = rows.filter((row) => textIn(row, 'store') === store).map(placeIn);
      return { chunks, next: last === undefined ? null : String(last['place']) };
    },

    chunks(position, group, count) {
      const query = `SELECT data FROM chunks WHERE ${PLACE}`;
      return Promise.all(
        Array.from({ length: count }, async (_, number) => {
          const [row] = await session.read(query, keyOf({ position, group, number }));
          return row === undefined ? null : bytesIn(row, 'data');
        }),
      );
    },
  };
}

function placeIn(row: Row): ChunkLocation {
  return { position: numberIn(row, 'pos'), group: textIn(row, 'grp'), number: numberIn(row, 'n') };
}
