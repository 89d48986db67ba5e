/**
 * Compares AppendEvent over gRPC with an empty grpc-js handler: the same client process sends the
 * same request to both, alternating within one run. Prints one JSON line for each workload:
 * appends/s, mean, p50 and p99 in milliseconds, and the ratio to the empty handler.
 *
 * Usage: node test/bench/grpc/append.ts [seconds per measurement]
 *   [server module: immediate-server.ts (default) or local-server.ts]
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { Client, credentials } from '@grpc/grpc-js';
import { AppendEventRequest, EventStoreService } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { column, forMillis, inTurns, median, percentiles, timeCalls } from '../measure.ts';

const seconds = Number(process.argv[2] ?? 3);
const module = process.argv[3] ?? 'immediate-server.ts';
const ROUNDS = 2;
const payload = Buffer.alloc(256, 'x');

async function start(file: string, ...flags: string[]): Promise<{ port: number; stop: () => void }> {
  const child = spawn(process.execPath, [...flags, fileURLToPath(new URL(file, import.meta.url))], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const [line] = (await once(child.stdout, 'data')) as [Buffer];
  return { port: Number(line.toString()), stop: () => child.stdin.end() };
}

const path = EventStoreService.appendEvent.path;
const identity = (bytes: Buffer): Buffer => bytes;

function request(): Buffer {
  const event = {
    id: randomUUID(),
    type: 'bench',
    data: payload,
    contentType: '',
    metadata: Buffer.alloc(0),
    tags: [],
  };
  return Buffer.from(
    AppendEventRequest.encode({
      streamId: `bench-${Math.floor(Math.random() * 1000)}`,
      events: [event],
      expectedVersion: undefined,
    }).finish(),
  );
}

function append(client: Client): Promise<void> {
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(path, identity, identity, request(), (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}

const empty = await start('empty-handler.ts');
const ours = await start(
  module,
  ...(process.env['PROFILE'] === undefined ? [] : ['--cpu-prof', '--cpu-prof-dir=/tmp/grpc-prof']),
);
const clients = [empty.port, ours.port].map((port) => new Client(`127.0.0.1:${port}`, credentials.createInsecure()));
for (const inFlight of [1, 64, 1024]) {
  const of = await inTurns(clients, { rounds: ROUNDS, warmsUp: true }, (client) =>
    timeCalls(inFlight, forMillis(seconds * 1000), () => append(client)),
  );
  const rounds = clients.map((client) => column(of(client), 'latencies'));
  const [emptyRate = NaN, rate = NaN] = rounds.map((own) => median(column(own, 'length')) / seconds);
  const latencies = rounds[1]?.at(-1) ?? [];
  const at = percentiles(latencies);
  console.log(
    JSON.stringify({
      workload: `append unary, ${inFlight} in flight`,
      appendsPerSecond: Math.round(rate),
      meanMillis: Number((latencies.reduce((sum, value) => sum + value, 0) / latencies.length).toFixed(3)),
      p50Millis: Number(at(0.5).toFixed(3)),
      p99Millis: Number(at(0.99).toFixed(3)),
      emptyPerSecond: Math.round(emptyRate),
      ratio: Number((rate / emptyRate).toFixed(3)),
    }),
  );
}
for (const client of clients) client.close();
empty.stop();
ours.stop();
