/**
 * `npm run bench -- reclaim`: fills one node on local disk, deletes nine of ten streams, and
 * measures how much of the data directory is given back, and what that costs appends meanwhile. The
 * last line is one JSON object: `freedShare` is the part of the directory that is free again,
 * `appendRatio` the rate of appends while space is reclaimed, relative to the rate before. It is
 * the lower one of two: while pages are rewritten, and while the engine compacts its tables.
 *
 * The reserve file is left out of both sizes: it is free space that the server holds for itself.
 * So is the data that the measurement appends after the deletion (256 bytes for each event, without
 * what the server adds). Everything else counts, also the log and the engine's journal, whose sizes
 * do not depend on the number of events.
 *
 * npm run bench -- reclaim [--events 5000000] [--seconds 10] [--minutes 10] [--json]
 */
import { randomBytes, randomUUID } from 'node:crypto';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../src/client/index.ts';
import { startServerProcess } from '../support/processes/server-process.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { repeat, upTo } from './measure.ts';
import { ourAppend } from './peers/prepared-requests.ts';
import { measureCalls } from './peers/raw-http2.ts';

const { values } = parseArgs({
  options: {
    events: { type: 'string', default: '5000000' },
    seconds: { type: 'string', default: '10' },
    minutes: { type: 'string', default: '10' },
    json: { type: 'boolean', default: false },
  },
});
const events = Number(values.events);
const millis = Number(values.seconds) * 1000;
const limitMillis = Number(values.minutes) * 60_000;
const EVENT_BYTES = 256;
/** The same number of events for each stream, in appends of 20. */
const APPEND_EVENTS = 20;
const STREAMS = Math.min(10_000, Math.floor(events / APPEND_EVENTS));
const IN_FLIGHT = 64;
const DELETED_SHARE = 0.9;
/** The part of the directory that must be free at the end. */
const WANTED_SHARE = 0.8;

const say = (text: string): void => {
  if (!values.json) process.stderr.write(`${text}\n`);
};
const nameOf = (stream: number): string => `stream-${stream}`;
const pause = (wait: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, wait));

/** Bytes on disk, by the kind of file. */
interface Usage {
  /** All except the reserve. */
  total: number;
  reserve: number;
  log: number;
  /** The engine's journal. It is allocated in pieces of a write buffer's size. */
  journal: number;
  tables: number;
  other: number;
}

async function usageOf(directory: string): Promise<Usage> {
  const usage: Usage = { total: 0, reserve: 0, log: 0, journal: 0, tables: 0, other: 0 };
  for (const entry of await readdir(directory, { recursive: true, withFileTypes: true })) {
    const found = await stat(join(entry.parentPath, entry.name)).catch(() => null);
    if (found?.isFile() !== true) continue;
    const kind = kindOf(entry.name);
    usage[kind] += found.blocks * 512;
    if (kind !== 'reserve') usage.total += found.blocks * 512;
  }
  return usage;
}

function kindOf(name: string): Exclude<keyof Usage, 'total'> {
  if (name === 'reserve') return 'reserve';
  if (name.endsWith('.sst') || name.endsWith('.blob')) return 'tables';
  if (/^\d+\.log$/.test(name)) return 'journal';
  return name.includes('.segment') ? 'log' : 'other';
}

async function gauge(metricsUrl: string, name: string): Promise<number> {
  const text = await (await fetch(`${metricsUrl}/metrics`)).text();
  return Number(new RegExp(`^\\S*${name} (\\S+)$`, 'm').exec(text)?.[1] ?? NaN);
}

/** Waits until the engine compacts while space is reclaimed. False if reclaiming ends before. */
async function compactionRuns(metricsUrl: string): Promise<boolean> {
  while ((await gauge(metricsUrl, 'reclaim_running')) === 1) {
    if ((await gauge(metricsUrl, 'rocksdb_running_compactions')) > 0) return true;
    await pause(50);
  }
  return false;
}

const directory = await temporaryDirectory();
const logSize = `${Math.max(1, Math.min(64, Math.round(events / 80_000)))}MiB`;
const server = await startServerProcess({
  dataDirectory: directory.path,
  // The log has a constant size: the default for 5 million events, and less for short runs.
  flags: ['--segment-size', logSize, '--log-size', logSize, '--reclaim-rate', '32MiB'],
});
try {
  const client = new GraveyarClient(server.address);
  const { seconds } = await repeat(IN_FLIGHT, upTo(events / APPEND_EVENTS), (number) =>
    client.append(
      nameOf(number % STREAMS),
      Array.from({ length: APPEND_EVENTS }, () => ({
        id: randomUUID(),
        type: 'order-placed',
        data: randomBytes(EVENT_BYTES),
      })),
    ),
  );
  say(`${events} events written in ${Math.round(seconds)} s`);
  const load = { inFlight: 16, connections: 1, millis, warmUpMillis: 0 };
  await measureCalls(server.address, ourAppend(1), load);
  const before = await measureCalls(server.address, ourAppend(2), load);
  const full = await usageOf(directory.path);
  const deletedAt = performance.now();
  const deleted = Array.from({ length: Math.floor(STREAMS * DELETED_SHARE) }, (_, number) => nameOf(number));
  for await (const { streamId } of client.listStreams({ prefix: 'bench-', pageSize: 1000 })) deleted.push(streamId);
  await repeat(IN_FLIGHT, upTo(deleted.length), (number) => client.deleteStream(deleted[number] ?? ''));
  while ((await gauge(server.metricsUrl, 'reclaim_running')) !== 1) await pause(50);
  const rewriting = await measureCalls(server.address, ourAppend(3), load);
  const compacting = (await compactionRuns(server.metricsUrl))
    ? await measureCalls(server.address, ourAppend(4), load)
    : null;
  const ratios = [rewriting, compacting].flatMap((one) => (one === null ? [] : [one.perSecond / before.perSecond]));
  const appendedBytes = EVENT_BYTES * (rewriting.calls + (compacting?.calls ?? 0));
  let left = await usageOf(directory.path);
  while (left.total - appendedBytes > full.total * (1 - WANTED_SHARE) && performance.now() - deletedAt < limitMillis) {
    await pause(1000);
    left = await usageOf(directory.path);
    say(`${Math.round((performance.now() - deletedAt) / 1000)} s after the deletion: ${JSON.stringify(left)}`);
  }
  const result = {
    events,
    fullBytes: full,
    leftBytes: left,
    appendedBytes,
    freedShare: Number((1 - (left.total - appendedBytes) / full.total).toFixed(3)),
    reclaimSeconds: Math.round((performance.now() - deletedAt) / 1000),
    appendRatio: Number(Math.min(...ratios).toFixed(3)),
    /** `compacting` is null if that was over before it could be measured: take more events. */
    appendsPerSecond: {
      before: before.perSecond,
      rewriting: rewriting.perSecond,
      compacting: compacting?.perSecond ?? null,
    },
    p99Millis: {
      before: before.p99Millis,
      rewriting: rewriting.p99Millis,
      compacting: compacting?.p99Millis ?? null,
    },
  };
  process.stdout.write(`${JSON.stringify(result)}\n`);
} finally {
  await server.stop();
  await directory.remove();
}
