/**
 * Compares a webhook with a bare HTTP client against the same receiver. Prints one JSON object a
 * line. The bare client sends one prepared and signed request again and again, with as many
 * connections as the webhook. It reads, encodes and stores nothing.
 *
 * Usage: `npm run bench -- webhooks --events 200000 --rounds 3`. Single requests get a fifth of the
 * events. The receiver `verify` uses the published packages, and `parse` only parses the JSON.
 */
import type { ChildProcess } from 'node:child_process';
import { createSecretKey, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../../src/client/index.ts';
import { DEFAULT_WEBHOOK } from '../../../src/domain/consumer-group.ts';
import { signedRequest } from '../../../src/jobs/webhooks/cloud-events.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { SECRET } from '../../support/webhooks/verify.ts';
import { startReceiverProcess, webhookFlags } from '../../support/webhooks/webhook-life.ts';
import { pause } from '../../support/within.ts';
import { treeCpuMillis } from '../child-usage.ts';
import { column, inTurns, median, repeat, upTo } from '../measure.ts';

const { values } = parseArgs({
  options: {
    events: { type: 'string', default: '200000' },
    rounds: { type: 'string', default: '3' },
    // Every line is JSON already.
    json: { type: 'boolean', default: true },
  },
});
const EVENTS = Number(values.events);
const STREAMS = 10_000;
const IN_A_ROW = 10;
/** These are the settings of the benchmark of consumer groups. */
const FAST = { inFlightMax: 1_000, bufferEvents: 10_000, checkpointEvents: 10_000 };
/** The data has 256 bytes. */
const DATA = { order: 1234567, items: [{ sku: 'A-1', count: 2, price: 19.99 }], note: 'x'.repeat(181) };
const EVENT = { type: 'bench', data: Buffer.from(JSON.stringify(DATA)), contentType: 'application/json' };

async function fill(client: GraveyarClient): Promise<void> {
  const session = client.session({ window: 512 });
  for (let n = 0; n < EVENTS; n += IN_A_ROW) {
    await session.ready();
    void session.append(
      `stream-${(n / IN_A_ROW) % STREAMS}`,
      Array.from({ length: IN_A_ROW }, () => ({ ...EVENT })),
    );
  }
  await session.close();
}

async function bare(port: number, batch: number, count: number): Promise<void> {
  const createdAt = Date.now() * 1000;
  const event = {
    ...EVENT,
    metadata: Buffer.alloc(0),
    tags: [],
    streamId: 'stream-1000',
    revision: 1,
    position: count,
    createdAt,
  };
  const events = Array.from({ length: batch }, () => ({ ...event, id: randomUUID() }));
  const { body, headers } = signedRequest(events, batch > 1, [createSecretKey(SECRET.slice(6), 'base64')], createdAt);
  const agent = new Agent({ keepAlive: true });
  const all = [...headers, 'host', '127.0.0.1', 'content-length', String(body.length)];
  const options = { host: '127.0.0.1', port, method: 'POST', agent, headers: all };
  const send = () =>
    new Promise((resolve) => request(options, (answer) => answer.resume().on('end', resolve)).end(body));
  await repeat(DEFAULT_WEBHOOK.requestsMax, upTo(count / batch), send);
  agent.destroy();
}

async function push(
  { groups }: GraveyarClient,
  receiver: ChildProcess,
  port: number,
  batchMax: number,
  count: number,
): Promise<void> {
  const webhook = { url: `http://127.0.0.1:${port}`, secret: SECRET, batchMax };
  // Polling the status all the time would make the server count the lag again and again.
  const arrived = once(receiver, 'message');
  receiver.send(count);
  await groups.create('bench', { after: count === EVENTS ? null : EVENTS - count - 1, settings: FAST, webhook });
  await arrived;
  while (((await groups.get('bench')).settledUntil ?? 0) < EVENTS - 1) await pause(10);
}

const directory = await temporaryDirectory();
const server = await startServerProcess({
  dataDirectory: `${directory.path}/data`,
  flags: webhookFlags(directory.path),
});
const client = new GraveyarClient(server.address);
try {
  await fill(client);
  for (const mode of ['verify', 'parse']) {
    const [port = 0] = await freePorts(1);
    const receiver = await startReceiverProcess(port, mode);
    for (const batch of [1, 100]) {
      const count = batch === 1 ? EVENTS / 5 : EVENTS;
      /** Returns the events per second, and the processor time of each process for one event. */
      const measure = async (work: () => Promise<void>): Promise<number[]> => {
        const own = ({ user, system } = process.cpuUsage()): number => (user + system) / 1000;
        const read = (): number[] => [
          performance.now(),
          own(),
          treeCpuMillis(server.pid),
          treeCpuMillis(receiver.pid ?? 0),
        ];
        const before = read();
        await work();
        const [elapsed = 0, ...micros] = read().map((millis, at) => (1000 * (millis - (before[at] ?? 0))) / count);
        return [1e6 / elapsed, ...micros];
      };
      await bare(port, batch, count / 5);
      const theirs = () => measure(() => bare(port, batch, count));
      const ours = async (): Promise<number[]> => {
        const figures = await measure(() => push(client, receiver, port, batch, count));
        await client.groups.delete('bench');
        return figures;
      };
      const roundsOf = await inTurns([theirs, ours], { rounds: Number(values.rounds) }, (side) => side());
      const of = (side: typeof ours, at: number): number => Number(median(column(roundsOf(side), at)).toFixed(1));
      const rates = {
        bare: of(theirs, 0),
        webhook: of(ours, 0),
        ratio: Number((of(ours, 0) / of(theirs, 0)).toFixed(2)),
      };
      const cpuMicros = {
        bare: of(theirs, 1),
        server: of(ours, 2),
        receiverOfBare: of(theirs, 3),
        receiverOfServer: of(ours, 3),
      };
      console.log(JSON.stringify({ receiver: mode, batch, ...rates, cpuMicros }));
    }
    receiver.kill();
  }
} finally {
  client.close();
  await server.stop();
  await directory.remove();
}
