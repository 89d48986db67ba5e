/**
 * `npm run bench -- cql-appends`: what an append costs on the CQL engine, beside a release.
 * Each version has a keyspace on one Cassandra node, and they take turns. Every time includes the
 * wait for the indexes. The database itself counts the requests and partitions. The last line has
 * the ratios; above 1, this checkout is faster.
 *
 * npm run bench -- cql-appends [--streams 100000] [--seconds 5] [--rounds 3] [--only <pattern>]
 *   [--against COMMIT]
 */
import { randomInt, randomUUID } from 'node:crypto';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../../src/client/index.ts';
import { numberIn } from '../../../src/storage/cql/driver/columns.ts';
import type { CqlConnection } from '../../../src/storage/cql/driver/cql-connection.ts';
import { databaseTables } from '../../../src/storage/cql/driver/database-tables.ts';
import { startRing } from '../../support/cql/cassandra-ring.ts';
import { nth } from '../../support/nth.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { MAIN, startServerProcess } from '../../support/processes/server-process.ts';
import { checkOutRelease, RELEASES } from '../../support/releases/checkout.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { pause } from '../../support/within.ts';
import { childUsage, treeCpuMillis } from '../child-usage.ts';
import { column, forMillis, inTurns, median, medianRatio, repeat, upTo } from '../measure.ts';
import { DEADLINE, newEvents, perSecond } from './loads.ts';
import { fill, streamIdOf, tableBytes } from './scale-steps.ts';

const { values } = parseArgs({
  options: {
    streams: { type: 'string', default: '100000' },
    seconds: { type: 'string', default: '5' },
    rounds: { type: 'string', default: '3' },
    only: { type: 'string', default: '' },
    against: { type: 'string', default: '057f8db3' },
  },
});
const [streams, millis, rounds] = [Number(values.streams), 1000 * Number(values.seconds), Number(values.rounds)];
const only = new RegExp(values.only);
const release = RELEASES.find((name) => name === values.against);
if (release === undefined) throw new Error(`--against must be one of ${RELEASES.join(', ')}`);
const DISK = { streams: 10_000, appends: 10 };
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));

interface Work {
  readonly name: string;
  readonly inFlight: number;
  readonly prepare?: (client: GraveyarClient) => Promise<unknown>;
  readonly call: (client: GraveyarClient) => Promise<unknown>;
}

interface Store {
  readonly version: string;
  readonly pid: number;
  readonly client: GraveyarClient;
  readonly session: CqlConnection;
}

const anyStream = (): string => streamIdOf(randomInt(streams));
const create = (events: number): Work['call'] => {
  return (client) => client.append(`order-${randomUUID()}`, newEvents(events), { expectedVersion: 'no-stream' });
};
/** Loads come first, while both stores have the same events. */
const WORKS: readonly Work[] = [
  { name: 'loads', inFlight: 64, call: (client) => client.readStream(anyStream()).toArray() },
  { name: 'old streams', inFlight: 1024, call: (client) => client.append(anyStream(), newEvents(1)) },
  { name: 'new streams', inFlight: 1024, call: create(1) },
  { name: 'lone appends', inFlight: 1, call: create(1) },
  { name: 'appends of 100', inFlight: 32, call: create(100) },
  // From the first deletion on, each decision also needs the retention of its stream.
  {
    name: 'new, after a deletion',
    inFlight: 1024,
    prepare: (client) => client.deleteStream(anyStream()),
    call: create(1),
  },
];

const directory = await temporaryDirectory();
const ring = await startRing(directory.path, 'direct', { size: 1 });
const databasePid = childUsage()[0]?.pid ?? 0;
try {
  await using cleanup = new AsyncDisposableStack();
  const stores = [await open('this', MAIN, cleanup), await open(release, checkOutRelease(release).main, cleanup)];
  const ratios: Record<string, number> = {};
  for (const work of WORKS) if (only.test(work.name)) ratios[work.name] = await compare(work, stores);
  if (only.test('disk')) await measureDisk(await open('disk', MAIN, cleanup, 0));
  console.log(JSON.stringify(ratios));
} finally {
  await ring.stop();
  await directory.remove();
}

