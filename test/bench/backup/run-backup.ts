/**
 * Backs a store up and restores it through the real program, at full size and at a tenth, beside
 * `export` and `import`. Then compares the rate of appends with and without archiving, and finds
 * the largest age of an unarchived event under full load. Prints one JSON line for each step.
 *
 * Usage: `npm run bench -- backup [--events N] [--batch N] [--seconds N] [--rounds N]
 * [--only copies|appends] [--export-all]`
 *
 * `--batch` is the number of events in an append. Export and import run at a tenth of the size,
 * unless `--export-all` is given.
 */
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { NewEvent } from '../../../src/client/index.ts';
import { runGraveyar, startServerProcess } from '../../support/processes/server-process.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { forMillis, inTurns, repeat, upTo } from '../measure.ts';
import type { GoesOn } from '../measure.ts';

const { values } = parseArgs({
  options: {
    events: { type: 'string', default: '5000000' },
    batch: { type: 'string', default: '1' },
    seconds: { type: 'string', default: '6' },
    rounds: { type: 'string', default: '5' },
    only: { type: 'string' },
    'export-all': { type: 'boolean', default: false },
  },
});
const [EVENTS, BATCH, SECONDS] = [Number(values.events), Number(values.batch), Number(values.seconds)];
const ROUNDS = Number(values.rounds);
const STREAMS = 10_000;
const IN_FLIGHT = Math.ceil(2048 / BATCH);
/** Makes a command print its usage of resources when it exits. */
const USAGE = `--import=data:text/javascript,process.on('exit',()=>console.error('usage',JSON.stringify(process.resourceUsage())))`;

const scratch = mkdtempSync(join(tmpdir(), 'graveyar-backup-'));
const at = (name: string): string => join(scratch, name);
const random = new SeededRandom(1);
const print = (line: object): void => console.log(JSON.stringify({ bench: 'backup', ...line }));

/** About 200 bytes of JSON, with as much entropy as an order has. */
function order(): NewEvent {
  const data = `{"order":"${randomUUID()}","customer":"customer-${random.below(100_000)}","product":"product-${random.below(5000)}","quantity":${random.below(10)},"priceCents":${random.below(100_000)},"currency":"EUR","channel":"web","status":"accepted"}`;
  return { type: 'order-placed', data: Buffer.from(data), contentType: 'application/json' };
}

/** Appends while `goesOn` says so, and resolves with the events a second. */
async function load(address: string, goesOn: GoesOn): Promise<number> {
  using client = new GraveyarClient(address, { deadlineMillis: 120_000 });
  const [session, began] = [client.session(), performance.now()];
  const append = () => session.append(`order-${random.below(STREAMS)}`, Array.from({ length: BATCH }, order));
  const { calls } = await repeat(IN_FLIGHT, goesOn, append);
  await session.close();
  return (1000 * calls * BATCH) / (performance.now() - began);
}

async function serving<T>(name: string, flags: readonly string[], work: (address: string) => Promise<T>): Promise<T> {
  const server = await startServerProcess({ dataDirectory: at(name), flags });
  try {
    return await work(server.address);
  } finally {
    await server.stop();
    rmSync(at(name), { recursive: true, force: true });
  }
}

/** The times include the start of the program. */
async function measure(step: string, events: number, args: readonly string[]): Promise<void> {
  const began = performance.now();
  const { code, stderr } = await runGraveyar(args, { timeoutMillis: 3_600_000, env: { NODE_OPTIONS: USAGE } });
  const seconds = (performance.now() - began) / 1000;
  if (code !== 0) throw new Error(`${step}: ${stderr}`);
  const usage = JSON.parse(/^usage (.*)$/m.exec(stderr)?.[1] ?? '') as NodeJS.ResourceUsage;
  const cpuMicrosPerEvent = Number(((usage.userCPUTime + usage.systemCPUTime) / events).toFixed(2));
  const peakMiB = Math.round(usage.maxRSS / 1024);
  print({ step, events, batch: BATCH, eventsPerSecond: Math.round(events / seconds), cpuMicrosPerEvent, peakMiB });
}

function bytesIn(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((name) => statSync(join(directory, name)))
    .reduce((sum, stats) => sum + (stats.isFile() ? stats.size : 0), 0);
}

async function roundTrip(wanted: number, exports: boolean): Promise<void> {
  const events = Math.ceil(wanted / BATCH) * BATCH;
  await serving('data', [], async (address) => {
    await load(address, upTo(events / BATCH));
    await measure('backup', events, ['backup', 'create', '--to', at('archive'), '--address', address]);
    if (exports) await measure('export', events, ['export', at('lines'), '--address', address]);
  });
  const bytesPerEvent = Number((bytesIn(at('archive')) / events).toFixed(1));
  print({ step: 'archive', events, dataBytesPerEvent: (order().data as Buffer).length, bytesPerEvent });
  await measure('restore', events, ['backup', 'restore', '--from', at('archive'), '--into', at('restored')]);
  if (exports)
    await serving('data', [], (address) => measure('import', events, ['import', at('lines'), '--address', address]));
  for (const name of ['archive', 'restored', 'lines']) rmSync(at(name), { recursive: true, force: true });
}

/** The first half of the load does not count: the archiver then works all through the second. */
async function steadyRate(flags: readonly string[]): Promise<number> {
  const rate = await serving('data', flags, async (address) => {
    await load(address, forMillis(SECONDS * 1000));
    return load(address, forMillis(SECONDS * 1000));
  });
  rmSync(at('archive'), { recursive: true, force: true });
  return Math.round(rate);
}

/** Prints a line after each round. */
async function appendRates(): Promise<void> {
  const rates = { plain: NaN, archiving: NaN };
  await inTurns(['plain', 'archiving'] as const, { rounds: ROUNDS }, async (side, _, turn) => {
    rates[side] = await steadyRate(side === 'plain' ? [] : ['--archive-to', at('archive')]);
    const ratio = Number((rates.archiving / rates.plain).toFixed(2));
    if (turn === 1) print({ step: 'appends', batch: BATCH, ...rates, ratio });
  });
}

/** Asks the server ten times a second, from the start of the load until all of it is archived. */
async function archiveAge(address: string): Promise<void> {
  using client = new GraveyarClient(address);
  const seconds = 4 * SECONDS;
  const end = performance.now() + seconds * 1000;
  const loading = load(address, () => performance.now() < end);
  let largestAgeMillis = 0;
  for (let age = 0; performance.now() < end || age > 0;) {
    await sleep(100);
    const { archive } = await client.cluster.status();
    if (archive?.error != null) throw new Error(archive.error);
    age = archive?.oldestUnarchivedMillis ?? 0;
    largestAgeMillis = Math.max(largestAgeMillis, age);
  }
  print({ step: 'unarchived', batch: BATCH, seconds, eventsPerSecond: Math.round(await loading), largestAgeMillis });
}

try {
  if (values.only !== 'appends') {
    await roundTrip(EVENTS / 10, !values['export-all']);
    await roundTrip(EVENTS, values['export-all']);
  }
  if (values.only !== 'copies') {
    await appendRates();
    await serving('data', ['--archive-to', at('archive')], archiveAge);
  }
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
