/**
 * `npm run bench -- cql-scale`: whether the CQL engine slows down as a store grows, and how far its
 * tables shrink after deletions. At a tenth of the size and at full size, it compacts the tables,
 * and measures a server: appends to random streams, loads of random streams, and take-overs. Then
 * it deletes nine of ten streams, waits until they are reclaimed, and compacts without a grace
 * period for tombstones. The last line has the ratios; above 1, the large store is faster.
 *
 * npm run bench -- cql-scale [--events 10000000] [--streams 1000000] [--nodes 1] [--seconds 5]
 *   [--rounds 3]
 */
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../../src/client/index.ts';
import { databaseTables } from '../../../src/storage/cql/driver/database-tables.ts';
import { startRing } from '../../support/cql/cassandra-ring.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { pause } from '../../support/within.ts';
import { forMillis, median, repeat } from '../measure.ts';
import { appendToStore, DEADLINE, newEvents } from './loads.ts';
import { deleteMost, fill, streamIdOf, tableBytes } from './scale-steps.ts';

const KEYSPACE = 'bench';
const WRITERS = 1024;
const READERS = 64;

const { values } = parseArgs({
  options: {
    events: { type: 'string', default: '10000000' },
    streams: { type: 'string', default: '1000000' },
    nodes: { type: 'string', default: '1' },
    seconds: { type: 'string', default: '5' },
    rounds: { type: 'string', default: '3' },
  },
});
const [streams, rounds, millis] = [Number(values.streams), Number(values.rounds), 1000 * Number(values.seconds)];
const eventsPerStream = Number(values.events) / streams;
if (!Number.isInteger(eventsPerStream) || !Number.isInteger(streams / 10) || streams <= 0) {
  throw new Error('--streams must be a multiple of 10, and --events a multiple of --streams');
}
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));

interface Server extends ServerProcess {
  readonly client: GraveyarClient;
}

const began = performance.now();
const directory = await temporaryDirectory();
const ring = await startRing(directory.path, 'direct', { size: Number(values.nodes), runsLong: true });
const servers = new Set<Server>();
try {
  const flags = [...(await ring.init(KEYSPACE)), '--cql-timeout', '30s', '--reclaim-rate', '1GiB'];
  const session = await ring.connect(KEYSPACE);
  const tables = databaseTables(session, 'main');
  const sizes = [];
  for (const [from, to] of [
    [0, streams / 10],
    [streams / 10, streams],
  ] as const) {
    await fill(tables, from, to, eventsPerStream);
    report({ filled: to });
    const bytes = await compact();
    sizes.push({ bytes, ...(await measure(flags, to)) });
    report({ streams: to, events: to * eventsPerStream, ...sizes.at(-1) });
  }
  const before = await compact();
  await deleteMost(tables, streams);
  report({ deleted: 0.9 * streams });
  await reclaim(flags);
  for (const table of Object.keys(before)) await session.define(`ALTER TABLE ${table} WITH gc_grace_seconds = 0`);
  const after = await compact();
  await session.close();
  const [small, large] = sizes;
  const ratio = (a = NaN, b = NaN): number => Number((a / b).toFixed(3));
  const sum = (bytes: Record<string, number>): number => Object.values(bytes).reduce((a, b) => a + b, 0);
  report({
    appendRatio: ratio(large?.appendsPerSecond, small?.appendsPerSecond),
    loadRatio: ratio(large?.loadsPerSecond, small?.loadsPerSecond),
    takeOverRatio: ratio(small?.takeOverMillis, large?.takeOverMillis),
    freedShare: ratio(sum(before) - sum(after), sum(before)),
    before,
    after,
  });
} finally {
  await Promise.all([...servers].map((server) => end(server, 'SIGKILL')));
  await ring.stop();
  await directory.remove();
}

function report(figures: object): void {
  console.log(JSON.stringify({ second: Math.round((performance.now() - began) / 1000), ...figures }));
}

async function start(flags: readonly string[]): Promise<Server> {
  const own = [...flags, '--port', String(await freePorts(1))];
  const started = await startServerProcess({ dataDirectory: join(directory.path, 'data'), flags: own });
  const server = { ...started, client: new GraveyarClient(started.address, { ...DEADLINE, discover: false }) };
  servers.add(server);
  return server;
}

async function end(server: Server, signal: NodeJS.Signals): Promise<void> {
  servers.delete(server);
  server.client.close();
  server.kill(signal);
  await server.exited;
}

/** Compacts all tables, so that no compaction runs afterwards. Returns their bytes on one node. */
async function compact(): Promise<Record<string, number>> {
  const all = ring.nodes.map(async (node) => {
    for (const command of [
      ['setcompactionthroughput', '0'],
      ['flush', KEYSPACE],
      ['compact', KEYSPACE],
    ]) {
      await node.nodetool(...command);
    }
    return tableBytes(node, KEYSPACE);
  });
  return (await Promise.all(all))[0] ?? {};
}

/** The medians of the rounds. Each begins with a take-over, and so with a server that is cold. */
async function measure(flags: readonly string[], size: number) {
  const anyStream = (): string => streamIdOf(randomInt(size));
  const found = { takeOver: Array<number>(), loads: Array<number>(), appends: Array<number>() };
  let leader = await start(flags);
  await leader.client.append(anyStream(), newEvents(1));
  // The first round warms the database up.
  for (let round = 0; round <= rounds; round += 1) {
    const next = await start(flags);
    const killed = performance.now();
    await end(leader, 'SIGKILL');
    leader = next;
    const { client } = leader;
    await client.append(anyStream(), newEvents(1));
    found.takeOver.push(Math.round(performance.now() - killed));
    const loads = await repeat(READERS, forMillis(millis), () => client.readStream(anyStream()).toArray());
    found.loads.push(Math.round(loads.perSecond));
    found.appends.push(await appendToStore(client, { writers: WRITERS, events: 1, millis }, anyStream));
  }
  await end(leader, 'SIGTERM');
  return {
    appendsPerSecond: median(found.appends.slice(1)),
    loadsPerSecond: median(found.loads.slice(1)),
    takeOverMillis: median(found.takeOver.slice(1)),
    rounds: found,
  };
}

/** Runs a server until it has made one pass over the log. */
async function reclaim(flags: readonly string[]): Promise<void> {
  const server = await start(flags);
  const metrics = async (): Promise<string> => (await fetch(`${server.metricsUrl}/metrics`)).text();
  while (!/^graveyar_store_reclaim_passes_total [1-9]/m.test(await metrics())) await pause(500);
  report({ reclaimedEvents: Number(/^\S+reclaim_removed_events_total (\S+)/m.exec(await metrics())?.[1]) });
  await end(server, 'SIGTERM');
}
