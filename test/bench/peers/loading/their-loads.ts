/**
 * The filled store of PostgreSQL, and how applications load from it.
 */
import pg from 'pg';
import type { Load } from '../../measure.ts';
import { repeatCall } from '../clients.ts';
import type { RunningPeer } from '../../../support/processes/peer-process.ts';
import { poolOf, startPostgres } from '../../../support/processes/postgres.ts';
import { SERVER_MEMORY_MIB } from '../../server-memory.ts';
import {
  anyOrderOfCommands,
  checked,
  copyFilled,
  lateEvents,
  ORDER_EVENTS,
  shopEvent,
  shopEvents,
  tagsOf,
} from './data.ts';
import type { ShopRead } from './data.ts';

const TABLE = `create table events (position bigserial primary key, stream text, revision bigint,
  id uuid default gen_random_uuid(), type text, tags text[], data json, metadata json, created timestamptz default now())`;
const COLUMNS = 'stream, revision, type, tags, data, metadata';
const FILL = `insert into events (${COLUMNS}) select ${COLUMNS} from json_populate_recordset(null::events, $1)`;
const INSERT = `insert into events (${COLUMNS}) values ($1, $2, $3, $4, $5, $6)`;
/** The buffers hold the whole shop. A pending list would slow down the reads by tag. */
const FOR_SHOP = [
  'create unique index on events (id)',
  'create index on events (type, position)',
  'create index on events using gin (tags) with (fastupdate = off)',
  `alter system set shared_buffers = '${SERVER_MEMORY_MIB}MB'`,
];
/** The settings suit short reads from memory or an SSD. */
const AFTER_FILL = [
  'create unique index on events (stream, revision)',
  'alter system set random_page_cost = 1.1',
  'alter system set jit = off',
  'vacuum analyze',
  'checkpoint',
];
/** Our SDK parses metadata and times only on demand, so `pg` leaves them as text too. */
const SELECT =
  'select position, stream, revision, id, type, tags, data, metadata::text, created::text from events where';
const UNIQUE_VIOLATION = '23505';

/** Returns a function that fills a directory with a table of the events that `insert` adds. */
export function fillPostgres(insert: (pool: pg.Pool) => Promise<void>): (directory: string) => Promise<void> {
  return async (directory) => {
    const server = await startPostgres(directory, TABLE);
    const pool = poolOf(server.address, 1);
    try {
      await insert(pool);
      for (const statement of AFTER_FILL) await pool.query(statement);
    } finally {
      await pool.end();
      await server.end();
    }
  };
}

const fillShop = fillPostgres(async (pool) => {
  for (const list of shopEvents()) await pool.query(FILL, [JSON.stringify(list)]);
  for (const statement of FOR_SHOP) await pool.query(statement);
});

export async function startFilledPostgres(directory: string): Promise<RunningPeer> {
  await copyFilled('postgres', directory, fillShop);
  const server = await startPostgres(directory);
  const pool = poolOf(server.address, 1);
  await pool.query(FILL, [JSON.stringify(lateEvents())]).finally(() => pool.end());
  return server;
}

/** Prepared statements, on as many connections as there are calls in flight. */
function withPool(call: (pool: pg.Pool) => Promise<unknown>): Load {
  return (address, shape, window) => {
    const pool = poolOf(address, shape.inFlight);
    return repeatCall(() => call(pool), shape, window).finally(() => pool.end());
  };
}

/** The expressions on `position` and `type` keep the planner from choosing a slower index. */
function statementOf({ stream, isLastOnly, type, tags }: ShopRead): [where: string, ...values: unknown[]] {
  if (isLastOnly === true) return ['stream = $1 order by revision desc limit 1', stream];
  if (stream !== undefined) return ['stream = $1 order by revision', stream];
  if (tags === undefined) return ['type = $1 order by position', type];
  if (type === undefined) return ['tags @> $1 order by position + 0', tags];
  return ["tags @> $1 and type || '' = $2 order by position + 0", tags, type];
}

/** Returns the revision of the last event. */
async function read(pool: pg.Pool, wanted: ShopRead): Promise<number> {
  const [where, ...values] = statementOf(wanted);
  const { rows } = await pool.query<{ revision: string }>({ name: where, text: `${SELECT} ${where}`, values });
  return Number(checked(rows, wanted.count).revision);
}

export const select = (shape: () => ShopRead): Load => withPool((pool) => read(pool, shape()));

export const selectAndInsert = withPool(async (pool) => {
  const order = anyOrderOfCommands();
  const stream = `order-${order}`;
  const revision = (await read(pool, { stream, count: ORDER_EVENTS })) + 1;
  const { type, tags, data, metadata } = shopEvent(stream, revision, 'noted', tagsOf(order));
  const values = [stream, revision, type, tags, data, metadata];
  await pool.query({ name: 'insert', text: INSERT, values }).catch((error: unknown) => {
    if (!(error instanceof pg.DatabaseError && error.code === UNIQUE_VIOLATION)) throw error;
  });
});
