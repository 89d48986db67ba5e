/**
 * Measures consumer groups. Prints one JSON object a line.
 *
 * - Throughput: events per second that one consumer group handles and acknowledges, for each
 *   strategy and number of consumers. Beside them, in the same round: a plain subscription to the
 *   same events, and a durable pull consumer of NATS JetStream with explicit acknowledgement. Three
 *   members each.
 * - Idle: the append rate of a pipeline with 10,000 idle consumer groups, relative to none. Rates
 *   are per second of processor time.
 *
 * Usage: `npm run bench:groups -- --events 200000 --rounds 3 [--without-nats]`
 */
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { GroupStrategy } from '../../../src/client/index.ts';
import { DEFAULT_GROUP_SETTINGS } from '../../../src/domain/consumer-group.ts';
import { ConsumerGroups } from '../../../src/groups/consumer-groups.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';
import { append } from '../../support/events.ts';
import { startNats } from '../peers/nats.ts';
import { startMembers } from '../three-members.ts';
import { consumeStream, fillStream } from './jet-stream.ts';

const { values } = parseArgs({
  options: {
    events: { type: 'string', default: '200000' },
    rounds: { type: 'string', default: '3' },
    'without-nats': { type: 'boolean', default: false },
    // Every line is JSON already.
    json: { type: 'boolean', default: true },
  },
});
const events = Number(values.events);
const rounds = Number(values.rounds);
const STRATEGIES: readonly GroupStrategy[] = ['ordered', 'round-robin'];
const CONSUMERS = [1, 4, 16];
const STREAMS = 10_000;
const BATCH = 10;
const DATA = Buffer.alloc(256, 'x');
const IDLE_GROUPS = 10_000;
const IDLE_MILLIS = 3_000;

function median(rates: readonly number[] = []): number {
  return rates.toSorted((a, b) => a - b)[Math.floor(rates.length / 2)] ?? NaN;
}

function ratio(rate: number, other: number): number | null {
  return Number.isNaN(other) ? null : Number((rate / other).toFixed(3));
}

async function fill(client: GraveyarClient): Promise<void> {
  const session = client.session({ window: 64 });
  for (let n = 0; n < events; n += BATCH) {
    await session.ready();
    // Batches of different streams, so that the events of a stream lie far apart.
    const batch = Array.from({ length: BATCH }, () => ({ id: randomUUID(), type: 'bench', data: DATA }));
    void session.append(`stream-${(n / BATCH) % STREAMS}`, batch);
  }
  await session.close();
}

async function subscribe(client: GraveyarClient): Promise<number> {
  const started = performance.now();
  let count = 0;
  for await (const message of client.subscribe({}).messages()) {
    if (message.kind === 'events') count += message.events.length;
    if (count >= events) break;
  }
  return count / ((performance.now() - started) / 1000);
}

async function consume(address: string, strategy: GroupStrategy, consumers: number): Promise<number> {
  const clients = Array.from({ length: consumers }, () => new GraveyarClient(address));
  const [client] = clients;
  if (client === undefined) throw new Error('there must be a consumer');
  await client.groups.create('bench', {
    settings: { strategy, consumersMax: consumers, inFlightMax: 1000, bufferEvents: 10_000 },
  });
  const enough = new AbortController();
  const started = performance.now();
  let handled = 0;
  const handle = (): void => {
    handled += 1;
    if (handled === events) enough.abort();
  };
  const workers = clients.map((one) => one.consume('bench', handle, { concurrency: 500, signal: enough.signal }));
  await Promise.all(workers.map(({ finished }) => finished));
  const rate = handled / ((performance.now() - started) / 1000);
  await client.groups.delete('bench');
  for (const one of clients) one.close();
  return rate;
}

const rates = new Map<string, number[]>();
function note(what: string, rate: number): void {
  rates.set(what, [...(rates.get(what) ?? []), rate]);
}

async function measureOurs(): Promise<void> {
  const own = await startMembers(3);
  try {
    const { address } = await own.cluster.leader();
    const client = new GraveyarClient(address);
    await fill(client);
    await subscribe(client);
    for (let round = 0; round < rounds; round++) {
      note('subscription', await subscribe(client));
      for (const strategy of STRATEGIES) {
        for (const consumers of CONSUMERS) {
          note(`${strategy} ${consumers}`, await consume(address, strategy, consumers));
        }
      }
    }
    client.close();
  } finally {
    await own.remove();
  }
}

async function measureNats(): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'graveyar-groups-'));
  const nats = await startNats(directory);
  try {
    await fillStream(nats.address, events);
    for (let round = 0; round < rounds; round++) {
      for (const consumers of CONSUMERS)
        note(`nats ${consumers}`, await consumeStream(nats.address, events, consumers));
    }
  } finally {
    await nats.end();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Appends per second of processor time. */
async function appendRate(groups: number): Promise<number> {
  const store = await MemoryStore.open();
  const pipeline = createPipeline(store);
  const all = new ConsumerGroups({ pipeline, store });
  const { signal } = new AbortController();
  const source = { kind: 'all', filter: null, includeSystem: false } as const;
  for (let n = 0; n < groups; n++) {
    const group = { name: `idle-${n}`, source, start: { kind: 'end' }, settings: DEFAULT_GROUP_SETTINGS } as const;
    await all.create({ ...group, id: randomUUID() }, signal);
  }
  const before = process.threadCpuUsage();
  const end = performance.now() + IDLE_MILLIS;
  let [appends, next] = [0, 0];
  const work = async (): Promise<void> => {
    for (; performance.now() < end; appends++) await pipeline.append(append(`s-${next % STREAMS}`, [next++]), signal);
  };
  await Promise.all(Array.from({ length: 256 }, work));
  const { user, system } = process.threadCpuUsage(before);
  await all.stop();
  await pipeline.stop();
  await store.close();
  return appends / ((user + system) / 1e6);
}

if (!values['without-nats']) await measureNats();
await measureOurs();
for (const strategy of STRATEGIES) {
  for (const consumers of CONSUMERS) {
    const rate = median(rates.get(`${strategy} ${consumers}`));
    const eventsPerSecond = Math.round(rate);
    const ratioToSubscription = ratio(rate, median(rates.get('subscription')));
    const ratioToJetStream = ratio(rate, median(rates.get(`nats ${consumers}`)));
    console.log(JSON.stringify({ strategy, consumers, eventsPerSecond, ratioToSubscription, ratioToJetStream }));
  }
}
await appendRate(0);
for (let round = 0; round < rounds; round++) {
  note('without groups', await appendRate(0));
  note('idle groups', await appendRate(IDLE_GROUPS));
}
const idle = median(rates.get('idle groups'));
const ratioToNone = ratio(idle, median(rates.get('without groups')));
console.log(JSON.stringify({ idleGroups: IDLE_GROUPS, appendsPerCpuSecond: Math.round(idle), ratioToNone }));
