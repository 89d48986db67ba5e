/**
 * The filled store of PostgreSQL, and how applications load from it.
 */
import { randomUUID } from 'node:crypto';
import pg from 'pg';
import { repeatCall } from '../clients.ts';
import type { Load } from '../measure.ts';
import type { RunningPeer } from '../../../support/processes/peer-process.ts';
import { poolOf } from '../../../support/processes/postgres.ts';
import { startEventTable } from '../postgres.ts';
import { PAYLOAD } from '../prepared-requests.ts';
import { anyStream, checked, copyFilled, EVENTS_EACH, HOT_STREAMS, size } from './data.ts';

const FILL = `insert into events (stream, revision, id, type, data)
  select 'order-' || n % $1, n / $1, gen_random_uuid(), 'bench', $2 from generate_series(0, $1 * ${EVENTS_EACH} - 1) n`;
const SELECT = 'select position, revision, id, type, data, created from events where stream = $1 order by revision';
const INSERT = "insert into events (stream, revision, id, type, data) values ($1, $2, $3, 'bench', $4)";
const UNIQUE_VIOLATION = '23505';

export async function startFilledPostgres(directory: string): Promise<RunningPeer> {
  await copyFilled('postgres', directory, async (own) => {
    const server = await startEventTable(own);
    const pool = poolOf(server.address, 1);
    try {
      await pool.query(FILL.replaceAll('$1', String(size.streams)).replace('$2', '$1'), [PAYLOAD]);
      for (const statement of ['vacuum analyze', 'checkpoint']) await pool.query(statement);
    } finally {
      await pool.end();
      await server.end();
    }
  });
  return startEventTable(directory);
}

/** Prepared statements, on as many connections as there are calls in flight. */
function withPool(call: (pool: pg.Pool) => Promise<unknown>): Load {
  return (address, shape, window) => {
    const pool = poolOf(address, shape.inFlight);
    return repeatCall(() => call(pool), shape, window).finally(() => pool.end());
  };
}

async function lastRevision(pool: pg.Pool, stream: string): Promise<number> {
  const { rows } = await pool.query<{ revision: string }>({ name: 'select', text: SELECT, values: [stream] });
  return Number(checked(rows).revision);
}

export const select = withPool((pool) => lastRevision(pool, anyStream()));

export const selectHot = withPool((pool) => lastRevision(pool, anyStream(HOT_STREAMS)));

export const selectAndInsert = withPool(async (pool) => {
  const stream = anyStream();
  const values = [stream, (await lastRevision(pool, stream)) + 1, randomUUID(), PAYLOAD];
  await pool.query({ name: 'insert', text: INSERT, values }).catch((error: unknown) => {
    if (!(error instanceof pg.DatabaseError && error.code === UNIQUE_VIOLATION)) throw error;
  });
});
