// The SDK with several members that are gone, refuse or redirect: which calls it repeats, and with
// what.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { pipeline as pipe } from 'node:stream';
import { afterEach, describe, expect, it } from 'vitest';
import { GraveyarClient, OverloadedError } from '../../../src/client/index.ts';
import type { GraveyarError } from '../../../src/client/index.ts';
import { notServing, StoreError, unauthenticated } from '../../../src/domain/errors.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import type { EventPipeline } from '../../../src/pipeline/event-pipeline.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { Cutter } from '../../support/net/connection-cutter.ts';
import { holdingPipeline, resultAt, scriptedPipeline } from '../../support/pipeline/scripted-pipeline.ts';
import { runningClock } from '../../support/running-clock.ts';

const quick = { firstBackoffMillis: 5, longestBackoffMillis: 50 };

function overloaded(more: { readonly retryAfterMillis?: number }): StoreError {
  return new StoreError('OVERLOADED', 'full', { queue: 'calls', limit: 1, ...more });
}

/** A clock that records timers of up to 50 ms, which only pauses before retries are. */
function recordingClock(): { readonly clock: Clock; readonly pauses: number[] } {
  const pauses: number[] = [];
  const clock = runningClock();
  const setTimer = clock.setTimer.bind(clock);
  clock.setTimer = (millis, callback) => {
    if (millis <= 50) pauses.push(millis);
    return setTimer(millis, callback);
  };
  return { clock, pauses };
}

