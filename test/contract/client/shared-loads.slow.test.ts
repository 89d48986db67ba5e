// Concurrent short reads share a call to the server, but behave like calls of their own.
import { Server, ServerCredentials } from '@grpc/grpc-js';
import type { ServerDuplexStream, ServerWritableStream, ServiceError } from '@grpc/grpc-js';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { DeadlineExceededError, GraveyarClient } from '../../../src/client/index.ts';
import type { ClientOptions, ReadStreamOptions } from '../../../src/client/index.ts';
import { UNANSWERED_MAX } from '../../../src/client/read/own-calls.ts';
import { LOAD_SILENCE_MILLIS, UNSHARED_MILLIS } from '../../../src/client/read/shared-loads.ts';
import { StoreError } from '../../../src/domain/errors.ts';
import { UNSENT_BYTES_MAX } from '../../../src/grpc/native/load-call.ts';
import type { EventPipeline } from '../../../src/pipeline/event-pipeline.ts';
import { noCallObserver } from '../../../src/runtime/telemetry/call-observer.ts';
import { EventStoreService, ReadStreamRequest } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import type { LoadRequest, LoadResponse } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const streams = (count: number): string[] => Array.from({ length: count }, (_, at) => `s-${at}`);
const events = (count: number, data: string) =>
  Array.from({ length: count }, () => ({ type: 't', data, tags: [data] }));

/** A connected client whose next read is not its first. */
async function start(options: ClientOptions = {}) {
  const calls: string[] = [];
  const observer = { ...noCallObserver, callStarted: (method: string) => void calls.push(method.split('/')[1] ?? '') };
  const service = await startService({ observer });
  onTestFinished(() => service.stop());
  // Its time stands still, so that a busy machine makes no read look single or late.
  const clock = Object.assign(new ManualClock(), { micros: Date.now() * 1000 });
  const sdk = service.client({ discover: false, clock, ...options });
  await Promise.all(streams(4).map((stream) => sdk.append(stream, events(2, stream))));
  await sdk.readStream('s-0').toArray();
  calls.length = 0;
  const load = async (stream: string, how?: ReadStreamOptions) =>
    (await sdk.readStream(stream, how).toArray()).map((event) => `${event.text()}@${event.revision}`);
  return { ...service, calls, sdk, clock, load };
}

/** Replaces the loads of the server. `real` makes the load. */
function intercept(
  pipeline: EventPipeline,
  instead: (
    streamId: string,
    real: () => ReturnType<EventPipeline['loadStream']>,
  ) => ReturnType<EventPipeline['loadStream']>,
): void {
  const real = pipeline.loadStream.bind(pipeline);
  pipeline.loadStream = (read, signal) => instead(read.streamId, () => real(read, signal));
}

