/**
 * Read models in PostgreSQL, through the application's `pg` pool. It imports nothing of `pg`. Locks
 * last only for a transaction, so it works behind a pooler too.
 *
 * An instance that freezes within a transaction keeps its lock. So a transaction sends heartbeats,
 * and a standby ends the session of a transaction that has stopped them. Only transactions that
 * announce heartbeats, by holding a second lock, are ended.
 */
import { systemClock } from '../../lib/clock.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { checkObject, invalid } from '../arguments.ts';
import { waitFor } from '../connection/pause.ts';
import { causesOf, checkpointOf, SQL } from './database.ts';
import type { Checkpoint, ReadModelDatabase, TakeOver } from './database.ts';

/** The part of `pg.PoolClient` that is used. */
export interface PostgresClient {
  query(text: string, values?: unknown[]): Promise<{ rows: unknown[] }>;
  release(isBroken?: boolean): void;
  on(event: 'error', listener: () => void): unknown;
  off(event: 'error', listener: () => void): unknown;
}

/** The part of `pg.Pool` that is used. With both overloads, TypeScript infers the client. */
export interface PostgresPool<Client> {
  connect(): Promise<Client>;
  connect(callback: never): void;
}

/** Runs a statement of the adapter, and returns its rows. */
type Query = (text: string, values?: unknown[], millisMax?: number) => Promise<unknown[]>;

const ANSWER_MILLIS_MAX = 60_000;
const LOCK_MILLIS_MAX = 600_000;
const HEARTBEAT_MILLIS = 250;
const SILENT_MILLIS_MIN = 1_000;
/** Heartbeats end after this time, so that a handler that hangs loses the lock too. */
const HEARTBEATS_MILLIS_MAX = 60_000;

const USUAL_LOCK_TIMEOUT = `set local lock_timeout = ${LOCK_MILLIS_MAX}`;
const BEGIN = `begin isolation level read committed;
  set local idle_in_transaction_session_timeout = '60s'; ${USUAL_LOCK_TIMEOUT}`;
const KEY = "hashtext('graveyar_checkpoints'), hashtext($1)";
const ANNOUNCE = "pg_advisory_xact_lock_shared(hashtext('graveyar_heartbeats'), hashtext($1))";
const LOCK = `select pg_advisory_xact_lock(${KEY}), ${ANNOUNCE}`;
const TRY_LOCK = `select ${ANNOUNCE} where pg_try_advisory_xact_lock(${KEY})`;
const END_FROZEN = `select pg_terminate_backend(pid) from pg_locks join pg_stat_activity using (pid)
  where locktype = 'advisory' and classid = hashtext('graveyar_heartbeats')::oid and objid = hashtext($1)::oid
    and objsubid = 2 and datname = current_database() and usename = current_user
    and state like 'idle in transaction%' and extract(epoch from clock_timestamp() - state_change) * 1000 > $2`;

const UNDEFINED_TABLE = '42P01';
/**
 * These are the codes for a missing right, table, column, schema, function or type, and for a
 * missing unique index in `on conflict`.
 */
const SETUP_ERRORS = ['42501', UNDEFINED_TABLE, '42703', '3F000', '42883', '42704', '42P10'];
/** Matches the codes of a lock timeout and a statement timeout. */
const TIMEOUTS = /^(?:55P03|57014)$/u;
/**
 * Matches the SQLSTATE classes of connections, deadlocks, resources, shutdowns and I/O. It also
 * matches a lock timeout, an idle timeout, and a server that is read-only during a failover. 08P01
 * is left out, because a statement with too few values has that code.
 */
const TRANSIENT = /^(?:080..|(?:40|53|57|58)...|55P03|25P03|25006)$/u;

/** Errors that came with a failed connection. Most of them have no code. */
const connectionErrors = new WeakSet<object>();
const ignore = (): void => undefined;

/**
 * Keeps a read model in PostgreSQL. Handlers get a client of the pool. Checkpoints are in the table
 * `graveyar_checkpoints`.
 *
 * Set the pool's `query_timeout`, or a statement hangs when the network drops packets. Set its
 * `connectionTimeoutMillis`, or a connection without an answer blocks the read model for 60 s. This
 * function adds a listener for `error` to the pool, so that a broken idle connection does not end
 * the process. A standby can end a frozen transaction only if both use the same database role.
 * Otherwise PostgreSQL ends it after 60 s.
 */
