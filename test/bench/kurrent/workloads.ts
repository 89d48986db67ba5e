/**
 * The workloads of `run-kurrent.ts`. Answers are counted and not decoded, so that the client leaves
 * the processors to the server. In a name, "64/4" means 64 callers on 4 connections.
 */
import assert from 'node:assert/strict';
import { randomInt, randomUUID } from 'node:crypto';
import type { ClientHttp2Session } from 'node:http2';
import { KurrentDBClient } from '@kurrent/kurrentdb-client';
import { defined } from '../../../src/lib/assert.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { PREFIX_BYTES } from '../../../src/wire/message-prefix.ts';
import { framed } from '../../support/grpc/framed.ts';
import { connectRaw, RawStream } from '../../support/grpc/raw-stream.ts';
import { encodeFields, pathOf } from '../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../support/kurrent/sample-calls.ts';
import { pause } from '../../support/within.ts';
import { loadBatchAppend } from './batch-append-load.ts';

/** Runs one round on a filled server, and resolves with the number of its calls or events. */
type Workload = (address: string) => Promise<number>;
type Step = (session: ClientHttp2Session) => Promise<number>;

const ROUND_MILLIS = 2_000;
const ORDERS = 2_000;
const ORDER_EVENTS = 30;
const CATEGORY_EVENTS = ORDERS * ORDER_EVENTS;
/** Each event of this many orders has a link. */
const LINKED_ORDERS = 300;
/** The tag of field 1, which is an event or the success of an append. */
const SUCCESS_TAG = 10;

const data = (): string => JSON.stringify({ shelf: randomInt(9), cents: randomInt(9_999), text: 'x'.repeat(150) });
const anyOrder = (): string => `order-${randomInt(ORDERS)}`;

/** Makes a call, which must have `wanted` events or successes. */
async function call(session: ClientHttp2Session, method: string, requests: Fields[], wanted: number): Promise<void> {
  const { stream, status } = new RawStream(session, pathOf(method).slice(1));
  const chunks: Buffer[] = [];
  stream.on('data', (chunk: Buffer) => chunks.push(chunk));
  stream.end(Buffer.concat(requests.map((request) => framed(encodeFields(request)))));
  const { code, message } = await status;
  assert.equal(code, 0, message);
  let found = 0;
  for (let rest = Buffer.concat(chunks); rest.length > 0; rest = rest.subarray(PREFIX_BYTES + rest.readUInt32BE(1))) {
    if (rest[PREFIX_BYTES] === SUCCESS_TAG) found += 1;
  }
  assert.equal(found, wanted);
}

function append(session: ClientHttp2Session, stream: string, type: string, content: string): Promise<void> {
  const metadata = Object.entries({ type, 'content-type': 'application/json' });
  const event = { 1: { 2: randomUUID() }, 2: metadata.map(([key, value]) => ({ 1: key, 2: value })), 4: content };
  return call(session, 'Streams/Append', [{ 1: { 1: { 3: stream }, 4: {} } }, { 2: event }], 1);
}

/** Reads a whole stream of `count` events, or with a count of 1 its last event. */
async function read(session: ClientHttp2Session, stream: string, count: number): Promise<number> {
  const name = { 3: stream };
  const range = count === 1 ? { 1: { 1: name, 4: {} }, 3: 1, 5: 1 } : { 1: { 1: name, 3: {} }, 3: 0, 5: 2 ** 30 };
  await call(session, 'Streams/Read', [{ 1: { ...range, 4: 1, 8: {}, 9: { 1: {} }, 10: { 1: 1 } } }], count);
  return count;
}

/** Appends the orders and the links, interleaved as concurrent writers leave them. */
export async function fill(address: string): Promise<void> {
  const session = await connectRaw(address);
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < CATEGORY_EVENTS) {
      const [order, revision] = [next % ORDERS, Math.floor(next / ORDERS)];
      next += 1;
      await append(session, `order-${order}`, 'Picked', data());
      if (order < LINKED_ORDERS) await append(session, 'urgent', '$>', `${revision}@order-${order}`);
    }
  };
  await Promise.all(Array.from({ length: 100 }, write));
  session.close();
}

function repeated(callers: number, connections: number, step: Step): Workload {
  return async (address) => {
    const connect = () => connectRaw(address, { initialWindowSize: 4 * MiB });
    const sessions = await Promise.all(Array.from({ length: connections }, connect));
    for (const session of sessions) session.setLocalWindowSize(16 * MiB);
    const end = performance.now() + ROUND_MILLIS;
    const caller = async (_: unknown, at: number): Promise<number> => {
      let done = 0;
      while (performance.now() < end) done += await step(defined(sessions[at % connections], 'a connection'));
      return done;
    };
    const counts = await Promise.all(Array.from({ length: callers }, caller));
    for (const session of sessions) session.close();
    return counts.reduce((sum, count) => sum + count);
  };
}

/** Runs a script over all orders. `source` gets a name that no other round has. */
function script(source: (name: string) => string): Workload {
  return async (address) => {
    const client = KurrentDBClient.connectionString(`kurrentdb://${address}?tls=false`);
    const name = randomUUID();
    await client.createProjection(name, `fromCategory('order')${source(name)}`, { emitEnabled: true });
    for (let done = 0; done < CATEGORY_EVENTS;) {
      await pause(50);
      const { eventsProcessedAfterRestart, status, stateReason } = await client.getProjectionStatus(name);
      assert.doesNotMatch(status, /Faulted/, stateReason);
      done = Number(eventsProcessedAfterRestart);
    }
    await client.disableProjection(name);
    await client.dispose();
    return CATEGORY_EVENTS;
  };
}

const readOrder: Step = (session) => read(session, anyOrder(), ORDER_EVENTS).then(() => 1);
const appendOne: Step = (session) => append(session, `visit-${randomUUID()}`, 'Began', data()).then(() => 1);
const SUM = '.when({ $init: () => ({ cents: 0 }), Picked: (total, { body }) => { total.cents += body.cents; } })';

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  'a stream of 30, 64/4': repeated(64, 4, readOrder),
  'a stream of 30, 64/64': repeated(64, 64, readOrder),
  'a stream of 30, 1/1': repeated(1, 1, readOrder),
  'the last event, 64/4': repeated(64, 4, (session) => read(session, anyOrder(), 1)),
  'events through links': repeated(1, 1, (session) => read(session, 'urgent', LINKED_ORDERS * ORDER_EVENTS)),
  'events of a category': repeated(1, 1, (session) => read(session, '$ce-order', CATEGORY_EVENTS)),
  'script with one state': script(() => SUM),
  'script with a state for each stream': script(() => `.foreachStream()${SUM}`),
  'script that links': script((name) => `.when({ Picked: (_, e) => { linkTo('${name}' + e.body.shelf, e); } })`),
  'Append, 64/4': repeated(64, 4, appendOne),
  'Append, 64/64': repeated(64, 64, appendOne),
  'Append, 1/1': repeated(1, 1, appendOne),
  'BatchAppend, 1,024/1': (address) =>
    loadBatchAppend(address, 100_000, 1_024, Buffer.from(data())).then(() => 100_000),
};
