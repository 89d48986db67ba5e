/**
 * Read models in SQLite, through the application's `DatabaseSync` of `node:sqlite`. It imports
 * nothing of that, so it loads on every Node.
 */
import { systemClock } from '../../lib/clock.ts';
import { checkFunction, checkObject } from '../arguments.ts';
import { pause } from '../connection/pause.ts';
import { checkpointOf, oneAtATime, SQL } from './database.ts';
import type { Checkpoint, ReadModelDatabase } from './database.ts';

/** The part of `DatabaseSync` that is used. */
export interface SqliteConnection {
  exec(sql: string): void;
  prepare(sql: string): { get(values: Record<string, string | number | null>): unknown };
}

const SQLITE_BUSY = 5;
const BUSY_MILLIS_MAX = 60_000;
const BUSY_PAUSE_MILLIS = 10;

/** A connection has one transaction at a time, whichever projections use it. */
const turns = new WeakMap<SqliteConnection, ReturnType<typeof oneAtATime>>();

/** Handlers get the connection. Checkpoints are in the table `graveyar_checkpoints`. */
export function sqliteDatabase<Connection extends SqliteConnection>(
  connection: Connection,
): ReadModelDatabase<Connection> {
  checkObject(connection, 'connection');
  checkFunction(Reflect.get(connection, 'prepare'), 'connection.prepare');
  const inTurn = turns.get(connection) ?? oneAtATime();
  turns.set(connection, inTurn);
  const read = (name: string): Checkpoint | null => {
    connection.exec(SQL.create);
    return checkpointOf(connection.prepare(SQL.select).get({ $1: name }));
  };
  return {
    checkpoint: (name) => inTurn(() => whenFree(() => read(name))),
    transaction: (name, work) =>
      inTurn(async () => {
        await whenFree(() => connection.exec('begin immediate'));
        try {
          const next = await work(read(name), connection);
          if (next !== null)
            connection.prepare(SQL.save).get({ $1: name, $2: next.position, $3: next.store, $4: next.claim });
          await whenFree(() => connection.exec('commit'));
        } catch (error) {
          rollBack(connection);
          throw error;
        }
      }),
  };
}

function rollBack(connection: SqliteConnection): void {
  try {
    connection.exec('rollback');
  } catch {
    // SQLite has rolled back by itself, for example on a full disk.
  }
}

/** SQLite's own waiting would block the process, which may be the one that has the lock. */
async function whenFree<T>(statement: () => T): Promise<T> {
  for (let waited = 0; ; waited += BUSY_PAUSE_MILLIS) {
    try {
      return statement();
    } catch (error) {
      const isBusy = ((error as { errcode?: number }).errcode ?? 0) % 256 === SQLITE_BUSY;
      if (!isBusy || waited >= BUSY_MILLIS_MAX) throw error;
    }
    await pause(systemClock, BUSY_PAUSE_MILLIS, undefined);
  }
}
