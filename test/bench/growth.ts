/**
 * `npm run bench -- growth`: compares the cost of a large store of three members with that of an
 * empty one. Measures single appends and batches before and after filling the store, by rate and by
 * the members' processor time. Also records the members' memory while filling, and the restart time
 * of a follower. Prints one JSON line.
 *
 * npm run bench -- growth [--events 5000000] [--seconds 10]
 */
import { randomUUID } from 'node:crypto';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../src/client/index.ts';
import { childUsage, totalCpuMillis } from './child-usage.ts';
import { ourAppend } from './peers/prepared-requests.ts';
import { measureCalls } from './peers/raw-http2.ts';
import { measureSession } from './peers/our-batches.ts';
import type { ClusterNode } from '../support/processes/cluster-processes.ts';
import { startMembers } from './three-members.ts';

const { values } = parseArgs({
  options: { events: { type: 'string', default: '5000000' }, seconds: { type: 'string', default: '10' } },
});
const events = Number(values.events);
const millis = Number(values.seconds) * 1000;
const BATCH_EVENTS = 100;
const BATCHES_IN_FLIGHT = 16;
const STREAMS = 10_000;
const PAYLOAD = Buffer.alloc(256, 'x');
/** Code that has not run yet is slow in any store. */
const WARM_UP_MILLIS = 10_000;
const LOOKS = 10;
const TRIES_MAX = 10;
const RESTART_MILLIS = 300_000;

interface Cost {
  readonly perSecond: number;
  /** Of all members together. */
  readonly cpuMicros: number;
}

/** Runs `load`, which resolves with its rate per second. */
async function costOf(load: () => Promise<number>): Promise<Cost> {
  const before = totalCpuMillis(childUsage());
  const started = performance.now();
  const perSecond = await load();
  const seconds = (performance.now() - started) / 1000;
  const cpuMillis = totalCpuMillis(childUsage()) - before;
  return { perSecond, cpuMicros: Math.round((cpuMillis * 1000) / (perSecond * seconds)) };
}

async function measure(address: string, run: number): Promise<{ unary: Cost; batches: Cost }> {
  const call = ourAppend(run);
  const load = { inFlight: 64, connections: 1, warmUpMillis: 0 };
  await measureCalls(address, call, { ...load, millis: WARM_UP_MILLIS });
  const unary = await costOf(async () => (await measureCalls(address, call, { ...load, millis })).perSecond);
  const batches = await costOf(() => measureSession([address], { eventsEach: BATCH_EVENTS, inFlight: 32, millis }));
  return { unary, batches };
}

/** Appends until the store has `events` events. Prints the members' memory from time to time. */
async function fill(addresses: readonly string[]): Promise<number[]> {
  const client = new GraveyarClient(addresses);
  const session = client.session({ window: BATCHES_IN_FLIGHT });
  const resident: number[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next * BATCH_EVENTS < events) {
      const n = next++;
      const batch = Array.from({ length: BATCH_EVENTS }, () => ({ id: randomUUID(), type: 'growth', data: PAYLOAD }));
      await untilTaken(() => session.append(`growth-${n % STREAMS}`, batch));
      if (n % Math.ceil(events / BATCH_EVENTS / LOOKS) !== 0) continue;
      resident.push(Math.max(...childUsage().map(({ residentBytes }) => residentBytes)));
      console.error(`${n * BATCH_EVENTS} events, at most ${Math.round((resident.at(-1) ?? 0) / 2 ** 20)} MiB a member`);
    }
  };
  await Promise.all(Array.from({ length: BATCHES_IN_FLIGHT }, worker));
  await session.close();
  client.close();
  return resident;
}

/** Retries while the machine is too busy, which is safe because the event ids stay the same. */
async function untilTaken(append: () => Promise<unknown>): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      await append();
      return;
    } catch (error) {
      if (tries === TRIES_MAX) throw error;
    }
  }
}

/** Seconds until a stopped member answers a read again without help from others. */
async function restart(member: ClusterNode): Promise<number> {
  await member.stop();
  const started = performance.now();
  await member.start();
  for (;;) {
    const client = new GraveyarClient(member.address, { deadlineMillis: 1_000 });
    try {
      await client.readAll({ direction: 'backwards', limit: 1 }).toArray();
      return (performance.now() - started) / 1000;
    } catch (error) {
      if (performance.now() - started > RESTART_MILLIS) throw error;
    } finally {
      client.close();
    }
  }
}

function ratio(a: number, b: number): number {
  return Math.round((a / b) * 100) / 100;
}

/** Ratios above 1 mean that the large store is better. */
function compare(small: Cost, large: Cost): object {
  return {
    empty: small,
    full: large,
    rateRatio: ratio(large.perSecond, small.perSecond),
    cpuRatio: ratio(small.cpuMicros, large.cpuMicros),
  };
}

const { cluster, remove } = await startMembers(3);
try {
  const { address } = await cluster.leader();
  const empty = await measure(address, 1);
  const residentBytes = await fill(cluster.nodes.map((node) => node.address));
  const full = await measure((await cluster.leader()).address, 2);
  const leader = await cluster.leader();
  const follower = cluster.nodes.find((member) => member !== leader);
  if (follower === undefined) throw new Error('there is no follower');
  const restartSeconds = await restart(follower);
  console.log(
    JSON.stringify({
      bench: 'growth',
      events,
      eventBytes: PAYLOAD.length,
      unaryAt64: compare(empty.unary, full.unary),
      batchesOf100: compare(empty.batches, full.batches),
      residentMiB: residentBytes.map((bytes) => Math.round(bytes / 2 ** 20)),
      restartSeconds: Math.round(restartSeconds * 10) / 10,
    }),
  );
} finally {
  await remove();
}