export function postgresDatabase<Client extends PostgresClient>(pool: PostgresPool<Client>): ReadModelDatabase<Client> {
  checkObject(pool, 'pool');
  // A pg.Client has `connect` too.
  if (!('totalCount' in pool)) throw invalid('pool', 'is not a connection pool', 'a pg.Pool');
  // Without a listener, the loss of an idle connection ends the process. The pool replaces it.
  const emitter = pool as Partial<Pick<PostgresClient, 'on' | 'off'>>;
  emitter.off?.('error', ignore);
  emitter.on?.('error', ignore);
  return {
    checkpoint: (name) => withClient(pool, (_, query) => withTable(query, () => read(query, name))),
    transaction: (name, work, takeOver) =>
      withClient(pool, async (client, query) => {
        const saved = await withTable(query, async () =>
          (await begin(query, name, takeOver)) ? read(query, name) : 'busy',
        );
        if (saved === 'busy') {
          await query('rollback');
          return;
        }
        const next = await withHeartbeats(client, () => work(saved, client));
        if (next !== null) await query(SQL.save, [name, next.position, next.store, next.claim]);
        await query('commit', [], LOCK_MILLIS_MAX);
      }),
    isSetupError: (error) => causesOf(error).some((cause) => SETUP_ERRORS.includes(stateOf(cause))),
    isTransientError: (error) =>
      Reflect.get(pool, 'ending') !== true &&
      causesOf(error).some(
        // The pool's option `query_timeout` fails with only this message.
        (cause) =>
          connectionErrors.has(cause) || TRANSIENT.test(stateOf(cause)) || cause['message'] === 'Query read timeout',
      ),
  };
}

/** Returns the SQLSTATE of an error that the server has sent; empty for other errors. */
function stateOf(error: unknown): string {
  const { severity, code } = causesOf(error)[0] ?? {};
  return severity !== undefined && typeof code === 'string' ? code : '';
}

function blameConnection(error: unknown): void {
  if (typeof error === 'object' && error !== null) connectionErrors.add(error);
}

/** Asks the server. A failure that is not the server's answer is one of the connection. */
async function ask<T>(request: (signal: AbortSignal) => Promise<T>, millisMax = ANSWER_MILLIS_MAX): Promise<T> {
  const late = (): Error => new Error(`PostgreSQL did not answer within ${describeDuration(millisMax)}`);
  try {
    return await waitFor(request, systemClock, millisMax, undefined, late);
  } catch (error) {
    if (stateOf(error) === '') blameConnection(error);
    throw error;
  }
}

async function withClient<Client extends PostgresClient, T>(
  pool: PostgresPool<Client>,
  work: (client: Client, query: Query) => Promise<T>,
): Promise<T> {
  const client = await ask(async (late) => {
    const connected = await pool.connect();
    if (late.aborted) connected.release();
    return connected;
  });
  const connection = { isLost: false };
  const onError = (): void => {
    connection.isLost = true;
  };
  client.on('error', onError);
  const query: Query = async (text, values, millisMax) => (await ask(() => client.query(text, values), millisMax)).rows;
  try {
    const result = await work(client, query);
    client.off('error', onError);
    client.release();
    return result;
  } catch (error) {
    if (connection.isLost) blameConnection(error);
    // Closing the connection rolls back whatever it has begun.
    client.release(true);
    throw error;
  }
}

async function read(query: Query, name: string): Promise<Checkpoint | null> {
  return checkpointOf((await query(SQL.select, [name]))[0]);
}

/** "If not exists" needs the right to create in any case, and fails when two try at once. */
async function withTable<T>(query: Query, attempt: () => Promise<T>): Promise<T> {
  try {
    return await attempt();
  } catch (error) {
    if (stateOf(error) !== UNDEFINED_TABLE) throw error;
  }
  await query('rollback');
  await query(`${BEGIN}; ${LOCK.replaceAll('$1', "''")}; ${SQL.create}; commit`);
  return attempt();
}

/** Begins a transaction, and returns whether it has the lock. */
async function begin(query: Query, name: string, takeOver: TakeOver | undefined): Promise<boolean> {
  await query(BEGIN);
  if (takeOver === undefined) {
    await query(LOCK, [name], LOCK_MILLIS_MAX);
    return true;
  }
  if ((await query(TRY_LOCK, [name])).length > 0) return true;
  const ended = await query(END_FROZEN, [name, Math.max(SILENT_MILLIS_MIN, takeOver.silentMillis)]);
  if (ended.length === 0 && !takeOver.isUpgrade) return false;
  // A terminated session needs a moment to release the lock, and a busy instance passes the lock
  // only to a session that waits for it.
  await query("set local lock_timeout = '1s'");
  try {
    await query(LOCK, [name]);
  } catch (error) {
    if (TIMEOUTS.test(stateOf(error))) return false;
    throw error;
  }
  await query(USUAL_LOCK_TIMEOUT);
  return true;
}

async function withHeartbeats<T>(client: PostgresClient, work: () => Promise<T>): Promise<T> {
  let end = systemClock.monotonicMillis() + HEARTBEATS_MILLIS_MAX;
  let cancel = ignore;
  const schedule = (): void => {
    if (systemClock.monotonicMillis() >= end) return;
    // An empty statement is valid in any state. If it fails, the next real one reports why.
    cancel = systemClock.setTimer(HEARTBEAT_MILLIS, () => void client.query(';').then(schedule, ignore));
  };
  schedule();
  try {
    return await work();
  } finally {
    end = 0;
    cancel();
  }
}
