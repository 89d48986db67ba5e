/**
 * The stores of `bench volume`: orders with random names, whose events have 500 bytes of JSON and a
 * tag. PostgreSQL gets the indexes that we have, and checks a revision only by its unique index.
 */
import { hash, randomInt, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { GraveyarClient } from '../../../src/client/index.ts';
import { poolOf, startPostgres } from '../../support/processes/postgres.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { fillOurs } from '../peers/loading/our-stores.ts';
import { keepFilled } from '../peers/loading/data.ts';
import { SERVER_MEMORY_MIB } from '../server-memory.ts';

export const STREAMS = 200_000;
/** Each stream begins with two events, which lie far apart. */
const FIRST_EVENTS = 2 * STREAMS;
const NOTE = 'Ring twice, and leave the parcel with the neighbours otherwise. '.repeat(6);

/** A running store. Orders are numbered from 0. */
export interface OrderStore extends AsyncDisposable {
  append(order: number): Promise<unknown>;
  load(order: number): Promise<unknown>;
}

export interface OrderSystem {
  readonly name: string;
  /** Resolves with a directory that has the first events. Later runs find it again. */
  filled(): Promise<string>;
  start(directory: string, wrapper: readonly string[]): Promise<OrderStore>;
}

const streamOf = (order: number): string => `order-${hash('md5', String(order))}`;

function eventOf(order: number): { type: string; tags: string[]; contentType: string; data: Buffer } {
  const data = Buffer.from(`{"reference":"${randomUUID()}","product":"${randomUUID()}","note":"${NOTE}"}`);
  return { type: `step-${randomInt(8)}`, tags: [`person:${order}`], contentType: 'application/json', data };
}

/** `main` is the program of a checkout. */
export function ourOrders(main: string): OrderSystem {
  const fill = fillOurs(async (session) => {
    for (let n = 0; n < FIRST_EVENTS; n++) {
      await session.ready();
      void session.append(streamOf(n % STREAMS), [eventOf(n % STREAMS)]);
    }
  }, main);
  return {
    name: main,
    // An earlier release cannot open the store of a later one.
    filled: () => keepFilled(`orders-${hash('md5', main).slice(0, 8)}`, fill),
    async start(directory, wrapper) {
      const server = await startServerProcess({ dataDirectory: join(directory, 'data'), main, wrapper });
      const client = new GraveyarClient(server.address);
      return {
        append: (order) => client.append(streamOf(order), [eventOf(order)]),
        load: (order) => client.readStream(streamOf(order)).toArray(),
        async [Symbol.asyncDispose]() {
          client.close();
          await server.stop();
        },
      };
    },
  };
}

const FILL_TABLE = [
  `create table events (position bigserial primary key, stream text, revision bigint,
    id uuid unique default gen_random_uuid(), type text, tags text[], data bytea,
    created timestamptz default now(), unique (stream, revision))`,
  `insert into events (stream, revision, type, tags, data)
    select 'order-' || md5((n % ${STREAMS})::text), n, 'step-' || n % 8, array['person:' || n % ${STREAMS}],
    '${eventOf(0).data.toString()}' from generate_series(0, ${FIRST_EVENTS - 1}) n`,
  'create index on events (type, position)',
  'create index on events using gin (tags)',
  `alter system set shared_buffers = '${SERVER_MEMORY_MIB / 4}MB'`,
  'vacuum analyze',
  'checkpoint',
];
const INSERT = 'insert into events (stream, revision, type, tags, data) values ($1, $2, $3, $4, $5)';
const SELECT = 'select * from events where stream = $1 order by revision';
const CONNECTIONS = 32;

export const theirOrders: OrderSystem = {
  name: 'PostgreSQL',
  filled: () =>
    keepFilled('orders-postgres', async (directory) => {
      const server = await startPostgres(directory);
      const pool = poolOf(server.address, 1);
      try {
        for (const statement of FILL_TABLE) await pool.query(statement);
      } finally {
        await pool.end().finally(server.end);
      }
    }),
  async start(directory, wrapper) {
    const server = await startPostgres(directory, undefined, undefined, wrapper);
    const pool = poolOf(server.address, CONNECTIONS);
    let revision = FIRST_EVENTS;
    return {
      append(order) {
        const { type, tags, data } = eventOf(order);
        return pool.query({ name: 'append', text: INSERT, values: [streamOf(order), revision++, type, tags, data] });
      },
      load: (order) => pool.query({ name: 'load', text: SELECT, values: [streamOf(order)] }),
      [Symbol.asyncDispose]: () => pool.end().finally(server.end),
    };
  },
};