/** Fills a keyspace with streams of one event, and then starts a server with empty caches. */
async function open(version: string, main: string, cleanup: AsyncDisposableStack, count = streams): Promise<Store> {
  const keyspace = `bench_${version}`;
  const flags = [...(await ring.init(keyspace)), '--port', String(await freePorts(1))];
  const session = cleanup.adopt(await ring.connect(keyspace), (own) => own.close());
  await fill(databaseTables(session, 'main'), 0, count, 1);
  const server = await startServerProcess({ main, dataDirectory: 'unused', flags });
  cleanup.defer(async () => {
    await server.stop();
  });
  return { version, pid: server.pid, session, client: cleanup.use(new GraveyarClient(server.address, DEADLINE)) };
}

/** Prints the medians of each store, and returns the ratio of their rates. */
async function compare(work: Work, stores: readonly Store[]): Promise<number> {
  for (const { client } of stores) await work.prepare?.(client);
  const of = await inTurns(stores, { rounds, warmsUp: true }, (store) => measure(work, store));
  for (const store of stores) {
    const [rates, costs] = [column(of(store), 'rate'), column(of(store), 'cost')];
    const medianOf = (name: string): number => Number(median(costs.map((cost) => cost.get(name) ?? 0)).toPrecision(3));
    const each = Object.fromEntries(Array.from(costs[0]?.keys() ?? [], (name) => [name, medianOf(name)]));
    console.log(JSON.stringify({ work: work.name, version: store.version, median: median(rates), rates, each }));
  }
  return medianRatio(column(of(nth(stores, 0)), 'rate'), column(of(nth(stores, 1)), 'rate'));
}

/** Returns the calls per second, and by how much one call raises each counter. */
async function measure({ inFlight, call }: Work, store: Store): Promise<{ rate: number; cost: Map<string, number> }> {
  const before = await countersOf(store);
  let calls = 0;
  const rate = await perSecond(async () => {
    ({ calls } = await repeat(inFlight, forMillis(millis), () => call(store.client)));
    await store.client.readAll({ direction: 'backwards', limit: 1 }).toArray();
    return calls;
  });
  // Otherwise the compactions that this store has caused would slow down the other store.
  const isIdle = async () => (await store.session.read('SELECT * FROM system_views.sstable_tasks', [])).length === 0;
  while (!(await isIdle())) await pause(500);
  const after = Object.entries(await countersOf(store));
  return { rate, cost: new Map(after.map(([name, value]) => [name, (value - (before[name] ?? 0)) / calls])) };
}

async function countersOf({ session, pid }: Store): Promise<Record<string, number>> {
  const sum = async (column: string, view: string): Promise<number> => {
    const rows = await session.read(`SELECT keyspace_name, ${column} FROM system_views.${view}`, []);
    const own = rows.filter((row) => row['keyspace_name'] === session.keyspace);
    return own.reduce((total, row) => total + numberIn(row, column), 0);
  };
  const { user, system } = process.cpuUsage();
  return {
    requests: await sum('request_count', 'clients'),
    partitionsRead: await sum('count', 'local_read_latency'),
    partitionsWritten: await sum('count', 'local_write_latency'),
    databaseMicros: 1000 * treeCpuMillis(databasePid),
    serverMicros: 1000 * treeCpuMillis(pid),
    clientMicros: user + system,
  };
}

/** Prints the bytes of an event in each compacted table. Each event is an append of its own. */
async function measureDisk({ client, session }: Store): Promise<void> {
  const ids = Array.from({ length: DISK.streams }, () => `order-${randomUUID()}`);
  const events = DISK.streams * DISK.appends;
  await repeat(1024, upTo(events), (n) => client.append(nth(ids, n % ids.length), newEvents(1)));
  await client.readAll({ direction: 'backwards', limit: 1 }).toArray();
  const node = nth(ring.nodes, 0);
  for (const command of ['flush', 'compact']) await node.nodetool(command, session.keyspace);
  const tables = Object.entries(await tableBytes(node, session.keyspace));
  const each = Object.fromEntries(tables.map(([table, bytes]) => [table, Math.round(bytes / events)]));
  console.log(JSON.stringify({ work: 'disk', events, each }));
}
