/**
 * The filled stores of PostgreSQL and UmaDB, and how applications load from them.
 */
import { randomUUID } from 'node:crypto';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { Client, credentials, Metadata, status as Code } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import pg from 'pg';
import { callOnce } from '../../../../src/wire/unary-call.ts';
import { encodeFields } from '../../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../../support/kurrent/sample-calls.ts';
import { repeatCall } from '../clients.ts';
import type { Load } from '../measure.ts';
import type { RunningPeer } from '../../../support/processes/peer-process.ts';
import { poolOf } from '../../../support/processes/postgres.ts';
import { startEventTable } from '../postgres.ts';
import { PAYLOAD } from '../prepared-requests.ts';
import { startUmaDb } from '../umadb.ts';
import { anyStream, checked, copyFilled, EVENTS_EACH, HOT_STREAMS, size, writeAll } from './data.ts';
import { messagesOf, withGrpc } from './our-loads.ts';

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

function appendToUmaDb(client: Client, tags: readonly string[], condition?: Fields): Promise<unknown> {
  const events = tags.map((tag) => ({ 1: 'bench', 2: tag, 3: PAYLOAD.toString(), 4: randomUUID() }));
  const request = encodeFields({ 1: events, ...(condition && { 2: condition }) });
  return callOnce(client, '/umadb.v1.DCB/Append', request, new Metadata(), Infinity, undefined);
}

export async function startFilledUmaDb(directory: string): Promise<RunningPeer> {
  await copyFilled('umadb', directory, async (own) => {
    const server = await startUmaDb(own);
    const client = new Client(server.address, credentials.createInsecure());
    await writeAll(5_000, 1, (tags) => appendToUmaDb(client, tags)).finally(() => {
      client.close();
      return server.end();
    });
  });
  return startUmaDb(directory);
}

/** The positions in a ReadResponse: the first field of each of its first fields. */
function positionsOf(response: Uint8Array): number[] {
  const [reader, positions] = [new BinaryReader(response), [] as number[]];
  while (reader.pos < reader.len && reader.tag()[0] === 1) {
    positions.push(Number(new BinaryReader(reader.bytes().subarray(1)).uint64()));
  }
  return positions;
}

/** UmaDB has no SDK for Node. This client decodes only the positions. */
export const readByTagAndAppend = withGrpc((client) => async () => {
  const tag = anyStream();
  const query = { 1: { 2: tag } };
  const position = checked(
    (await messagesOf(client, '/umadb.v1.DCB/Read', encodeFields({ 1: query }), positionsOf)).flat(),
  );
  await appendToUmaDb(client, [tag], { 1: query, 2: position }).catch((error: unknown) => {
    if ((error as ServiceError).code !== Code.FAILED_PRECONDITION) throw error;
  });
});
