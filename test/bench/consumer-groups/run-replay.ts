/**
 * `npm run bench -- replay [--events 100000] [--bytes 200] [--streams 20000] [--members 1]
 * [--webhook]`: parks all events of a consumer group, lists them, and replays them. Meanwhile, it
 * times new events of another stream, and the rate of another consumer group. The leader is killed
 * half way. It fails unless the replay is complete and in order.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { eventually } from '../../support/eventually.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { pause } from '../../support/within.ts';
import { treeCpuMillis } from '../child-usage.ts';
import { repeat } from '../measure.ts';

const { values } = parseArgs({
  options: {
    events: { type: 'string', default: '100000' },
    bytes: { type: 'string', default: '200' },
    streams: { type: 'string', default: '20000' },
    members: { type: 'string', default: '1' },
    webhook: { type: 'boolean', default: false },
  },
});
const [events, streams] = [Number(values.events), Number(values.streams)];
const PATIENCE_MILLIS = 600_000;
const WORKER = { concurrency: 50 };

/** An old event has a number, and a new one the time at which it was sent. */
interface Data {
  readonly n?: number;
  readonly sentAt?: number;
}

const handled = new Set<number>();
const state = { misordered: 0, newEvents: 0, longestWaitMillis: 0 };

function handle({ n, sentAt = 0 }: Data): void {
  if (n === undefined) {
    state.newEvents += 1;
    state.longestWaitMillis = Math.max(state.longestWaitMillis, Math.round(performance.now() - sentAt));
    return;
  }
  if (n >= streams && !handled.has(n - streams)) state.misordered += 1;
  handled.add(n);
}

const receiver = createServer((request, response) => {
  json(request).then(
    (body) => {
      for (const { data } of body as { data: Data }[]) handle(data);
      response.end();
    },
    () => response.destroy(),
  );
});
await once(receiver.listen(0, '127.0.0.1'), 'listening');
const directory = await temporaryDirectory();
writeFileSync(`${directory.path}/key`, 'k'.repeat(32));
const flags = ['--webhook-allow', '127.0.0.1', '--webhook-key-file', `${directory.path}/key`];
const cluster = await startCluster(directory.path, Number(values.members), { flags });
const client = cluster.client();
try {
  await parkAll();
  const pid = (await cluster.leader()).process?.pid ?? 0;
  const before = treeCpuMillis(pid);
  const listed = await Array.fromAsync(client.groups.parked('g'), ({ id }) => id);
  assert.equal(listed.length, events);
  console.log(JSON.stringify({ ...values, listingCpuSeconds: (treeCpuMillis(pid) - before) / 1000 }));
  await replay();
} finally {
  receiver.close();
  await cluster.stop();
  await directory.remove();
}

async function parkAll(): Promise<void> {
  const text = 'x'.repeat(Number(values.bytes));
  const session = client.session();
  for (let n = 0; n < events; n++) {
    await session.ready();
    void session.append(`order-${n % streams}`, [{ type: 'placed', data: { n, text } }]);
  }
  await session.close();
  await client.groups.create('g', { settings: { retriesMax: 0, parkedPolicy: 'continue' } });
  const failure = new Error('the database is down');
  const worker = client.consume('g', () => Promise.reject(failure), { ...WORKER, onError: () => ({ action: 'park' }) });
  const isParked = async (): Promise<boolean> =>
    pause(500).then(async () => (await client.groups.get('g')).parked === events);
  await eventually('all events to be parked', isParked, PATIENCE_MILLIS);
  await worker.stop();
}

/** The events per second of a new consumer group during the work, or until it has handled all. */
async function neighbourRate(name: string, work: () => Promise<void>): Promise<number> {
  await client.groups.create(name);
  const began = performance.now();
  let [count, lastAt] = [0, began];
  const countOne = (): void => {
    if (count < events) [count, lastAt] = [count + 1, performance.now()];
  };
  const worker = client.consume(name, countOne, WORKER);
  await work();
  await worker.stop();
  return Math.round((1000 * count) / (lastAt - began));
}

async function replay(): Promise<void> {
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  if (values.webhook) await client.groups.setWebhook('g', { url, secret: `whsec_${'A'.repeat(32)}`, batchMax: 20 });
  const worker = values.webhook ? null : client.consume('g', (event) => handle(event.json() as Data), WORKER);
  const alone = await neighbourRate('alone', () => pause(4000));
  const began = performance.now();
  const sendNew = async (): Promise<void> => {
    const { newEvents } = state;
    await client.append('new', [{ type: 'placed', data: { sentAt: performance.now() } }]);
    await eventually('the new event', () => state.newEvents > newEvents);
    await pause(100);
  };
  const sending = repeat(1, () => handled.size < events / 2, sendNew);
  assert.equal(await client.groups.replay('g'), events);
  const beside = await neighbourRate('beside', () => sending.then(() => undefined));
  const { longestWaitMillis } = state;
  const leader = await cluster.leader();
  await leader.kill();
  await leader.start();
  await eventually('the replay to end', () => handled.size === events, PATIENCE_MILLIS);
  const replaySeconds = Math.round(performance.now() - began) / 1000;
  await worker?.stop();
  assert.equal(state.misordered, 0);
  console.log(JSON.stringify({ replaySeconds, longestWaitMillis, neighbour: { alone, beside } }));
}
