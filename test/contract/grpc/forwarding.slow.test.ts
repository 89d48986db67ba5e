// What a follower does with appends: which it forwards to the leader, and which it refuses.
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { Metadata, status } from '@grpc/grpc-js';
import type { ClientDuplexStream, ServiceError } from '@grpc/grpc-js';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { errorFromFailure } from '../../../src/client/error-from-status.ts';
import { appendMessage } from '../../../src/client/new-event.ts';
import { StoreError } from '../../../src/domain/errors.ts';
import {
  AppendEventRequest,
  AppendEventResponse,
  AppendSessionRequest,
  AppendSessionResponse,
} from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { eventually } from '../../support/eventually.ts';
import { failure } from '../../support/grpc/grpc-service.ts';
import type { RawClient, RawFailure } from '../../support/grpc/grpc-service.ts';
import { holdingPipeline, resultAt } from '../../support/pipeline/scripted-pipeline.ts';
import { elect, sdk, server } from '../../support/grpc/elected-servers.ts';

afterEach(() => {
  vi.unstubAllEnvs();
});

const append = appendMessage('s', [{ type: 't' }]);
const request = Buffer.from(AppendEventRequest.encode(append).finish());

/** Opens a session of a plain gRPC client, whose messages are bytes. */
function sessionOf(raw: RawClient): ClientDuplexStream<Buffer, Buffer> {
  const same = (bytes: Buffer): Buffer => bytes;
  return raw.client.makeBidiStreamRequest('/graveyar.v1.EventStore/AppendSession', same, same, new Metadata());
}

function requiringLeader(): Metadata {
  const metadata = new Metadata();
  metadata.set('graveyar-require-leader', 'true');
  return metadata;
}

/** Appends as a plain gRPC client, with metadata. */
function appendWith(raw: RawClient, values: Record<string, string>, millis = 10_000): Promise<Buffer | RawFailure> {
  const metadata = new Metadata();
  for (const [key, value] of Object.entries(values)) metadata.set(key, value);
  const same = (bytes: Buffer): Buffer => bytes;
  return new Promise((resolve) => {
    const path = '/graveyar.v1.EventStore/AppendEvent';
    raw.client.makeUnaryRequest(
      path,
      same,
      same,
      request,
      metadata,
      { deadline: Date.now() + millis },
      (error, answer) => {
        resolve(error === null ? (answer ?? Buffer.alloc(0)) : failure(error));
      },
    );
  });
}

function codeOf(outcome: Buffer | RawFailure): number {
  return Buffer.isBuffer(outcome) ? status.OK : outcome.code;
}

