// Which member a client calls when there is no connection to the one that it chose, and calls that
// wait for credentials.
import { describe, expect, it } from 'vitest';
import type { Client } from '@grpc/grpc-js';
import { RpcCaller } from '../../../../src/client/connection/caller.ts';
import type { CallOptions } from '../../../../src/client/index.ts';
import { Endpoints } from '../../../../src/client/connection/endpoints.ts';
import { DeadlineExceededError, NotLeaderError, UnavailableError } from '../../../../src/client/errors.ts';
import { Traces } from '../../../../src/client/traces/traces.ts';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { NotConnected } from '../../../../src/wire/connection.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const METHOD = { path: '/x', requestSerialize: () => new Uint8Array(0), responseDeserialize: String };

describe('an append that ends while its member is being connected', () => {
  it.each<[string, (abort: AbortSignal) => CallOptions, string]>([
    ['at its deadline', () => ({ deadlineMillis: 500 }), 'no answer within the deadline'],
    ['because its caller aborts it', (signal) => ({ signal }), 'enough'],
  ])('%s makes the next one use another member, once the attempt has failed', async (_name, optionsOf, message) => {
    const clock = new ManualClock();
    const options = { tls: null, clock, connectMillis: Infinity, discover: false, useProxy: false };
    const endpoints = new Endpoints(['a.example:4000', 'b.example:4000'], options);
    const caller = new RpcCaller(endpoints, {
      deadlineMillis: 30_000,
      backoff: { first: 1, longest: 1 },
      clock,
      traces: new Traces(false),
    });
    const attempt = Promise.withResolvers<Client>();
    endpoints.next('append').open = () => attempt.promise;
    const aborted = new AbortController();
    const call = caller.call(METHOD, {}, optionsOf(aborted.signal), 'append');
    clock.advance(500);
    aborted.abort(new Error('enough'));
    await expect(call).rejects.toThrow(message);
    attempt.reject(new NotConnected('no answer'));
    await yieldToEventLoop();
    expect(endpoints.next('append').address).toBe('b.example:4000');
  });
});

describe('an append that was redirected to a leader whose name does not resolve', () => {
  it('goes back to the only configured address in time', async () => {
    const clock = new ManualClock();
    const options = { tls: null, clock, connectMillis: Infinity, discover: false, useProxy: false };
    const endpoints = new Endpoints(['a.example:4000'], options);
    const caller = new RpcCaller(endpoints, {
      deadlineMillis: 30_000,
      backoff: { first: 1, longest: 1 },
      clock,
      traces: new Traces(false),
    });
    const redirect = new NotLeaderError('not the leader', { leaderId: '1', endpoint: 'b.example:4000' });
    endpoints.failed(endpoints.next('append'), redirect);
    endpoints.next('append').open = () => new Promise(() => undefined);
    const aborted = new AbortController();
    const call = caller.call(METHOD, {}, { signal: aborted.signal }, 'append');
    clock.advance(5_000);
    await yieldToEventLoop();
    expect(endpoints.next('append').address).toBe('a.example:4000');
    aborted.abort(new Error('enough'));
    await expect(call).rejects.toThrow('enough');
  });
});

describe('a call whose credentials are not available yet', () => {
  /** A gRPC client that answers every call, or throws like one that was closed. */
  const client = (isClosed: boolean): Client => {
    const makeUnaryRequest = (...given: readonly unknown[]): unknown => {
      if (isClosed) throw new Error('Channel has been shut down');
      queueMicrotask(() => (given[6] as (error: null, answer: Buffer) => void)(null, Buffer.from('answer')));
      return { cancel: () => undefined };
    };
    return { makeUnaryRequest } as unknown as Client;
  };

  function start(clock: ManualClock, header: Promise<string>) {
    const options = { tls: null, clock, connectMillis: Infinity, discover: false, useProxy: false };
    const endpoints = new Endpoints(['a.example:4000'], options);
    const authorization = { headerFor: () => header };
    const settings = {
      deadlineMillis: 30_000,
      backoff: { first: 1, longest: 1 },
      clock,
      traces: new Traces(false),
      authorization,
    };
    const started = { caller: new RpcCaller(endpoints, settings), endpoints, authorization, open: client(false) };
    endpoints.next('append').open = () => Promise.resolve(started.open);
    return started;
  }

  it('ends at its deadline, and when it is aborted', async () => {
    const clock = new ManualClock();
    const { caller } = start(clock, new Promise(() => undefined));
    const aborted = new AbortController();
    const outcomes: unknown[] = [];
    const limits: CallOptions[] = [{ deadlineMillis: 500 }, { signal: aborted.signal }];
    for (const options of limits) {
      const call = caller.call(METHOD, {}, options, 'append');
      call.catch((error: unknown) => outcomes.push(error));
    }
    await yieldToEventLoop();
    clock.advance(499);
    await yieldToEventLoop();
    expect(outcomes).toEqual([]);
    clock.advance(1);
    aborted.abort(new Error('enough'));
    await yieldToEventLoop();
    expect(outcomes[0]).toBeInstanceOf(DeadlineExceededError);
    expect(outcomes[1]).toEqual(new Error('enough'));
  });

  it('ends when the client is closed, even without a deadline', async () => {
    const { caller, endpoints } = start(new ManualClock(), new Promise(() => undefined));
    const calls = [caller.call(METHOD, {}, {}), caller.duplex('/x'), caller.stream('/x', Buffer.of(), {}).next()];
    const outcomes: unknown[] = [];
    for (const call of calls) call.catch((error: unknown) => outcomes.push(error));
    endpoints.close();
    await yieldToEventLoop();
    expect(outcomes).toMatchObject(calls.map(() => ({ code: 'CLOSED' })));
  });

  it('stays in doubt when the client is closed, if an earlier attempt was sent', async () => {
    const clock = new ManualClock();
    const { caller, endpoints, open, authorization } = start(clock, Promise.resolve('Bearer x'));
    open.makeUnaryRequest = () => {
      authorization.headerFor = () => new Promise(() => undefined);
      throw new UnavailableError('OUTCOME_UNKNOWN', 'the leader has changed');
    };
    const outcome = caller.call(METHOD, {}, {}, 'append').catch((error: unknown) => error);
    await yieldToEventLoop();
    clock.advance(10);
    await yieldToEventLoop();
    endpoints.close();
    expect(await outcome).toBeInstanceOf(UnavailableError);
    expect(await outcome).toMatchObject({ code: 'CLOSED' });
  });

  it('uses the connection that there is once they are', async () => {
    const header = Promise.withResolvers<string>();
    const started = start(new ManualClock(), header.promise);
    started.open = client(true);
    const call = started.caller.call(METHOD, {}, {}, 'append');
    await yieldToEventLoop();
    started.open = client(false);
    header.resolve('Bearer x');
    expect(await call).toBe('answer');
  });
});
