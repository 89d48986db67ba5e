/**
 * The log's table in a CQL database.
 */
import { asBuffer } from '../../record/utf8.ts';
import type { LogCondition, LogRow, LogTable, LogTail, RowRange, RowRewrite, TailChange } from '../log/log-table.ts';
import { IN_VALUES_MAX } from './cql-connection.ts';
import type { CqlConnection, Row, Statement } from './cql-connection.ts';
import { bytesIn, numberIn, textIn } from './columns.ts';
import { databaseChunks } from './database-chunks.ts';
import { readInOrder, readRange } from './read-range.ts';

const TAIL = 'SELECT epoch, start, next, mark FROM log WHERE store = ? AND bucket = ? LIMIT 1';
const ADD = 'INSERT INTO log (store, bucket, pos, grp, size, data) VALUES (?, ?, ?, ?, ?, ?)';
const COLUMNS = 'pos, grp, size, data';
const BUCKET = 'log WHERE store = ? AND bucket = ?';
const NAMED = `SELECT ${COLUMNS} FROM ${BUCKET} AND pos IN ?`;
const FENCE = 'UPDATE log SET epoch = ? WHERE store = ? AND bucket = ? IF epoch <= ?';
const REPLACE = 'UPDATE log SET grp = ?, size = ?, data = ? WHERE store = ? AND bucket = ? AND pos = ?';
const DROP = 'DELETE FROM log WHERE store = ? AND bucket = ? AND pos >= ? AND pos < ?';

/** The log of the store with this name. */
export function databaseLog(session: CqlConnection, store: string): LogTable {
  const read = (columns: string, bucket: number, { from, to, limit, reverse }: RowRange): Promise<readonly Row[]> => {
    const partition = { query: BUCKET, params: [store, BigInt(bucket)] };
    return readRange(session, { columns, partition, key: 'pos', gte: BigInt(from), lt: BigInt(to), limit, reverse });
  };
  return {
    ...databaseChunks(session, store),

    async tail(bucket) {
      return tailIn(await session.read(TAIL, [store, BigInt(bucket)]));
    },

    async settledTail(bucket) {
      return tailIn(await session.readSerial(TAIL, [store, BigInt(bucket)]));
    },

    async swap(bucket, condition, change, rows) {
      const add = rows.map(({ position, group, size, data }): Statement => {
        const params = [store, BigInt(bucket), BigInt(position), group, size, data === null ? null : asBuffer(data)];
        return { query: ADD, params };
      });
      const { applied, row } = await session.swap([advance(store, bucket, condition, change), ...add]);
      if (applied) return { applied };
      // The row has the columns of the condition; without the partition, they are null or missing.
      const exists = row !== null && (row['epoch'] ?? null) !== null;
      return { applied, found: exists ? { epoch: numberIn(row, 'epoch'), next: numberIn(row, 'next') } : null };
    },

    async rewrite(bucket, epoch, change) {
      return (await session.swap(rewriteOf([store, BigInt(bucket)], BigInt(epoch), change))).applied;
    },

    async rows(bucket, range) {
      return (await read(COLUMNS, bucket, range)).map(rowIn);
    },

    async positions(bucket, range) {
      return (await read('pos', bucket, range)).map((row) => numberIn(row, 'pos'));
    },

    async rowsAt(bucket, positions) {
      const reads: Promise<readonly Row[]>[] = [];
      for (let at = 0; at < positions.length; at += IN_VALUES_MAX) {
        const some = positions.slice(at, at + IN_VALUES_MAX);
        const after = (last: unknown = -1): Statement | null => {
          const left = some.filter((position) => position > Number(last)).map(BigInt);
          return left.length === 0 ? null : { query: NAMED, params: [store, BigInt(bucket), left] };
        };
        reads.push(readInOrder(session, { key: 'pos', limit: some.length, after }));
      }
      return (await Promise.all(reads)).flat().map(rowIn);
    },
  };
}

function rewriteOf(partition: readonly unknown[], epoch: bigint, { expected, rows, dropped }: RowRewrite): Statement[] {
  return [
    { query: FENCE, params: [epoch, ...partition, epoch] },
    ...rows.map(({ position, group, size, data }): Statement => {
      const params = [group, size, data === null ? null : asBuffer(data), ...partition, BigInt(position)];
      if (position !== expected?.position) return { query: REPLACE, params };
      return { query: `${REPLACE} IF grp = ?`, params: [...params, expected.group] };
    }),
    ...dropped.map(({ from, to }) => ({ query: DROP, params: [...partition, BigInt(from), BigInt(to)] })),
  ];
}

/** The statement with the condition. It always compares `next` too, so that the answer has it. */
function advance(store: string, bucket: number, condition: LogCondition, change: TailChange): Statement {
  const { epoch, next, start, mark } = change;
  const sets = ['epoch = ?', 'next = ?'];
  const params: unknown[] = [BigInt(epoch), BigInt(next)];
  if (start !== undefined) {
    sets.push('start = ?');
    params.push(BigInt(start));
  }
  if (mark !== undefined) {
    sets.push('mark = ?');
    params.push(mark === null ? null : asBuffer(mark));
  }
  params.push(store, BigInt(bucket));
  if (condition !== null) params.push(BigInt(condition.epoch), BigInt(condition.next));
  const holds = condition === null ? 'epoch = null AND next = null' : 'epoch = ? AND next = ?';
  return { query: `UPDATE log SET ${sets.join(', ')} WHERE store = ? AND bucket = ? IF ${holds}`, params };
}

function tailIn([row]: readonly Row[]): LogTail | null {
  if (row === undefined) return null;
  const start = numberIn(row, 'start');
  const next = numberIn(row, 'next');
  return { epoch: numberIn(row, 'epoch'), start, next, mark: bytesIn(row, 'mark') };
}

function rowIn(row: Row): LogRow {
  const position = numberIn(row, 'pos');
  const group = textIn(row, 'grp');
  return { position, group, size: numberIn(row, 'size'), data: bytesIn(row, 'data') };
}