describe('a client with several members', () => {
  const stop: (() => unknown)[] = [];
  afterEach(async () => {
    for (const each of stop.splice(0)) await each();
  });
  async function member(given: Partial<EventPipeline>): Promise<GrpcService> {
    const service = await startService({ pipeline: scriptedPipeline(given) });
    stop.push(() => service.stop());
    return service;
  }
  const answering = (position: number): Partial<EventPipeline> => ({
    append: () => Promise.resolve([resultAt(position)]),
  });

  it('uses the next member when one is gone', async () => {
    const [one, two] = [await member(answering(1)), await member(answering(2))];
    const client = new GraveyarClient([one.address, two.address], { ...quick, clock: runningClock() });
    stop.push(() => client.close());
    expect(await client.append('s', [{ type: 't' }])).toMatchObject({ firstPosition: 1 });
    await one.stop();
    expect(await client.append('s', [{ type: 't' }])).toMatchObject({ firstPosition: 2 });
  });

  it('follows the redirect of a member to the leader, in a session too', async () => {
    const leader = await member(answering(7));
    const notLeader = new StoreError('NOT_LEADER', 'not here', { leaderId: 'b', endpoint: leader.address });
    const follower = await member({ append: () => Promise.reject(notLeader) });
    const client = new GraveyarClient([follower.address], quick);
    stop.push(() => client.close());
    const session = client.session();
    expect(await session.append('s', [{ type: 't' }])).toMatchObject({ firstPosition: 7 });
    await session.close();
    expect(await client.append('s', [{ type: 't' }])).toMatchObject({ firstPosition: 7 });
  });

  it('connects to a balancer again if its member cannot forward, and the leader is out of reach', async () => {
    const [leader, gone] = [await member(answering(7)), await member({})];
    await gone.stop();
    const notLeader = new StoreError('NOT_LEADER', 'not here', { leaderId: 'b', endpoint: gone.address });
    let target = await member({
      append: () => {
        target = leader;
        return Promise.reject(notLeader);
      },
    });
    const balancer = createServer((socket) => {
      pipe(socket, connect(target.port, '127.0.0.1'), socket, () => undefined);
    });
    await once(balancer.listen(0, '127.0.0.1'), 'listening');
    stop.push(() => balancer.close());
    const address = `127.0.0.1:${(balancer.address() as AddressInfo).port}`;
    using client = new GraveyarClient(address, { ...quick, discover: false, deadlineMillis: 5_000 });
    expect(await client.append('s', [{ type: 't' }])).toMatchObject({ firstPosition: 7 });
  });

  it('follows the redirect of a call that it may send to any member', async () => {
    const leader = await member({ listStreams: () => Promise.resolve({ streams: [], next: null }) });
    const notLeader = new StoreError('NOT_LEADER', 'not here', { leaderId: 'b', endpoint: leader.address });
    const follower = await member({ listStreams: () => Promise.reject(notLeader) });
    const client = new GraveyarClient([follower.address], quick);
    stop.push(() => client.close());
    expect(await client.listStreamsPage({ deadlineMillis: 5_000 })).toMatchObject({ streams: [] });
  });

  it.each([
    ['NOT_SERVING', notServing('gone'), 0, 4],
    ['OVERLOADED', overloaded({}), 20, 40],
    ['OVERLOADED with a time', overloaded({ retryAfterMillis: 45 }), 45, 45],
  ])('lets the pauses of a subscription grow as far as %s justifies', async (_, refusal, least, most) => {
    let attempts = 0;
    const { client } = await member({
      async *subscribe() {
        if (++attempts <= 8) throw refusal;
        yield await Promise.resolve({ kind: 'caught-up', position: 0 } as const);
      },
    });
    const { clock, pauses } = recordingClock();
    const options = { firstBackoffMillis: 1, longestBackoffMillis: 4, discover: false, clock };
    for await (const { kind } of client(options).subscribe({}).messages()) if (kind === 'caught-up') break;
    expect(pauses).toHaveLength(8);
    expect(Math.max(...pauses)).toBeGreaterThanOrEqual(least);
    expect(Math.max(...pauses)).toBeLessThanOrEqual(most);
  });

  it('pauses a read for as long as the server asks', async () => {
    let attempts = 0;
    const { client } = await member({
      async *readAll() {
        if (++attempts === 1) await Promise.reject(overloaded({ retryAfterMillis: 45 }));
      },
    });
    const { clock, pauses } = recordingClock();
    for await (const event of client({ ...quick, discover: false, clock }).readAll()) expect(event).toBeUndefined();
    expect(pauses).toEqual([45]);
  });

  it.each([
    [0, { kind: 'beginning' }],
    [5, { kind: 'after', value: 4 }],
  ])('resumes a subscription from the end that breaks before it caught up, from %j on', async (nextPosition, start) => {
    const starts: unknown[] = [];
    const { client } = await member({
      async *subscribe(target) {
        starts.push(target.start);
        yield await Promise.resolve({ kind: 'confirmed', subscriptionId: 'x', nextPosition } as const);
        if (starts.length === 1) throw new StoreError('NOT_SERVING', 'gone', { reason: 'gone' });
        yield { kind: 'caught-up', position: null };
      },
    });
    for await (const { kind } of client(quick).subscribe({ after: 'end' }).messages()) if (kind === 'caught-up') break;
    expect(starts).toEqual([{ kind: 'end' }, start]);
  });

  it('retries after temporary errors, with the same event ids', async () => {
    const ids: string[] = [];
    const errors = [
      new StoreError('OVERLOADED', 'full', { queue: 'admission', limit: 1 }),
      new StoreError('OUTCOME_UNKNOWN', 'who knows', { reason: 'test' }),
      new StoreError('NOT_SERVING', 'not yet', { reason: 'test' }),
    ];
    const { client } = await member({
      append: ({ streams }) => {
        ids.push(streams[0]?.events[0]?.id ?? '');
        const error = errors.shift();
        return error === undefined ? Promise.resolve([resultAt(3)]) : Promise.reject(error);
      },
    });
    expect(await client(quick).append('s', [{ type: 't' }])).toMatchObject({ firstPosition: 3 });
    expect(ids).toHaveLength(4);
    expect(new Set(ids).size).toBe(1);
  });

  it('does not claim that nothing was done after an attempt that may have succeeded', async () => {
    const errors: StoreError[] = [new StoreError('OUTCOME_UNKNOWN', 'who knows', { reason: 'test' })];
    const { client, address } = await member({
      append: () => Promise.reject(errors.shift() ?? unauthenticated('the token has expired')),
    });
    const failed = client(quick).append('s', [{ type: 't' }]);
    await expect(failed).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN', cause: { code: 'UNAUTHENTICATED' } });
    // The first attempt of this client finds no server.
    const other = new GraveyarClient(['127.0.0.1:1', address], quick);
    stop.push(() => other.close());
    await expect(other.append('s', [{ type: 't' }])).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
  });

  it('does not retry after permanent errors', async () => {
    let calls = 0;
    const { client } = await member({
      append: () => {
        calls++;
        return Promise.reject(new StoreError('STORAGE_IO', 'disk', { path: '/x', reason: 'EIO' }));
      },
    });
    await expect(client(quick).append('s', [{ type: 't' }])).rejects.toMatchObject({ code: 'STORAGE_IO' });
    expect(calls).toBe(1);
  });
});

