/**
 * Read models in SQLite, through the application's `DatabaseSync` of `node:sqlite`.
 */
import { systemClock } from '../../lib/clock.ts';
import { checkFunction, checkObject } from '../arguments.ts';
import { pause } from '../connection/pause.ts';
import { causesOf, checkpointOf, oneAtATime, SQL } from './database.ts';
import type { Checkpoint, ReadModelDatabase } from './database.ts';
import { clearFullText, codeOf, SQLITE_BUSY, truncateLog, vacuum, valueOf } from './sqlite-purge.ts';
import type { SqliteConnection } from './sqlite-purge.ts';

export type { SqliteConnection };

/** SQLITE_BUSY, SQLITE_NOMEM, SQLITE_IOERR, SQLITE_FULL and SQLITE_CANTOPEN. */
const TRANSIENT_CODES = [SQLITE_BUSY, 7, 10, 13, 14];
/** Matches the messages of setup errors, because SQLite has no separate codes for them. */
const SETUP_ERRORS =
  /^(?:no such (?:table|column|function):|ON CONFLICT clause does not match|table .* has no column named) /u;
const BUSY_MILLIS_MAX = 60_000;
/** The lock covers the whole file, so a standby must outwait the batches of other read models. */
const TAKE_OVER_MILLIS_MAX = 1_000;
/**
 * A commit that waits for a reader locks all other readers out. So a batch warns, and is repeated.
 */
const COMMIT_BUSY_MILLIS_MAX = 3_000;
const BUSY_PAUSE_MILLIS = 10;
/** Batches wait for a purge, so it soon gives up, and is tried again later. */
const PURGE_BUSY_MILLIS_MAX = 250;

/** A checkpoint of this name exists while a purge is due. Each request gives it a new claim. */
const PURGE = '$graveyar-purge';
const REQUEST_PURGE = `replace into graveyar_checkpoints (name, claim) values ('${PURGE}', hex(randomblob(16)))`;
const FINISH_PURGE = `delete from graveyar_checkpoints where name = '${PURGE}' and claim = $1`;

/** A connection has one transaction at a time, whichever read models use it. */
const turns = new WeakMap<SqliteConnection, ReturnType<typeof oneAtATime>>();

/**
 * Keeps a read model in SQLite. Handlers get the connection. Checkpoints are in the table
 * `graveyar_checkpoints`. It turns `secure_delete` on, and vacuums the file after erasures.
 */
export function sqliteDatabase<Connection extends SqliteConnection>(
  connection: Connection,
): ReadModelDatabase<Connection> {
  checkObject(connection, 'connection');
  checkFunction(Reflect.get(connection, 'prepare'), 'connection.prepare');
  const inTurn = turns.getOrInsertComputed(connection, oneAtATime);
  const read = (name: string): Checkpoint | null => {
    connection.exec(SQL.create);
    return checkpointOf(connection.prepare(SQL.select).get({ $1: name }));
  };
  return {
    checkpoint: (name) => inTurn(() => whenFree(connection, () => read(name))),
    isTransientError: (error) => causesOf(error).some((cause) => TRANSIENT_CODES.includes(codeOf(cause))),
    isSetupError: (error) => causesOf(error).some((cause) => SETUP_ERRORS.test(String(cause['message']))),
    checkTransaction: () => checkTransaction(connection),
    requestPurgeErased: () => connection.exec(REQUEST_PURGE),
    purgeErased: (warn) =>
      inTurn(async () => {
        const request = await whenFree(connection, () => read(PURGE));
        if (request === null) return false;
        const finish = (): void => void connection.prepare(FINISH_PURGE).get({ $1: request.claim });
        const clearWords = (): void => clearFullText(connection, warn);
        // While a reader holds the log, each vacuum would only add a copy of the file to it.
        for (const step of [truncateLog, clearWords, vacuum, truncateLog, finish]) {
          await whenFree(connection, () => step(connection), PURGE_BUSY_MILLIS_MAX);
        }
        return true;
      }),
    transaction: (name, work, takeOver) =>
      inTurn(async () => {
        try {
          await whenFree(connection, () => connection.exec('begin immediate'), takeOver && TAKE_OVER_MILLIS_MAX);
        } catch (error) {
          if (takeOver !== undefined && codeOf(error) === SQLITE_BUSY) return;
          throw error;
        }
        try {
          connection.exec('pragma secure_delete = on; savepoint graveyar');
          const next = await work(read(name), connection);
          checkTransaction(connection);
          if (next !== null)
            connection.prepare(SQL.save).get({ $1: name, $2: next.position, $3: next.store, $4: next.claim });
          // Nothing repeats the transaction of rebuild(), so it waits longer.
          await commit(connection, next?.store === null ? BUSY_MILLIS_MAX : COMMIT_BUSY_MILLIS_MAX);
        } catch (error) {
          rollBack(connection);
          throw error;
        }
      }),
  };
}

/**
 * A full disk or a conflict rule can roll the whole transaction back, and later statements then
 * commit one by one. The savepoint is gone in that case. `isTransaction` is not enough, because it
 * is true again if a handler begins a transaction of its own.
 */
function checkTransaction(connection: SqliteConnection): void {
  try {
    connection.exec('release graveyar; savepoint graveyar');
  } catch (cause) {
    const advice = 'a handler must not commit, or catch an error after which SQLite rolls back';
    throw new Error(`the transaction has ended early: ${advice}`, { cause });
  }
}

async function commit(connection: SqliteConnection, millisMax: number): Promise<void> {
  try {
    await whenFree(connection, () => connection.exec('commit'), millisMax);
  } catch (cause) {
    if (codeOf(cause) !== SQLITE_BUSY) throw cause;
    const advice = 'with "pragma journal_mode = wal", readers do not hold up writes';
    throw new Error(`cannot commit, because another connection holds a read transaction open; ${advice}`, { cause });
  }
}

function rollBack(connection: SqliteConnection): void {
  try {
    connection.exec('rollback');
  } catch {
    // SQLite has rolled back by itself, for example on a full disk.
  }
}

/** SQLite's own waiting would block the process, which may be the one that has the lock. */
async function whenFree<T>(connection: SqliteConnection, statement: () => T, millisMax = BUSY_MILLIS_MAX): Promise<T> {
  const deadline = systemClock.monotonicMillis() + millisMax;
  for (;;) {
    const timeout = valueOf(connection, 'pragma busy_timeout');
    connection.exec('pragma busy_timeout = 0');
    try {
      return statement();
    } catch (error) {
      if (codeOf(error) !== SQLITE_BUSY || systemClock.monotonicMillis() >= deadline) throw error;
    } finally {
      connection.exec(`pragma busy_timeout = ${timeout}`);
    }
    await pause(systemClock, BUSY_PAUSE_MILLIS, undefined);
  }
}
