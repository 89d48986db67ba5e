// Large, incomplete, slow and compressed requests stay within the memory budget, and so do the
// responses of sessions.
import type { ClientHttp2Session } from 'node:http2';
import { gzipSync } from 'node:zlib';
import { afterEach, describe, expect, it } from 'vitest';
import { StoreError } from '../../../src/domain/errors.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { AppendEventRequest, AppendSessionRequest } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { eventId } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { framed } from '../../support/grpc/framed.ts';
import { connectRaw, RawStream } from '../../support/grpc/raw-stream.ts';
import { openSession } from '../../support/grpc/raw-session.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { scriptedPipeline } from '../../support/pipeline/scripted-pipeline.ts';

const KiB = 1024;
const OK = 0;
const RESOURCE_EXHAUSTED = 8;

let count = 0;
function append(bytes: number): AppendEventRequest {
  const event = { id: eventId(++count), type: 't', contentType: '', metadata: Buffer.alloc(0), tags: [] };
  return { streamId: `s-${count}`, events: [{ ...event, data: Buffer.alloc(bytes) }], expectedVersion: undefined };
}
const message = (bytes: number): Uint8Array => AppendEventRequest.encode(append(bytes)).finish();

let service: GrpcService | null = null;
let session: ClientHttp2Session | null = null;
afterEach(async () => {
  session?.destroy();
  await service?.stop();
  service = null;
});

async function start(limit: number, clock = new ManualClock()) {
  const requests = new ByteBudget('requests', limit);
  service = await startService({
    clock,
    memory: { requests, responses: new ByteBudget('responses', limit), requestBytesMax: 4 * KiB * KiB, callsMax: 100 },
  });
  const connected = await connectRaw(service.address);
  session = connected;
  const call = (method = 'AppendEvent', headers = {}): RawStream => new RawStream(connected, method, headers);
  return { service, requests, clock, call };
}

describe('arriving requests', () => {
  it('are counted from their first bytes and wait for memory; small ones are not counted', async () => {
    const { service: running, requests, call } = await start(1_000 * KiB);
    const large = framed(message(300 * KiB));
    const half = large.length / 2;
    const first = call();
    first.stream.write(large.subarray(0, half));
    await eventually('the first to be counted', () => requests.used > 600 * KiB);
    const second = call();
    second.stream.end(framed(message(300 * KiB)));
    await eventually('the second to wait', () => requests.waiting === 1);
    await running.client().append('small', [{ type: 't' }]);
    expect(requests.waiting).toBe(1);
    first.stream.end(large.subarray(half));
    expect([await first.status, await second.status]).toMatchObject([{ code: OK }, { code: OK }]);
    await eventually('all memory to be released', () => requests.used === 0);
  });

  it('are rejected when they arrive too slowly while others wait', async () => {
    const { requests, clock, call } = await start(1_000 * KiB);
    const unfinished = framed(message(400 * KiB)).subarray(0, 100);
    const slow = call();
    slow.stream.write(unfinished);
    await eventually('the slow one to be counted', () => requests.used > 0);
    clock.advance(30_000);
    const next = call();
    next.stream.write(unfinished);
    await eventually('the next to wait', () => requests.waiting === 1);
    clock.advance(1_999);
    expect(requests.waiting).toBe(1);
    clock.advance(1);
    expect(await slow.status).toMatchObject({
      code: RESOURCE_EXHAUSTED,
      message: expect.stringContaining('slowly') as string,
    });
    expect(requests.waiting).toBe(0);
    next.stream.destroy();
    await eventually('all memory to be released', () => requests.used === 0);
  });

  it('are rejected after waiting ten seconds', async () => {
    const { requests, clock, call } = await start(1_000 * KiB);
    requests.charge(1_000 * KiB);
    const late = call();
    late.stream.write(framed(message(400 * KiB)).subarray(0, 100));
    await eventually('it to wait', () => requests.waiting === 1);
    clock.advance(9_999);
    expect(requests.waiting).toBe(1);
    clock.advance(1);
    expect(await late.status).toMatchObject({
      code: RESOURCE_EXHAUSTED,
      message: expect.stringContaining('waited') as string,
    });
    requests.release(1_000 * KiB);
    expect(requests.used).toBe(0);
  });

  it('release their memory when the caller goes away', async () => {
    const { requests, call, service: running } = await start(1_000 * KiB);
    for (let round = 0; round < 20; round++) {
      const stream = call(round % 2 === 0 ? 'AppendEvent' : 'AppendSession').stream;
      stream.write(framed(message(300 * KiB)).subarray(0, 70 * KiB));
      await eventually('the message to be counted', () => requests.used > 0);
      stream.destroy();
      await eventually('its memory to be released', () => requests.used === 0);
    }
    await eventually('the calls to end', () => running.server.liveCalls === 0);
  });

  it('of a session are counted until they are answered', async () => {
    const { requests, call } = await start(1_000 * KiB);
    const { stream, status } = call('AppendSession');
    for (let correlationId = 1; correlationId <= 10; correlationId++) {
      stream.write(
        framed(AppendSessionRequest.encode({ correlationId, append: append(200 * KiB), appends: [] }).finish()),
      );
    }
    stream.end();
    expect(await status).toMatchObject({ code: OK });
    await eventually('all memory to be released', () => requests.used === 0);
  });
});

describe('responses of a session', () => {
  it('are counted only until the client has received them', async () => {
    const responses = new ByteBudget('responses', 1_000 * KiB);
    // With its details, this answer has more than 6 KiB.
    const error = new StoreError('STREAM_NOT_FOUND', '\u6c34'.repeat(1_024), { streamId: 's' });
    service = await startService({
      pipeline: scriptedPipeline({ append: () => Promise.reject(error) }),
      memory: {
        requests: new ByteBudget('requests', 1_000 * KiB),
        responses,
        requestBytesMax: KiB * KiB,
        callsMax: 100,
      },
    });
    const raw = openSession(service);
    raw.ask(1);
    await eventually('the answer', () => raw.answers.length === 1);
    await eventually('its memory to be released', () => responses.used === 0);
    raw.call.end();
    expect(await raw.ended).toBeNull();
  });
});

describe('compressed requests', () => {
  const gzip = { 'grpc-encoding': 'gzip' };

  it('are accepted within the budget, counted by their maximum inflated size', async () => {
    const { requests, call } = await start(5_000 * KiB);
    const { stream, status } = call('AppendEvent', gzip);
    stream.end(framed(gzipSync(message(1_000 * KiB)), true));
    expect(await status).toMatchObject({ code: OK });
    await eventually('all memory to be released', () => requests.used === 0);
  });

  it('are rejected beyond it, before they are inflated', async () => {
    const { requests, call } = await start(5_000 * KiB);
    const bomb = framed(gzipSync(Buffer.alloc(4_000 * KiB)), true);
    const calls = Array.from({ length: 10 }, () => {
      const each = call('AppendEvent', gzip);
      each.stream.end(bomb);
      return each.status;
    });
    const codes = (await Promise.all(calls)).map(({ code }) => code);
    expect(codes.filter((code) => code === RESOURCE_EXHAUSTED).length).toBeGreaterThan(5);
    await eventually('all memory to be released', () => requests.used === 0);
  });
});
