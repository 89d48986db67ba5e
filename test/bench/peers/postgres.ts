/**
 * Starts one PostgreSQL server with default settings, which sync every commit, and inserts events
 * through `pg`. It has no replicas, like in an application that keeps its events in a table.
 */
import { execFile, execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chownSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import pg from 'pg';
import { eventually } from '../../support/eventually.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { repeatCall } from './clients.ts';
import type { Load } from './measure.ts';
import { PeerProcess } from './peer-process.ts';
import type { RunningPeer } from './peer-process.ts';
import { PAYLOAD } from './prepared-requests.ts';

/** Where Debian's packages put their programs, by major version. */
export const POSTGRES_VERSIONS = '/usr/lib/postgresql';

const TABLE = `create table if not exists events (position bigserial primary key, stream text, revision bigint, id uuid unique,
  type text, data bytea, created timestamptz default now(), unique (stream, revision))`;

/** Starts the server with its data in the directory, which its user must be able to reach. */
export async function startPostgres(directory: string): Promise<RunningPeer> {
  const major = Math.max(...readdirSync(POSTGRES_VERSIONS).map(Number));
  const program = (name: string): string => join(POSTGRES_VERSIONS, String(major), 'bin', name);
  const user = serverUser();
  if (user !== null) chownSync(directory, user.uid, user.gid);
  const options = { ...user, cwd: directory };
  const data = join(directory, 'data');
  if (!existsSync(data))
    await promisify(execFile)(program('initdb'), ['-D', data, '-U', 'postgres', '-A', 'trust'], options);
  const [port = 0] = await freePorts(1);
  const args = ['-D', data, '-p', String(port), '-k', directory, '-h', '127.0.0.1'];
  const server = new PeerProcess(program('postgres'), args, join(directory, 'log'), options);
  const address = `127.0.0.1:${port}`;
  const pool = poolOf(address, 1);
  const create = (): Promise<boolean> => pool.query(TABLE).then(Boolean, () => false);
  await server.until(eventually('the table', create, 30_000).finally(() => pool.end()));
  // Unlike SIGKILL, this ends its other processes too.
  return { address, version: `PostgreSQL ${major}`, end: () => server.end('SIGQUIT') };
}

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

/** A pool of at most `max` connections. */
export function poolOf(address: string, max: number): pg.Pool {
  return new pg.Pool({ connectionString: `postgres://postgres@${address}/postgres`, max });
}

/** The server refuses to run as root. Null: this process is not root. */
function serverUser(): { readonly uid: number; readonly gid: number } | null {
  const id = (flag: string): number => Number(execFileSync('id', [flag, 'postgres'], { encoding: 'utf8' }));
  return process.getuid?.() === 0 ? { uid: id('-u'), gid: id('-g') } : null;
}
