// Subscribers and consumers that wait for the next event keep neither the last one nor their
// request in memory.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it, onTestFinished } from 'vitest';
import { ConsumerGroups } from '../../../src/jobs/consumer-groups/consumer-groups.ts';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { eventually } from '../../support/eventually.ts';
import { framed } from '../../support/grpc/framed.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { connectRaw, RawStream } from '../../support/grpc/raw-stream.ts';
import { encodeFields, pathOf, sampleCalls } from '../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../support/kurrent/sample-calls.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';

const MiB = 1024 * 1024;
const STREAMS = 16;

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

function bufferMiB(): number {
  collect();
  return process.memoryUsage().arrayBuffers / MiB;
}

const compatible = (method: string): string => pathOf(method).slice(1);

const REQUESTS: [string, (stream: string) => Fields][] = [
  ['Subscribe', (stream) => ({ 1: { 1: stream } })],
  ['graveyar.v1.ConsumerGroups/Consume', (stream) => ({ 1: stream, 3: 10 })],
  [compatible('Streams/Read'), (stream) => ({ 1: { 1: { 1: { 3: stream }, 3: {} }, 6: {}, 8: {} } })],
  [compatible('PersistentSubscriptions/Read'), (stream) => ({ 1: { 1: { 3: stream }, 2: 'g', 3: 5 } })],
];

async function start() {
  const store = await MemoryStore.open();
  const pipeline = createPipeline(store, { subscribe: { memory: new ByteBudget('responses', 64 * MiB) } });
  const groups = new ConsumerGroups({ pipeline, store });
  const service = await startService({ pipeline, groups, more: kurrentMethods });
  const session = await connectRaw(service.address);
  onTestFinished(async () => {
    session.destroy();
    await groups.stop();
    await service.stop();
  });
  const client = service.client();
  /** Begins the subscriber of this number. Resolves with its stream, and a count of its bytes. */
  const subscribe = async (method: string, request: (stream: string) => Fields, at: number) => {
    const stream = `s${at}`;
    await client.groups.create(stream, { stream });
    const create = new RawStream(session, compatible('PersistentSubscriptions/Create'));
    create.stream.end(framed(encodeFields(sampleCalls(stream)['PersistentSubscriptions/Create']?.[0] ?? {})));
    await create.status;
    let received = 0;
    const call = new RawStream(session, method).stream.on('data', (chunk: Buffer) => (received += chunk.length));
    call.write(framed(encodeFields(request(stream))));
    await eventually('it to be live', () => received > 0 && pipeline.subscriptions.gauges().attached > at);
    return { stream, received: () => received };
  };
  return { client, subscribe };
}

it.each(REQUESTS)('%s', async (method, request) => {
  const { client, subscribe } = await start();
  const event = { type: 't', data: Buffer.alloc(MiB) };
  const before = bufferMiB();
  for (let at = 0; at < STREAMS; at++) {
    const { stream, received } = await subscribe(method, request, at);
    await client.append(stream, [event]);
    await eventually('the event', () => received() > MiB);
  }
  // The store has one copy of each event.
  await expect.poll(() => bufferMiB() - before, { timeout: 10_000 }).toBeLessThan(1.5 * STREAMS);
});

it.each(REQUESTS)("%s keeps no slab of Node's buffer pool for its request", async (method, request) => {
  const { subscribe } = await start();
  const slabs: WeakRef<ArrayBufferLike>[] = [];
  for (let at = 0; at < STREAMS; at++) {
    // A busy server fills a slab between two subscribers.
    const full = Buffer.allocUnsafe(1).buffer;
    let slab = full;
    while (slab === full) slab = Buffer.allocUnsafe(1024).buffer;
    slabs.push(new WeakRef(slab));
    await subscribe(method, request, at);
  }
  const alive = (): number => {
    collect();
    return slabs.filter((slab) => slab.deref() !== undefined).length;
  };
  await expect.poll(alive, { timeout: 10_000 }).toBeLessThan(STREAMS / 2);
});