describe('an append at a follower', () => {
  it('is forwarded to the leader', async () => {
    const [a, b] = [await server(), await server()];
    elect(a, b);
    const answer = await appendWith(b.raw(), {});
    expect(Buffer.isBuffer(answer) && AppendEventResponse.decode(answer)).toEqual(resultAt(0));
    expect([a.appends, b.appends]).toEqual([1, 0]);
  });

  it('is forwarded directly, even if the environment has a proxy', async () => {
    const [a, b] = [await server(), await server()];
    elect(a, b);
    const raw = b.raw();
    vi.stubEnv('https_proxy', 'http://127.0.0.1:1');
    expect(Buffer.isBuffer(await appendWith(raw, {}))).toBe(true);
  });

  it('is refused with the address of the leader if the client requires the leader', async () => {
    const [a, b] = [await server(), await server()];
    elect(a, b);
    expect(await appendWith(b.raw(), { 'graveyar-require-leader': 'true' })).toMatchObject({
      info: { code: 'NOT_LEADER', details: { notLeader: { leaderId: '1', endpoint: a.address } } },
    });
    expect([a.appends, b.appends]).toEqual([0, 0]);
  });

  it('that requires the leader waits briefly for an election, and is then redirected at once', async () => {
    const [one, leader] = [await server(), await server()];
    const refused = appendWith(one.raw(), { 'graveyar-require-leader': 'true' });
    await eventually('the call to wait', () => one.waiting.length > 0);
    elect(leader, one);
    expect(await refused).toMatchObject({ info: { details: { notLeader: { endpoint: leader.address } } } });
    // The member itself becomes the leader.
    const own = await server();
    const taken = appendWith(own.raw(), { 'graveyar-require-leader': 'true' });
    await eventually('the call to wait', () => own.waiting.length > 0);
    elect(own);
    expect(Buffer.isBuffer(await taken)).toBe(true);
    expect([one.appends, own.appends]).toEqual([0, 1]);
    // A session waits too, but not forever.
    const lost = await server();
    const session = lost.raw().client.makeBidiStreamRequest(
      '/graveyar.v1.EventStore/AppendSession',
      (bytes: Buffer) => bytes,
      (bytes: Buffer) => bytes,
      requiringLeader(),
    );
    const ended = await new Promise<ServiceError>((resolve) => session.once('error', resolve));
    expect(failure(ended)).toMatchObject({ info: { code: 'NOT_LEADER' } });
  });

  it('stays with a member that has won an election, if its session begins before that member may decide', async () => {
    const elected = await server();
    elected.hint = { leaderId: 1, endpoint: elected.address, self: false, isTakingOver: true };
    const same = (bytes: Buffer): Buffer => bytes;
    const path = '/graveyar.v1.EventStore/AppendUnordered';
    const session = elected.raw().client.makeBidiStreamRequest(path, same, same, requiringLeader());
    session.end(Buffer.from(AppendSessionRequest.encode({ correlationId: 1, append, appends: [] }).finish()));
    await session.toArray();
    expect(elected.appends).toBe(1);
  });

  it('is forwarded only once, even if two members take each other for the leader', async () => {
    const [a, b] = [await server(), await server()];
    a.hint = { leaderId: 2, endpoint: b.address, self: false };
    b.hint = { leaderId: 1, endpoint: a.address, self: false };
    expect(await appendWith(b.raw(), { 'graveyar-forwarded': 'true' })).toMatchObject({ info: { code: 'NOT_LEADER' } });
    expect([status.DEADLINE_EXCEEDED, status.UNAVAILABLE]).toContain(codeOf(await appendWith(b.raw(), {}, 1_000)));
    expect([a.appends, b.appends]).toEqual([0, 0]);
  });

  it("fails with the leader's error and its details", async () => {
    const [a, b] = [await server(), await server()];
    elect(a, b);
    const details = { streamId: 's', expected: 'no stream', actualRevision: 4 };
    a.refusal = new StoreError('WRONG_EXPECTED_VERSION', 'the stream is at 4', details);
    expect(await appendWith(b.raw(), {})).toMatchObject({
      details: 'the stream is at 4',
      info: { code: 'WRONG_EXPECTED_VERSION', details: { wrongExpectedVersion: details } },
    });
  });

  it('goes to the next leader when the known one is gone', async () => {
    const [a, b, c] = [await server(), await server(), await server()];
    elect(a, b);
    await a.stop();
    const answered = appendWith(b.raw(), {});
    setTimeout(() => {
      elect(c, b);
    }, 100);
    expect(Buffer.isBuffer(await answered)).toBe(true);
    expect(c.appends).toBe(1);
  });

  it('goes to the next leader when the known one accepts connections and never responds', async () => {
    const [first, next] = [await server(), await server()];
    const silent = createServer(() => undefined);
    await new Promise<void>((resolve) => {
      silent.listen(0, '127.0.0.1', resolve);
    });
    onTestFinished(() => void silent.close());
    const { port } = silent.address() as AddressInfo;
    const connected = once(silent, 'connection');
    first.hint = { leaderId: 9, endpoint: `127.0.0.1:${port}`, self: false };
    const answer = appendWith(first.raw(), {}, 8_000);
    await connected;
    elect(next, first);
    expect(AppendEventResponse.decode((await answer) as Buffer)).toEqual(resultAt(0));
    expect(next.appends).toBe(1);
  });

  it('waits for a leader until its deadline at most', async () => {
    const b = await server();
    expect([status.DEADLINE_EXCEEDED, status.UNAVAILABLE]).toContain(codeOf(await appendWith(b.raw(), {}, 700)));
    await eventually('the call to be over on the server', () => b.server.liveCalls === 0);
  });

  it('goes to the new leader when leadership is lost during the decision', async () => {
    const [a, b] = [await server(), await server()];
    elect(a);
    b.hint = { leaderId: 2, endpoint: b.address, self: true };
    a.refusal = new StoreError('NOT_LEADER', 'deposed', { leaderId: null, endpoint: null });
    const answered = appendWith(a.raw(), {});
    setTimeout(() => {
      a.hint = { ...b.hint, self: false };
    }, 50);
    expect(Buffer.isBuffer(await answered)).toBe(true);
    expect(b.appends).toBe(1);
  });

  it('is relayed in order if it belongs to a session', async () => {
    const [a, b] = [await server(), await server()];
    elect(a, b);
    // A plain client follows no redirect, so the follower relays the session.
    const call = sessionOf(b.raw());
    const count = 200;
    for (let at = 1; at <= count; at++) {
      call.write(Buffer.from(AppendSessionRequest.encode({ correlationId: at, append, appends: [] }).finish()));
    }
    call.end();
    const answers: number[] = [];
    for await (const bytes of call) {
      const { correlationId, result } = AppendSessionResponse.decode(bytes as Buffer);
      expect(result?.$case).toBe('success');
      answers.push(correlationId);
    }
    expect(answers).toEqual(Array.from({ length: count }, (_, at) => at + 1));
    expect([a.appends, b.appends]).toEqual([count, 0]);
  });
});

