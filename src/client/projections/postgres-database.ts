/**
 * Read models in PostgreSQL, through the application's `pg` pool. It imports nothing of `pg`. Locks
 * last only for a transaction, so it works behind a pooler too.
 */
import { checkObject, invalid } from '../arguments.ts';
import { checkpointOf, SQL } from './database.ts';
import type { Checkpoint, ReadModelDatabase } from './database.ts';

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

/** A frozen instance loses its lock after a minute, before another one gives up waiting for it. */
const BEGIN = `begin isolation level read committed;
  set local idle_in_transaction_session_timeout = '60s'; set local lock_timeout = '10min'`;
const LOCK = "select pg_advisory_xact_lock(hashtext('graveyar_checkpoints'), hashtext($1))";
/** The next query reports a lost connection. Without a listener, it would end the process. */
const ignore = (): void => undefined;

/** Handlers get a client of the pool. Checkpoints are in the table `graveyar_checkpoints`. */
export function postgresDatabase<Client extends PostgresClient>(pool: PostgresPool<Client>): ReadModelDatabase<Client> {
  checkObject(pool, 'pool');
  // A pg.Client has `connect` too.
  if (!('totalCount' in pool)) throw invalid('pool', 'is no pool', 'a pg.Pool');
  let hasTable = false;
  const withClient = async <T>(work: (client: Client) => Promise<T>): Promise<T> => {
    const client = await pool.connect();
    let isBroken = true;
    client.on('error', ignore);
    try {
      if (!hasTable) await createTable(client);
      hasTable = true;
      const result = await work(client);
      isBroken = false;
      return result;
    } finally {
      // Closing the connection rolls back whatever it has begun.
      if (!isBroken) client.off('error', ignore);
      client.release(isBroken);
    }
  };
  const read = async (client: Client, name: string): Promise<Checkpoint | null> =>
    checkpointOf((await client.query(SQL.select, [name])).rows[0]);
  return {
    checkpoint: (name) => withClient((client) => read(client, name)),
    transaction: (name, work) =>
      withClient(async (client) => {
        await client.query(BEGIN);
        await client.query(LOCK, [name]);
        const next = await work(await read(client, name), client);
        if (next !== null) await client.query(SQL.save, [name, next.position, next.store, next.claim]);
        await client.query('commit');
      }),
  };
}

/** "If not exists" needs the right to create in any case, and fails when two try at once. */
async function createTable(client: PostgresClient): Promise<void> {
  const { rows } = await client.query("select 1 where to_regclass('graveyar_checkpoints') is null");
  if (rows.length > 0) await client.query(`${BEGIN}; ${LOCK.replace('$1', "''")}; ${SQL.create}; commit`);
}
