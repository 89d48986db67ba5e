// A client that opens as many calls as it can leaves slots for others at the same address.
import { afterEach, describe, expect, it } from 'vitest';
import { STALLED_MILLIS } from '../../../src/grpc/calls/limits/stalled-calls.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { framed } from '../../support/grpc/framed.ts';
import { connectRaw, RawStream } from '../../support/grpc/raw-stream.ts';
import { nth } from '../../support/nth.ts';

const MiB = 1024 * 1024;
const CALLS_MAX = 288;
const SMALL_CALLS_MAX = 32;
const RESOURCE_EXHAUSTED = 8;

const release: (() => unknown)[] = [];
afterEach(async () => {
  for (const each of release.splice(0).reverse()) await each();
});

async function start(callsMax = CALLS_MAX): Promise<Awaited<ReturnType<typeof startService>>> {
  const budget = (name: string): ByteBudget => new ByteBudget(name, 100 * MiB);
  const memory = { requests: budget('requests'), responses: budget('responses'), requestBytesMax: MiB };
  const service = await startService({ memory: { ...memory, callsMax } });
  release.push(service.stop);
  return service;
}

/** Begins more calls on a new connection than it may have. Only subscriptions send a request. */
async function takePlaces(service: Awaited<ReturnType<typeof start>>, method: string): Promise<RawStream[]> {
  const greedy = await connectRaw(service.address);
  release.push(() => greedy.destroy());
  const calls = Array.from({ length: CALLS_MAX }, () => {
    const call = new RawStream(greedy, method);
    if (method === 'Subscribe') call.stream.end(framed(Buffer.of(0x12, 0)));
    return call;
  });
  const refusals: string[] = [];
  for (const { stream } of calls) {
    stream.once('response', (headers) => {
      if (Number(headers['grpc-status']) === RESOURCE_EXHAUSTED) refusals.push(String(headers['grpc-message']));
    });
  }
  // The calls of a connection begin in order, and this one is answered with or without a slot.
  const last = new RawStream(greedy, 'grpc.health.v1.Health/Check');
  last.stream.end(framed(Buffer.alloc(0)));
  await last.status;
  await eventually('a refusal', () => refusals.length > 0);
  expect(decodeURI(nth(refusals, 0))).toContain('fewer from one connection');
  return calls;
}

describe('calls of one connection', () => {
  it('leave slots for others', async () => {
    const service = await start();
    await takePlaces(service, 'Subscribe');
    expect(service.server.liveCalls).toBe(Math.ceil((CALLS_MAX * 7) / 9));
    const appended = await service.client({ deadlineMillis: 10_000 }).append('s', [{ type: 't' }]);
    expect(appended).toMatchObject({ firstPosition: 0 });
  });
});

describe('a call that waits for its request', () => {
  it('keeps its slot when another connection has only used up its own share', async () => {
    const service = await start();
    const session = await connectRaw(service.address);
    release.push(() => session.destroy());
    const slow = new RawStream(session, 'grpc.health.v1.Health/Check');
    await eventually('the call to begin', () => service.server.liveCalls === 1);
    const began = performance.now();
    await eventually('the call to count as stalled', () => performance.now() - began > STALLED_MILLIS);
    await takePlaces(service, 'AppendEvent');
    slow.stream.end(framed(Buffer.alloc(0)));
    expect(await slow.status).toMatchObject({ code: 0 });
  });
});

describe('calls of several connections', () => {
  it.each(['Subscribe', 'AppendSession', 'AppendEvent'])('of %s leave slots for a new client', async (method) => {
    const service = await start();
    for (let count = 0; count < 3; count++) await takePlaces(service, method);
    const appended = await service.client({ deadlineMillis: 10_000 }).append('s', [{ type: 't' }]);
    expect(appended).toMatchObject({ firstPosition: 0 });
  });

  it.each([
    ['subscribe', 'Subscribe', Buffer.of(0x12, 0)],
    ['send no request', 'AppendEvent', null],
    ['take no response', 'grpc.health.v1.Health/Check', Buffer.alloc(0)],
  ])('that have few calls each and %s do not keep appends out', async (_, method, request) => {
    const service = await start(SMALL_CALLS_MAX);
    for (let count = 0; count < SMALL_CALLS_MAX; count++) {
      const session = await connectRaw(service.address, { initialWindowSize: 0 });
      release.push(() => session.destroy());
      const { stream } = new RawStream(session, method);
      if (request !== null) stream.end(framed(request));
      // The server answers pings in order with the frames before them.
      await new Promise((resolve) => session.ping(resolve));
    }
    const appended = await service.client({ deadlineMillis: 10_000 }).append('s', [{ type: 't' }]);
    expect(appended).toMatchObject({ firstPosition: 0 });
  });

  it('are limited if clients keep them open after refusal', async () => {
    const service = await start();
    const calls = [...(await takePlaces(service, 'AppendSession')), ...(await takePlaces(service, 'AppendSession'))];
    const open = (): number => calls.filter(({ stream }) => !stream.closed).length;
    await expect.poll(open).toBe(service.server.liveCalls + CALLS_MAX / 4);
  });

  it('that stream leave slots for the appends of a client with many subscriptions', async () => {
    const service = await start();
    const client = service.client({ deadlineMillis: 10_000 });
    const over = new AbortController();
    release.push(() => over.abort());
    for (let count = 0; count < 10; count++) {
      void Array.fromAsync(client.subscribe({}, { signal: over.signal })).catch(() => undefined);
    }
    await eventually('its subscriptions to be served', () => service.server.liveCalls === 10);
    for (let count = 0; count < 3; count++) await takePlaces(service, 'Subscribe');
    // The first is a unary call, and the others try to share one.
    const appended = await Promise.all([0, 1, 2].map(() => client.append('s', [{ type: 't' }])));
    expect(appended.map(({ firstPosition }) => firstPosition).sort()).toEqual([0, 1, 2]);
  });
});
