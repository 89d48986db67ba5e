/**
 * Inserts events into PostgreSQL through `pg`. It has no replicas, like in an application that
 * keeps its events in a table.
 */
import { randomUUID } from 'node:crypto';
import type { RunningPeer } from '../../support/processes/peer-process.ts';
import { poolOf, startPostgres } from '../../support/processes/postgres.ts';
import type { Load } from '../measure.ts';
import { repeatCall } from './clients.ts';
import { PAYLOAD } from './prepared-requests.ts';

const TABLE = `create table if not exists events (position bigserial primary key, stream text, revision bigint, id uuid unique,
  type text, data bytea, created timestamptz default now(), unique (stream, revision))`;

/** Starts a server that has the table. */
export const startEventTable = (directory: string): Promise<RunningPeer> => startPostgres(directory, TABLE);

/** Revisions must not repeat in later loads. */
let revision = 0;

/** A prepared insert for each call, on as many connections as there are calls in flight. */
export const insertEvents: Load = async (address, shape, window) => {
  const pool = poolOf(address, shape.inFlight);
  const rows = Array.from({ length: shape.eventsEach }, (_, row) => {
    const [first, second, third] = [2, 3, 4].map((column) => `$${3 * row + column}`);
    return `($1, ${first}, ${second}, 'bench', ${third})`;
  });
  const text = `insert into events (stream, revision, id, type, data) values ${rows.join(', ')}`;
  const insert = (stream: string): Promise<unknown> =>
    pool.query({ name: 'insert', text, values: [stream, ...rows.flatMap(() => [revision++, randomUUID(), PAYLOAD])] });
  try {
    return await repeatCall(insert, shape, window);
  } finally {
    await pool.end();
  }
};
