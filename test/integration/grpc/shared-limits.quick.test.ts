// A refusal by a limit that all clients share counts for its holder, and the log names the holder.
import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { DEFAULT_APPEND_OPTIONS } from '../../../src/pipeline/append/append-options.ts';
import type { AppendOptions } from '../../../src/pipeline/append/append-options.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { eventId } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { framed } from '../../support/grpc/framed.ts';
import { connectRaw, RawStream } from '../../support/grpc/raw-stream.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { encodeFields, pathOf } from '../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../support/kurrent/sample-calls.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';

const KiB = 1024;
const RESOURCE_EXHAUSTED = 8;

/** Starts a server whose clients differ by their library. */
async function start(options: Parameters<typeof serviceOfTest>[0] = {}) {
  const clock = new ManualClock();
  const lines: unknown[] = [];
  const logger = { ...silentLogger, warn: (_: string, fields: unknown) => void lines.push(fields) };
  const service = await serviceOfTest({ clock, logger, more: kurrentMethods, ...options });
  const session = await connectRaw(service.address);
  onTestFinished(() => session.destroy());
  const open = (library: string, method: string) => new RawStream(session, method, { 'user-agent': library });
  const call = (library: string, method: string, message: Fields): RawStream => {
    const raw = open(library, method);
    raw.stream.write(framed(encodeFields(message)));
    return raw;
  };
  const blamed = () =>
    service.server.handlers.context
      .listClients('m')
      .clients.filter(({ refusals }) => refusals > 0)
      .map(({ library, refusals }) => [library, refusals]);
  return { service, clock, lines, open, call, blamed };
}

const append = (n: number, bytes = 0): Fields => ({ 1: `s${n}`, 2: { 1: eventId(n), 2: 't', 3: 'x'.repeat(bytes) } });
const conditional = (n: number, bytes = 0): Fields => ({ 1: append(n, bytes), 2: { 1: { 1: { 2: 'tag' } } } });

/** Starts a server on a store with history, in which no search for a condition ends. */
async function startStalled(options: Partial<AppendOptions>) {
  const store = await MemoryStore.open();
  const earlier = createPipeline(store);
  await (await serviceOfTest({ pipeline: earlier })).client().append('old', [{ type: 't', tags: ['tag'] }]);
  await earlier.stop();
  const stalled = Promise.withResolvers<undefined>();
  let waiting = 0;
  const wait = () => {
    waiting += 1;
    return stalled.promise;
  };
  store.loadQuery = () => wait().then(() => null);
  const stallsQueue = options.admission !== undefined;
  const pipeline = createPipeline(store, {
    append: { ...options, ...(stallsQueue && { nextTurn: wait }) },
    clock: new ManualClock(),
  });
  const appending = pipeline.append.bind(pipeline);
  let asked = 0;
  pipeline.append = (...given) => {
    asked += 1;
    return appending(...given);
  };
  const scene = await start({ pipeline });
  onTestFinished(() => stalled.resolve(undefined));
  return { ...scene, pipeline, held: () => (stallsQueue ? asked : waiting) };
}

const { admission, conditions } = DEFAULT_APPEND_OPTIONS;
it.each([
  ['appends in the queue', { admission: { ...admission, appendsMax: 3 } }, 'AppendEvent', append],
  ['appends with a condition', { conditions: { ...conditions, appendsMax: 3 } }, 'AppendTransaction', conditional],
])('blames the client with the most %s', async (_, options, method, message) => {
  const { call, held, blamed, lines } = await startStalled(options);
  call('victim', method, message(1, 9 * KiB));
  for (const n of [2, 3]) call('holder', method, message(n));
  await eventually('the limit to be reached', () => held() === 3);
  expect(await call('victim', method, message(4)).stream.end().toArray()).toEqual([]);
  expect(blamed()).toEqual([['holder', 1]]);
  expect(lines).toMatchObject([{ library: 'holder', held: 2 }]);
});

it.each([
  ['in the queue', { admission: { ...admission, bytesMax: 16 * KiB } }, 'AppendEvent', append],
  ['with a condition', { conditions: { ...conditions, bytesMax: 16 * KiB } }, 'AppendTransaction', conditional],
])('blames the client with the most bytes of appends %s', async (_, options, method, message) => {
  const { call, held, blamed, lines } = await startStalled(options);
  call('holder', method, message(1, 9 * KiB));
  for (const n of [2, 3]) call('victim', method, message(n));
  await eventually('the appends to wait', () => held() === 3);
  await call('victim', method, message(4, 9 * KiB))
    .stream.end()
    .toArray();
  expect(blamed()).toEqual([['holder', 1]]);
  expect(lines).toMatchObject([{ library: 'holder' }]);
});