describe('a session', () => {
  it('rejects an append that an overloaded server refuses, and continues; its queue is bounded', async () => {
    const { pipeline, held } = holdingPipeline();
    const service = await startService({ pipeline });
    const session = service.client().session({ window: 2, queue: 2 });
    const appends = ['a', 'b', 'c', 'd'].map((id) => session.append(id, [{ type: 't' }]));
    const outcomes = Promise.allSettled(appends);
    await expect(session.append('e', [{ type: 't' }])).rejects.toBeInstanceOf(OverloadedError);
    await eventually('the window to be full', () => held.length === 2);
    held[0]?.fail(new StoreError('OVERLOADED', 'full', { queue: 'admission', limit: 1 }));
    await eventually('the next', () => held.length === 3);
    expect(held.map(({ append }) => append.streams[0]?.streamId)).toEqual(['a', 'b', 'c']);
    held[1]?.succeed(1);
    held[2]?.succeed(2);
    await eventually('the last', () => held.length === 4);
    held[3]?.succeed(3);
    const [first, ...others] = await outcomes;
    expect(first).toMatchObject({ status: 'rejected', reason: { code: 'OVERLOADED', retryable: true } });
    expect(others.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'fulfilled']);
    await session.close();
    const closed: unknown = await session.append('f', [{ type: 't' }]).catch((error: unknown) => error);
    expect((closed as GraveyarError).code).toBe('CLOSED');
    await service.stop();
  });

  it('reports no refusal of an append whose earlier attempt may have taken effect', async () => {
    const { pipeline, held } = holdingPipeline();
    const service = await startService({ pipeline });
    const { cutter, address } = await Cutter.before(service.port);
    using client = new GraveyarClient(address, { ...quick, discover: false });
    const appended = client.session().append('a', [{ type: 't' }]);
    await eventually('it to arrive', () => held.length === 1);
    cutter.cut();
    await eventually('its retry', () => held.length === 2);
    for (const attempt of held) attempt.fail(overloaded({}));
    await expect(appended).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
    cutter.stop();
    await service.stop();
  });

  it('fails all pending appends when its client is closed, and tells which were sent', async () => {
    const { pipeline, held } = holdingPipeline();
    const service = await startService({ pipeline });
    const client = new GraveyarClient(service.address, quick);
    const session = client.session({ window: 1 });
    const outcomes = Promise.allSettled(['a', 'b'].map((stream) => session.append(stream, [{ type: 't' }])));
    await eventually('the first to arrive', () => held.length === 1);
    client.close();
    await service.server.stop(0);
    expect(await outcomes).toMatchObject([
      { reason: { name: 'UnavailableError', code: 'CLOSED' } },
      { reason: { name: 'GraveyarError', code: 'CLOSED' } },
    ]);
    await session.close();
    await service.stop();
  });
});