describe('a session at a follower', () => {
  it.each([
    new StoreError('OUTCOME_UNKNOWN', 'unknown', { reason: 'test' }),
    new StoreError('NOT_LEADER', 'deposed', { leaderId: '9', endpoint: 'elsewhere:4000' }),
    new StoreError('NOT_SERVING', 'closing', { reason: 'test' }),
  ])("receives the leader's responses and its final status: $code", async (error) => {
    const { pipeline, held } = holdingPipeline();
    const [a, b] = [await server(pipeline), await server()];
    elect(a, b);
    const call = sessionOf(b.raw());
    const answers: AppendSessionResponse[] = [];
    call.on('data', (bytes: Buffer) => answers.push(AppendSessionResponse.decode(bytes)));
    const ended = new Promise<RawFailure | null>((resolve) => {
      call.on('error', (failed: ServiceError) => resolve(failure(failed)));
      call.on('end', () => resolve(null));
    });
    for (const correlationId of [1, 2, 3]) {
      call.write(Buffer.from(AppendSessionRequest.encode({ correlationId, append, appends: [] }).finish()));
    }
    await eventually('all to arrive', () => held.length === 3);
    held[0]?.succeed(0);
    held[1]?.fail(error);
    await eventually('the rest to be called off', () => held[2]?.signal.aborted === true);
    held[2]?.fail(new StoreError('CANCELLED', 'called off', { reason: 'test' }));
    expect(await ended).toMatchObject({ details: error.message, info: { code: error.code } });
    const outcomes = answers.map(({ correlationId, result }) => [
      correlationId,
      result?.$case === 'failure' ? errorFromFailure(result.failure) : result?.$case,
    ]);
    expect(outcomes).toMatchObject([
      [1, 'success'],
      [2, { code: error.code, message: error.message }],
      [3, { code: 'NOT_SERVING' }],
    ]);
    await eventually('nothing to be left', () => a.server.liveCalls === 0 && b.server.liveCalls === 0);
  });

  it('keeps the order when the SDK resumes it after an error', async () => {
    const { pipeline, held } = holdingPipeline();
    const [a, b] = [await server(pipeline), await server()];
    elect(a, b);
    // The client cannot reach the leader, so the follower relays its session.
    const gone = await server();
    await gone.stop();
    b.hint = { leaderId: 1, endpoint: gone.address, self: false };
    const session = sdk({ deadlineMillis: 60_000 }, b).session();
    const results = Promise.all(['x', 'y'].map((stream) => session.append(stream, [{ type: 't' }])));
    setTimeout(() => {
      elect(a, b);
    }, 1_500);
    await eventually('both to arrive', () => held.length === 2);
    held[0]?.fail(new StoreError('OUTCOME_UNKNOWN', 'unknown', { reason: 'test' }));
    await eventually('both to arrive again', () => held.length === 4);
    held[2]?.succeed(0);
    held[3]?.succeed(1);
    expect(await results).toEqual([resultAt(0), resultAt(1)]);
    expect(held.map(({ append: { streams } }) => streams[0]?.streamId)).toEqual(['x', 'y', 'x', 'y']);
  });
});

it('forwards to a pod whose name has its address, although no DNS server knows the name', async () => {
  const [leader, follower] = [await server(), await server()];
  elect(leader, follower);
  follower.hint = { ...follower.hint, endpoint: leader.address.replace(/^.*:/, '127-0-0-1.store-peers.shop.svc:') };
  expect(await appendWith(follower.raw(), {}, 60_000)).toBeInstanceOf(Buffer);
  expect(leader.appends).toBe(1);
});
