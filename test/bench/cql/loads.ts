/**
 * The loads of the benchmark of the CQL engine: on a store, and the same events written straight
 * into the database in two other ways. Each returns events per second.
 */
import { randomBytes, randomUUID } from 'node:crypto';
import type { GraveyarClient, NewEvent } from '../../../src/client/index.ts';
import { bucketOf } from '../../../src/storage/cql/log/buckets.ts';
import type { CqlConnection, Statement } from '../../../src/storage/cql/driver/cql-connection.ts';
import { databaseLog } from '../../../src/storage/cql/driver/database-log.ts';
import { CqlFailure } from '../../../src/storage/cql/log/log-table.ts';
import { forMillis, repeat } from '../measure.ts';

export interface Load {
  /** Each writer has a stream of its own, and one append in flight. */
  readonly writers: number;
  /** Events of an append. */
  readonly events: number;
  readonly millis: number;
}

export const DEADLINE = { deadlineMillis: 300_000 };
export const EVENT_BYTES = 200;
/** Events take different parts of it, because the database compresses. */
const NOISE = randomBytes(1 << 20);

/** The data of an event. */
export function someData(): Buffer {
  const at = Math.floor(Math.random() * (NOISE.length - EVENT_BYTES));
  return NOISE.subarray(at, at + EVENT_BYTES);
}

/** New events with random data. */
export function newEvents(count: number): NewEvent[] {
  return Array.from({ length: count }, () => ({ id: randomUUID(), type: 'bench', data: someData() }));
}

/** Runs `work`, which returns its number of events. */
export async function perSecond(work: () => Promise<number>): Promise<number> {
  const began = performance.now();
  const events = await work();
  return Math.round((1000 * events) / (performance.now() - began));
}

/** Returns the number of events written. After a timeout, a writer takes a new stream. */
async function write(load: Load, append: (stream: string, next: number) => Promise<unknown>): Promise<number> {
  const writers = new Map<number, { readonly stream: string; readonly next: number }>();
  let written = 0;
  await repeat(load.writers, forMillis(load.millis), async (_, writer) => {
    const { stream, next } = writers.get(writer) ?? { stream: randomUUID(), next: 0 };
    try {
      await append(stream, next);
      written += load.events;
      writers.set(writer, { stream, next: next + load.events });
    } catch (error) {
      if (!(error instanceof CqlFailure)) throw error;
      writers.delete(writer);
    }
  });
  return written;
}

/**
 * Appends with an expected version or, given `anyStream`, to whichever stream it returns. The
 * time includes writing the last indexes.
 */
export function appendToStore(client: GraveyarClient, load: Load, anyStream?: () => string): Promise<number> {
  const session = client.session({ window: load.writers });
  return perSecond(async () => {
    const written = await write(load, (stream, next) => {
      if (anyStream !== undefined) return session.append(anyStream(), newEvents(load.events));
      return session.append(stream, newEvents(load.events), { expectedVersion: next === 0 ? 'no-stream' : next - 1 });
    });
    await client.readAll({ direction: 'backwards', limit: 1, ...DEADLINE }).toArray();
    await session.close();
    return written;
  });
}

/** Creates the tables of {@link swapPerAppend} and {@link insertPlainly}. */
export async function createBaselineTables(session: CqlConnection): Promise<void> {
  for (const table of ['swapped', 'plain']) {
    await session.define(`CREATE TABLE ${table} (
      stream text, revision int, next int STATIC, id uuid, type text, data blob, PRIMARY KEY (stream, revision))`);
  }
}

function inserts(table: string, stream: string, next: number, count: number): Statement[] {
  const query = `INSERT INTO ${table} (stream, revision, id, type, data) VALUES (?, ?, ?, ?, ?)`;
  return newEvents(count).map(({ id, type, data }, i) => ({ query, params: [stream, next + i, id, type, data] }));
}

/**
 * The usual design: a partition for each stream, and a compare-and-set for each append. A session
 * sends 128 statements at once; with `unqueued`, the database gets those of all writers at once.
 */
export function swapPerAppend(session: CqlConnection, load: Load, unqueued = false): Promise<number> {
  const query = 'UPDATE swapped SET next = ? WHERE stream = ? IF next = ?';
  return perSecond(() => {
    return write(load, async (stream, next) => {
      const advance = { query, params: [next + load.events, stream, next === 0 ? null : next] };
      const own = unqueued ? session.withOwnQueues() : session;
      const { applied } = await own.swap([advance, ...inserts('swapped', stream, next, load.events)]);
      if (!applied) throw new Error(`another writer has appended to ${stream}`);
    });
  });
}

/** A row for each event, without any condition, order or index. */
export function insertPlainly(session: CqlConnection, load: Load): Promise<number> {
  return perSecond(() => write(load, (stream, next) => session.write(inserts('plain', stream, next, load.events))));
}

/** Each client reads the first events of the store. */
export function readFromStore(clients: readonly GraveyarClient[], limit: number): Promise<number> {
  return perSecond(async () => {
    let events = 0;
    const read = async (client: GraveyarClient): Promise<void> => {
      for await (const batch of client.readAll({ limit, ...DEADLINE }).batches()) events += batch.length;
    };
    await Promise.all(clients.map(read));
    return events;
  });
}

/** The driver's limit: fetches the pages of the same events, and does not decode them. */
export function readByDriver(session: CqlConnection, readers: number, to: number): Promise<number> {
  const log = databaseLog(session, 'main');
  const read = async (): Promise<void> => {
    for (let bucket = 0; bucket <= bucketOf(to - 1); bucket += 1) {
      await log.rows(bucket, { from: 0, to, limit: to, reverse: false });
    }
  };
  return perSecond(async () => (await Promise.all(Array.from({ length: readers }, read))).length * to);
}
