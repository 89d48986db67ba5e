/**
 * Measures consumer groups. Prints one JSON object a line.
 *
 * - Throughput: events per second that one consumer group handles and acknowledges, for each
 *   strategy and number of consumers. Beside them, in the same round: a plain subscription to the
 *   same events, and a durable pull consumer of NATS JetStream with explicit acknowledgement. Three
 *   members each.
 * - Idle: the append rate of a server with 10,000 idle consumer groups, relative to none.
 *
 * Usage: `npm run bench -- groups --events 200000 --rounds 3 --in-a-row 10 [--without-nats]
 * [--without-idle]`. `--in-a-row`: how many consecutive events belong to one stream.
 */
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { GroupStrategy } from '../../../src/client/index.ts';
import { column, inTurns, median } from '../measure.ts';
import { startNats } from '../peers/nats.ts';
import { startMembers } from '../three-members.ts';
import { measureIdleGroups } from './idle-groups.ts';
import { consumeStream, fillStream } from './jet-stream.ts';

const { values } = parseArgs({
  options: {
    events: { type: 'string', default: '200000' },
    rounds: { type: 'string', default: '3' },
    'without-nats': { type: 'boolean', default: false },
    'without-idle': { type: 'boolean', default: false },
    'in-a-row': { type: 'string', default: '10' },
    // Every line is JSON already.
    json: { type: 'boolean', default: true },
  },
});
const events = Number(values.events);
const rounds = Number(values.rounds);
const inARow = Number(values['in-a-row']);
const STRATEGIES: readonly GroupStrategy[] = ['ordered', 'round-robin'];
const CONSUMERS = [1, 4, 16];
const CASES = STRATEGIES.flatMap((strategy) => CONSUMERS.map((consumers) => ({ strategy, consumers })));
const STREAMS = 10_000;
/** Ten times the defaults. */
const FAST = { inFlightMax: 1_000, bufferEvents: 10_000, checkpointEvents: 10_000 };
const DATA = Buffer.alloc(256, 'x');

function ratio(rate: number, other: number): number | null {
  return Number.isNaN(other) ? null : Number((rate / other).toFixed(3));
}

async function fill(client: GraveyarClient): Promise<void> {
  const session = client.session({ window: 512 });
  for (let n = 0; n < events; n += inARow) {
    await session.ready();
    const batch = Array.from({ length: inARow }, () => ({ id: randomUUID(), type: 'bench', data: DATA }));
    void session.append(`stream-${(n / inARow) % STREAMS}`, batch);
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
    settings: { strategy, consumersMax: consumers, ...FAST },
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

async function measureOurs() {
  const own = await startMembers(3);
  try {
    const { address } = await own.cluster.leader();
    using client = new GraveyarClient(address);
    await fill(client);
    await subscribe(client);
    return await inTurns(['subscription', ...CASES] as const, { rounds }, (one) =>
      one === 'subscription' ? subscribe(client) : consume(address, one.strategy, one.consumers),
    );
  } finally {
    await own.remove();
  }
}

async function measureNats() {
  const directory = mkdtempSync(join(tmpdir(), 'graveyar-groups-'));
  const nats = await startNats(directory);
  try {
    await fillStream(nats.address, events);
    return await inTurns(CONSUMERS, { rounds }, (consumers) => consumeStream(nats.address, events, consumers));
  } finally {
    await nats.end();
    rmSync(directory, { recursive: true, force: true });
  }
}

const natsOf = values['without-nats'] ? null : await measureNats();
const ratesOf = await measureOurs();
for (const one of CASES) {
  const rate = median(ratesOf(one));
  const nats = natsOf?.(one.consumers) ?? [];
  const ratioToSubscription = ratio(rate, median(ratesOf('subscription')));
  const ratioToJetStream = ratio(rate, median(column(nats, 'settled')));
  const ratioToJetStreamDeliveries = ratio(rate, median(column(nats, 'delivered')));
  const ratios = { ratioToSubscription, ratioToJetStream, ratioToJetStreamDeliveries };
  console.log(JSON.stringify({ ...one, eventsPerSecond: Math.round(rate), ...ratios }));
}
if (!values['without-idle']) console.log(JSON.stringify(await measureIdleGroups()));