describe('reads that are made together', () => {
  it('share one call, and get each its own events', async () => {
    const { sdk, calls, load } = await start();
    const wanted = Array.from({ length: 3_000 }, (_, at) => `s-${at % 4}`);
    const loaded = await Promise.all(wanted.map((stream) => load(stream)));
    expect(loaded).toEqual(wanted.map((stream) => [`${stream}@0`, `${stream}@1`]));
    expect(await load('s-1', { direction: 'backwards', limit: 1 })).toEqual(['s-1@1']);
    expect(await load('s-1', { from: 2 })).toEqual([]);
    const tagged = await sdk
      .readAll({ filter: { kind: 'query', query: { items: [{ types: [], tags: ['s-2'] }] } } })
      .toArray();
    expect(tagged.map(({ streamId }) => streamId)).toEqual(['s-2', 's-2']);
    expect(calls).toEqual(['LoadUnordered']);
  });

  it.each([
    ['a missing stream', 'none', {}],
    ['an invalid name', '', {}],
    ['another store', 's-0', { store: { clusterId: 'other', lineage: 'other' } }],
    ['a position in the future', 's-0', { consistency: { atLeastPosition: 1_000 } }],
  ])('fail each for itself, like a single call: %s', async (_name, stream, how) => {
    const { client, calls, load } = await start();
    const shown = (error: unknown): unknown => {
      const { cause, ...fields } = error as Error;
      return [(error as Error).message, fields, (cause as ServiceError).code];
    };
    const [shared, other] = await Promise.all([load(stream, how).catch(shown), load('s-1')]);
    expect([other.length, calls]).toEqual([2, ['LoadUnordered']]);
    expect(shared).toEqual(await client({ discover: false }).readStream(stream, how).toArray().catch(shown));
    expect(calls).toEqual(['LoadUnordered', 'ReadStream']);
  });

  it('take turns between members, and share a call at each', async () => {
    const members = [await start(), await start()];
    const clock = Object.assign(new ManualClock(), { micros: Date.now() * 1000 });
    using client = new GraveyarClient(
      members.map(({ address }) => address),
      { discover: false, clock },
    );
    // A member gets its first read only after its health check.
    await eventually('a shared call at each member', async () => {
      await client.readStream('s-0').toArray();
      return members.every(({ calls }) => calls.includes('LoadUnordered'));
    });
    const before = members.map(({ calls }) => [...calls]);
    const loads = members.map(({ pipeline }) => vi.spyOn(pipeline, 'loadStream'));
    for (let n = 0; n < 10; n++) await client.readStream('s-0').toArray();
    expect(loads.map(({ mock }) => mock.calls.length)).toEqual([5, 5]);
    expect(members.map(({ calls }) => calls)).toEqual(before);
  });

  it('leave a long stream to a call of its own', async () => {
    const { sdk, calls, load } = await start();
    await sdk.append('long', events(1_000, 'x'.repeat(200)));
    calls.length = 0;
    expect((await Promise.all([load('long'), load('s-1')])).map(({ length }) => length)).toEqual([1_000, 2]);
    expect(calls).toEqual(['LoadUnordered', 'ReadStream']);
  });

  it('are given up each for itself, and hold up no other', async () => {
    const { pipeline, clock, load, calls } = await start();
    const gate = Promise.withResolvers<null>();
    let held = 0;
    intercept(pipeline, async (streamId, real) => {
      if (streamId === 's-0' && ++held > 0) await gate.promise;
      return real();
    });
    const abort = new AbortController();
    const [kept, aborted] = [load('s-0'), load('s-0', { signal: abort.signal })];
    const late = load('s-0', { deadlineMillis: 300 });
    await eventually('all to arrive', () => held === 3);
    expect(await load('s-1')).toHaveLength(2);
    abort.abort(new Error('no longer needed'));
    await expect(aborted).rejects.toThrow('no longer needed');
    clock.advance(300);
    await expect(late).rejects.toThrow(DeadlineExceededError);
    gate.resolve(null);
    expect(await kept).toHaveLength(2);
    expect(calls).toEqual(['LoadUnordered']);
  });

  it('make calls of their own when slow reads fill the shared one', async () => {
    const { pipeline, clock, load, calls } = await start();
    let held = 0;
    intercept(pipeline, (streamId, real) => (streamId === 's-0' && ++held > 0 ? new Promise(() => undefined) : real()));
    const slow = Promise.all(streams(256).map(() => load('s-0')));
    await eventually('all to arrive', () => held === 256);
    const quick = load('s-1');
    clock.advance(LOAD_SILENCE_MILLIS - 1);
    expect(calls).toEqual(['LoadUnordered']);
    clock.advance(1);
    expect([await quick, (await slow).length]).toEqual([['s-1@0', 's-1@1'], 256]);
  });

  it('make a bounded number of calls after a silence, and share one again', async () => {
    const { pipeline, clock, load, calls } = await start();
    await load('s-1');
    const silence = Promise.withResolvers<undefined>();
    let held = 0;
    intercept(pipeline, (_, real) => (held++ < 256 ? silence.promise.then(real) : real()));
    const loads = Promise.all(streams(5000).map(() => load('s-0')));
    await eventually('the shared call to fill', () => held === 256);
    clock.advance(LOAD_SILENCE_MILLIS);
    silence.resolve(undefined);
    expect(await loads).toEqual(Array(5000).fill(['s-0@0', 's-0@1']));
    const own = calls.filter((method) => method === 'ReadStream').length;
    expect(own).toBeGreaterThanOrEqual(UNANSWERED_MAX);
    expect(own).toBeLessThan(2 * UNANSWERED_MAX);
  });

  it('are retried each for itself', async () => {
    const { pipeline, client } = await start();
    const sdk = client({ discover: false, firstBackoffMillis: 5 });
    await sdk.readStream('s-0').toArray();
    let refusals = 2;
    intercept(pipeline, (_, real) =>
      refusals-- > 0 ? Promise.reject(new StoreError('NOT_SERVING', 'not now', { reason: 'test' })) : real(),
    );
    const loaded = await Promise.all(streams(4).map((stream) => sdk.readStream(stream).toArray()));
    expect(loaded.flat().map(({ streamId }) => streamId)).toEqual(streams(4).flatMap((stream) => [stream, stream]));
    expect(refusals).toBeLessThan(0);
  });

  it('end with their client, and leave no call open when it is idle', async () => {
    const { pipeline, sdk, server, clock, load } = await start();
    await load('s-0');
    clock.advance(250);
    await eventually('the calls to end', () => server.liveCalls === 0);
    await load('s-0');
    const arrived = Promise.withResolvers<null>();
    intercept(pipeline, () => new Promise(() => arrived.resolve(null)));
    const held = load('s-0');
    await arrived.promise;
    sdk.close();
    await expect(held).rejects.toMatchObject({ code: 'CLOSED' });
  });
});

