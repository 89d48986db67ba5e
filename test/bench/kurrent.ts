/**
 * The server's processor time for an append and for a read event: through our SDK, and through the
 * Node SDK of the compatible API, in turns on one server.
 *
 * That SDK is slower than the server, which then commits smaller groups, at a higher cost for each
 * append. So our SDK is also measured at the same rate, and BatchAppend with a faster client.
 *
 * A round is long enough to fill a write buffer of RocksDB, and ends when the server is idle.
 * Otherwise the slowest load would pay for the flushes and compactions of the others.
 *
 * Usage: npm run bench -- kurrent [appends in a round] [rounds]
 */
import { GraveyarClient } from '../../src/client/index.ts';
import { defined } from '../../src/lib/assert.ts';
import type { Sdk } from '../support/kurrent/node-sdk.ts';
import { startServerProcess } from '../support/processes/server-process.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { pause } from '../support/within.ts';
import { loadNodePackage } from '../tooling/kurrent/node-packages.ts';
import { loadBatchAppend } from './batch-append-load.ts';
import { childUsage, totalCpuMillis } from './child-usage.ts';
import { median } from './median.ts';

const [appends = 150_000, rounds = 3] = process.argv.slice(2).map(Number);
const IN_FLIGHT = 1024;
const READ_EVENTS = appends;
/** A server that uses at most a tick of processor time in this time is idle. */
const IDLE_MILLIS = 300;
const TICK_MILLIS = 10;
const EVENT = { type: 'Counted', data: { text: 'x'.repeat(200) } };

const sdk = (await loadNodePackage('@kurrent/kurrentdb-client')) as Sdk;
const directory = await temporaryDirectory();
const server = await startServerProcess({ dataDirectory: directory.path });
const own = new GraveyarClient(server.address);
const other = defined(sdk.KurrentDBClient, 'a client').connectionString(
  `kurrentdb://${server.address}?tls=false&defaultDeadline=60000`,
);

async function appendAll(append: (stream: string) => Promise<unknown>): Promise<number> {
  let left = appends;
  const writer = async (_: unknown, at: number): Promise<void> => {
    while (left-- > 0) await append(`stream-${at}`);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, writer));
  return appends;
}

/** Appends per millisecond of the last round of BatchAppend. */
let otherRate = 0;

async function appendWithOther(): Promise<number> {
  const started = performance.now();
  await appendAll((stream) => other.appendToStream(stream, sdk.jsonEvent(EVENT)));
  otherRate = appends / (performance.now() - started);
  return appends;
}

async function appendAtSameRate(): Promise<number> {
  const started = performance.now();
  const sent: Promise<unknown>[] = [];
  while (sent.length < appends) {
    if (sent.length > otherRate * (performance.now() - started)) await pause(1);
    else sent.push(own.append(`stream-${sent.length % IN_FLIGHT}`, [EVENT]));
  }
  return (await Promise.all(sent)).length;
}

/** The processor time of the server so far, once it is idle. */
async function settledCpuMillis(): Promise<number> {
  for (;;) {
    const before = totalCpuMillis(childUsage());
    await pause(IDLE_MILLIS);
    if (totalCpuMillis(childUsage()) - before <= TICK_MILLIS) return before;
  }
}

const count = async (events: AsyncIterable<unknown>): Promise<number> =>
  (await Array.fromAsync(events, () => 0)).length;

const loads = Object.entries({
  'append, our SDK': () => appendAll((stream) => own.append(stream, [EVENT])),
  'append, BatchAppend': appendWithOther,
  'append, our SDK at the same rate': appendAtSameRate,
  'append, BatchAppend, messages written together': async () => {
    await loadBatchAppend(server.address, appends, IN_FLIGHT, Buffer.from(JSON.stringify(EVENT.data)));
    return appends;
  },
  'read, our SDK': () => count(own.readAll({ limit: READ_EVENTS })),
  'read, compatible': () => count(other.readAll({ maxCount: READ_EVENTS })),
}).map(([name, load]) => ({ name, load, micros: [] as number[], rates: [] as number[] }));

// Round 0 warms up.
for (let round = 0; round <= rounds; round++) {
  for (const { load, micros, rates } of loads) {
    const [before, started] = [totalCpuMillis(childUsage()), performance.now()];
    const done = await load();
    const rate = (1000 * done) / (performance.now() - started);
    const after = await settledCpuMillis();
    if (round === 0) continue;
    rates.push(rate);
    micros.push((1000 * (after - before)) / done);
  }
}
for (const { name, micros, rates } of loads) {
  const each = micros.map((one) => one.toFixed(1)).join(', ');
  console.log(`${name}: ${median(micros).toFixed(1)} µs (rounds: ${each}), ${median(rates).toFixed(0)} a second`);
}
own.close();
await other.dispose();
await server.stop();
await directory.remove();
