/**
 * Times the features through each interface, to find one that is several times slower than its
 * neighbour. Prints a JSON line for each row, with the median processor microseconds for each unit.
 * They include background work and PostgreSQL, and leave out the start of a command. Linux only.
 *
 * Usage: `npm run bench -- breadth [--only PATTERN] [--events 50000] [--stream-events 10]
 * [--rounds 3] [--compare]`
 *
 * With `--compare`, the last release takes turns with this checkout, and `ratio` is our share of
 * its time.
 */
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { RunningPeer } from '../../support/processes/peer-process.ts';
import { startPostgres } from '../../support/processes/postgres.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { endedChildrenCpuMillis, treeCpuMillis } from '../child-usage.ts';
import { column, inTurns, median, medianRatio, repeat, upTo } from '../measure.ts';
import { readModelRows } from './read-model-rows.ts';
import { readingRows } from './reading-rows.ts';
import { list, parcel } from './row.ts';
import type { Row } from './row.ts';
import { Subject } from './subject.ts';
import { WRITING_ROWS } from './writing-rows.ts';

const { values } = parseArgs({
  options: {
    only: { type: 'string', default: '.' },
    events: { type: 'string', default: '50000' },
    'stream-events': { type: 'string', default: '10' },
    rounds: { type: 'string', default: '3' },
    compare: { type: 'boolean', default: false },
  },
});
const [events, streamEvents] = [Number(values.events), Number(values['stream-events'])];
const streams = events / streamEvents;
if (!Number.isInteger(streams) || events % 1000 !== 0) {
  throw new Error('--events must be a multiple of 1000 and of --stream-events');
}
const roots = values.compare ? [ROOT, checkOutRelease(LAST_RELEASE).root] : [ROOT];

const scratch = mkdtempSync(join(tmpdir(), 'graveyar-breadth-'));
// PostgreSQL runs as another user.
chmodSync(scratch, 0o755);
const receiver = createServer().listen(0, '127.0.0.1');
await once(receiver, 'listening');

let postgres: RunningPeer | undefined;
let postgresPid: number | undefined;
async function postgresAddress(): Promise<string> {
  const directory = join(scratch, 'postgres');
  mkdirSync(directory, { recursive: true });
  postgres ??= await startPostgres(directory);
  postgresPid ??= Number.parseInt(readFileSync(join(directory, 'data', 'postmaster.pid'), 'utf8'));
  return postgres.address;
}

function serversMillis({ server }: Subject): number {
  const database = postgresPid === undefined ? 0 : treeCpuMillis(postgresPid) + endedChildrenCpuMillis(postgresPid);
  return treeCpuMillis(server.pid) + database;
}

function callerMillis(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000 + endedChildrenCpuMillis(process.pid);
}

/** Waits until the servers have done their background work, but at most six seconds. */
async function untilCalm(subject: Subject): Promise<void> {
  for (let tries = 0, before = -Infinity; tries < 30 && serversMillis(subject) - before > 10; tries += 1) {
    before = serversMillis(subject);
    await sleep(200);
  }
}

/** Appends two events at a time, so that the streams are interleaved. */
async function fill({ sdk }: Subject): Promise<void> {
  for (let first = 0; first < streamEvents; first += 2) {
    const count = Math.min(2, streamEvents - first);
    await repeat(128, upTo(streams), (i) => sdk.append(`parcel-${i}`, list(count, parcel, i * streamEvents + first)));
  }
}

const startMillis = new Map<Subject, number>();
async function timeStart(subject: Subject): Promise<number> {
  const times = await inTurns([subject], { rounds: 3, warmsUp: true }, async () => {
    const before = callerMillis();
    await subject.cli(['streams', '--prefix', 'none']);
    return callerMillis() - before;
  });
  return median(times(subject));
}

let jobs = 0;
async function time(row: Row, subject: Subject): Promise<Record<'server' | 'caller' | 'total', number>> {
  const [units, run] = await row.prepare({ subject, events, streams, id: `r${jobs++}` });
  await untilCalm(subject);
  const before = { server: serversMillis(subject), caller: callerMillis(), commands: subject.commands };
  await run();
  const [callerTotal, commands] = [callerMillis() - before.caller, subject.commands - before.commands];
  await untilCalm(subject);
  const server = ((serversMillis(subject) - before.server) * 1000) / units;
  if (commands > 0 && !startMillis.has(subject)) startMillis.set(subject, await timeStart(subject));
  const caller = (Math.max(0, callerTotal - commands * (startMillis.get(subject) ?? 0)) * 1000) / units;
  return { server, caller, total: server + caller };
}

async function report(row: Row, subjects: readonly Subject[]): Promise<void> {
  const turns = { rounds: Number(values.rounds), warmsUp: true };
  const results = await inTurns(subjects, turns, (subject) => time(row, subject));
  const [ours = [], theirs] = subjects.map(results);
  const figures = (rounds: typeof ours): Record<string, number> => ({
    server: Number(median(column(rounds, 'server')).toPrecision(3)),
    caller: Number(median(column(rounds, 'caller')).toPrecision(3)),
  });
  const comparison = theirs && {
    release: figures(theirs),
    ratio: medianRatio(column(ours, 'total'), column(theirs, 'total')),
    serverRatio: medianRatio(column(ours, 'server'), column(theirs, 'server')),
  };
  console.log(JSON.stringify({ row: row.name, unit: row.unit, ...figures(ours), ...comparison }));
}

const only = new RegExp(values.only);
const rows = [...WRITING_ROWS, ...readModelRows(postgresAddress), ...readingRows(receiver)];
const webhookHost = `localhost:${(receiver.address() as AddressInfo).port}`;
try {
  const chosen = rows.filter(({ name }) => only.test(name));
  if (chosen.length === 0) throw new Error(`--only matches none of: ${rows.map(({ name }) => name).join('; ')}`);
  for (const [store, group] of Map.groupBy(chosen, (row, at) => (row.store === 'filled' ? 'filled' : at))) {
    const subjects = await Promise.all(
      roots.map((root, side) => Subject.start(root, join(scratch, `${store}-${side}`), webhookHost)),
    );
    try {
      if (store === 'filled') await Promise.all(subjects.map(fill));
      for (const row of group) await report(row, subjects);
    } finally {
      await Promise.all(subjects.map((subject) => subject.stop()));
    }
  }
} finally {
  receiver.close();
  await postgres?.end();
  rmSync(scratch, { recursive: true, force: true });
}