describe('LoadUnordered', () => {
  async function call(...messages: LoadRequest[]) {
    const service = await start();
    for (let n = 0; n < 4; n++) await service.sdk.append('big', [{ type: 't', data: Buffer.alloc(16 * 1024) }]);
    const { path, requestSerialize, responseDeserialize } = EventStoreService.loadUnordered;
    const duplex = service.raw().client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    for (const message of messages) duplex.write(message);
    return (await duplex.end().toArray()) as LoadResponse[];
  }
  const loads = (count: number, streamId: string): LoadRequest => ({
    loads: Array.from({ length: count }, (_, correlationId) => ({
      correlationId,
      read: { $case: 'stream', stream: { ...ReadStreamRequest.decode(Buffer.alloc(0)), streamId } },
    })),
  });

  it('greets, and answers generated code until the half-close', async () => {
    const [greeting, ...rest] = await call(
      loads(256, 's-0'),
      { loads: [{ correlationId: 7, read: undefined }] },
      loads(256, 's-1'),
    );
    const results = rest.flatMap(({ answers }) => answers.map(({ result }) => result));
    expect(greeting).toEqual({ answers: [] });
    expect(results.filter((result) => result?.$case === 'events' && result.events.events.length === 2)).toHaveLength(
      512,
    );
    expect(results.filter((result) => result?.$case === 'failure')).toMatchObject([{ failure: { code: 3 } }]);
  });

  it('refuses a longer list, and a larger message', async () => {
    await expect(call(loads(257, 's-0'))).rejects.toThrow(/loads.*257.*256/u);
    await expect(call(loads(64, 'x'.repeat(1_024)))).rejects.toThrow(/at most 65536 bytes/u);
  });

  it('keeps a bounded amount of answers for a client', async () => {
    const answers = (await call(loads(256, 'big'))).flatMap((response) => response.answers);
    const given = answers.filter(({ result }) => result?.$case === 'events').length;
    expect(given).toBeGreaterThanOrEqual(UNSENT_BYTES_MAX / (65 * 1024) - 1);
    expect(answers.filter(({ result }) => result?.$case === 'tooLong')).toHaveLength(256 - given);
  });
});

describe.each([
  ['a proxy that does not route shared loads', false],
  ['a proxy that forwards nothing of an open call', true],
])('with %s', (_name, hangs) => {
  it('reads are calls of their own, and try again to share later', async () => {
    const running = new Server();
    let [reads, shared] = [0, 0];
    const { readStream, loadUnordered } = EventStoreService;
    running.addService(
      { readStream, loadUnordered },
      {
        readStream: (call: ServerWritableStream<unknown, unknown>) => void (reads++, call.end()),
        loadUnordered: (call: ServerDuplexStream<unknown, unknown>) => {
          shared++;
          if (!hangs) call.emit('error', { code: 12 });
        },
      },
    );
    const port = await new Promise<number>((resolve) => {
      running.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, bound) => resolve(bound));
    });
    onTestFinished(() => running.forceShutdown());
    const clock = Object.assign(new ManualClock(), { micros: Date.now() * 1000 });
    const client = new GraveyarClient(`127.0.0.1:${port}`, { discover: false, clock });
    onTestFinished(() => client.close());
    await client.readStream('s').toArray();
    const round = async (sharedCalls: number): Promise<void> => {
      const before = shared;
      const all = Promise.all(streams(10).map((stream) => client.readStream(stream).toArray()));
      await eventually('the shared call', () => shared === sharedCalls);
      if (hangs && shared > before) clock.advance(LOAD_SILENCE_MILLIS);
      await all;
    };
    await round(1);
    clock.advance(UNSHARED_MILLIS - 1);
    await round(1);
    clock.advance(1);
    await round(2);
    expect(reads).toBe(31);
  });
});