it('blames no client if a job has filled most of the append queue', async () => {
  const { pipeline, call, held, blamed, lines } = await startStalled({ admission: { ...admission, appendsMax: 3 } });
  const job = { streams: [], condition: null };
  const stop = new AbortController();
  const jobs = Promise.allSettled([pipeline.append(job, stop.signal), pipeline.append(job, stop.signal)]);
  call('victim', 'AppendEvent', append(1));
  await eventually('the limit to be reached', () => held() === 3);
  await call('victim', 'AppendEvent', append(2)).stream.end().toArray();
  stop.abort();
  await jobs;
  expect(blamed()).toEqual([]);
  expect(lines).toEqual([{ held: 2, reason: expect.stringContaining('the append queue is full') as string }]);
});

async function startWithMemory() {
  const [requests, responses] = [new ByteBudget('requests', 1000 * KiB), new ByteBudget('responses', 1000 * KiB)];
  const memory = { requests, responses, requestBytesMax: 1000 * KiB, callsMax: 100 };
  return { requests, ...(await start({ memory, workers: null })) };
}

it('blames the client whose requests fill the memory, for a request that has waited in vain', async () => {
  const { requests, clock, call, blamed, lines, service } = await startWithMemory();
  const arrived = Promise.withResolvers<undefined>();
  service.pipeline.append = (_, signal) => {
    arrived.resolve(undefined);
    return once(signal, 'abort').then(() => []);
  };
  call('holder', 'AppendEvent', append(1, 400 * KiB));
  await arrived.promise;
  const victim = call('victim', 'AppendEvent', append(2, 200 * KiB));
  await eventually('the request to wait', () => requests.waiting === 1);
  clock.advance(10_000);
  expect((await victim.status).code).toBe(RESOURCE_EXHAUSTED);
  expect(blamed()).toEqual([['holder', 1]]);
  expect(lines).toMatchObject([{ library: 'holder' }]);
});

it('does not blame a request for memory that no call accounts for', async () => {
  const { requests, call, blamed, lines } = await startWithMemory();
  requests.charge(1000 * KiB);
  const items = Array.from({ length: 32 }, (_, item) => ({ 1: Array.from({ length: 32 }, (_, n) => `${item}-${n}`) }));
  const victim = call('victim', 'Subscribe', { 2: { 1: { 5: { 1: items } } } });
  victim.stream.end();
  expect((await victim.status).code).toBe(RESOURCE_EXHAUSTED);
  expect(blamed()).toEqual([]);
  expect(lines).toEqual([{ held: 1000 * KiB, reason: expect.stringContaining('memory for requests') as string }]);
});

it('blames a client that holds memory with a request that arrives too slowly', async () => {
  const { requests, clock, open, call, blamed } = await startWithMemory();
  const holder = open('holder', 'AppendEvent');
  holder.stream.write(framed(encodeFields(append(1, 400 * KiB))).subarray(0, KiB));
  await eventually('the memory to be reserved', () => requests.used > 0);
  call('victim', 'AppendEvent', append(2, 200 * KiB));
  await eventually('the request to wait', () => requests.waiting === 1);
  clock.advance(2_000);
  expect((await holder.status).code).toBe(RESOURCE_EXHAUSTED);
  expect(blamed()).toEqual([['holder', 1]]);
});

it.each<[string, string, (stream: string) => Fields]>([
  ['our API', 'graveyar.v1.ConsumerGroups/Consume', (stream) => ({ 1: `${stream}::g` })],
  ["KurrentDB's API", pathOf('PersistentSubscriptions/Read').slice(1), (name) => ({ 1: { 1: { 3: name }, 2: 'g' } })],
])('blames the consumers of each full consumer group, in %s', async (_, method, join) => {
  const { service, call, blamed, lines } = await start();
  for (const stream of ['a', 'b']) {
    await service.client().groups.create(`${stream}::g`, { stream, settings: { consumersMax: 1 } });
    await once(call(`holder of ${stream}`, method, join(stream)).stream, 'data');
    await call('victim', method, join(stream)).stream.toArray();
  }
  expect(blamed().sort()).toEqual([
    ['holder of a', 1],
    ['holder of b', 1],
  ]);
  expect(lines).toMatchObject([{ library: 'holder of a' }, { library: 'holder of b' }]);
});

// Only Linux has more than one loopback address by default.
it.runIf(process.platform === 'linux')('names the address with the most connections when it refuses one', async () => {
  const { service, call, lines } = await start({ connectionsMax: 1 });
  await call('holder', 'ListStreams', {}).stream.end().toArray();
  await once(connect({ port: service.port, host: '127.0.0.1', localAddress: '127.0.0.2' }).resume(), 'close');
  expect(lines).toMatchObject([{ holder: '127.0.0.1', held: 1 }]);
});
