// Concurrent client.append() calls share a call to the server, but behave like calls of their own.
import { Server, ServerCredentials } from '@grpc/grpc-js';
import type { ServiceError } from '@grpc/grpc-js';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  AppendConditionFailedError,
  DeadlineExceededError,
  GraveyarClient,
  WrongExpectedVersionError,
} from '../../../src/client/index.ts';
import type { ClientOptions } from '../../../src/client/index.ts';
import { StoreError } from '../../../src/domain/errors.ts';
import type { EventPipeline } from '../../../src/pipeline/event-pipeline.ts';
import { noCallObserver } from '../../../src/runtime/telemetry/call-observer.ts';
import { EventStoreService } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import type { AppendEventResponse } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { holdingPipeline, resultAt } from '../../support/pipeline/scripted-pipeline.ts';
import { ManualClock } from '../../support/manual-clock.ts';

interface Counted extends GrpcService {
  /** The methods of all calls so far, without the service. */
  readonly calls: string[];
  readonly sdk: GraveyarClient;
}

async function start(pipeline?: EventPipeline, options: ClientOptions = {}): Promise<Counted> {
  const calls: string[] = [];
  const callStarted = (method: string): void => void calls.push(method.split('/')[1] ?? '');
  const observer = { ...noCallObserver, callStarted };
  const service = await startService({ observer, ...(pipeline === undefined ? {} : { pipeline }) });
  onTestFinished(() => service.stop());
  return { ...service, calls, sdk: service.client({ discover: false, firstBackoffMillis: 5, ...options }) };
}

const event = { type: 't' };
const streams = (count: number): string[] => Array.from({ length: count }, (_, at) => `s-${at}`);

describe('appends that are made together', () => {
  it('share one call, except the first and large ones', async () => {
    const { sdk, calls } = await start();
    const results = await Promise.all(streams(500).map((stream) => sdk.append(stream, [event])));
    expect(new Set(results.map(({ firstPosition }) => firstPosition)).size).toBe(500);
    expect(calls.sort()).toEqual(['AppendEvent', 'AppendUnordered']);
    await sdk.append('large', [{ type: 't', data: Buffer.alloc(64 * 1024) }]);
    expect(calls.sort()).toEqual(['AppendEvent', 'AppendEvent', 'AppendUnordered']);
  });

  it('fail each for itself, with the errors of single calls', async () => {
    const { sdk } = await start();
    const alone: unknown = await sdk.append('s', [event], { expectedVersion: 7 }).catch((error: unknown) => error);
    const [one, conflict, invalid, other] = await Promise.allSettled([
      sdk.append('a', [event]),
      sdk.append('s', [event], { expectedVersion: 7 }),
      sdk.append('', [event]),
      sdk.append('b', [event]),
    ]);
    expect([one.status, other.status]).toEqual(['fulfilled', 'fulfilled']);
    const shown = (error: unknown): unknown => {
      const { cause, ...fields } = error as WrongExpectedVersionError;
      const { code, details, message } = cause as ServiceError;
      return [(error as Error).message, fields, code, details, message];
    };
    expect(alone).toBeInstanceOf(WrongExpectedVersionError);
    expect(shown((conflict as PromiseRejectedResult).reason)).toEqual(shown(alone));
    expect(invalid).toMatchObject({ reason: { field: 'stream_id' } });
  });

  it('are given up each for itself, by signal and deadline', async () => {
    const { pipeline, held } = holdingPipeline();
    const clock = Object.assign(new ManualClock(), { micros: Date.now() * 1000 });
    const { sdk, address, calls } = await start(pipeline, { clock });
    const abort = new AbortController();
    const kept = [sdk.append('s-0', [event]), sdk.append('s-1', [event])];
    const aborted = sdk.append('s-2', [event], { signal: abort.signal });
    const late = sdk.append('s-3', [event], { deadlineMillis: 300 });
    await eventually('all to arrive', () => held.length === 4);
    abort.abort(new Error('no longer needed'));
    await expect(aborted).rejects.toThrow('no longer needed');
    clock.advance(300);
    const error: unknown = await late.catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(DeadlineExceededError);
    expect((error as Error).message).toBe(`no answer from ${address} within the deadline`);
    expect(held.some(({ signal }) => signal.aborted)).toBe(false);
    for (const [at, each] of held.entries()) each.succeed(at);
    expect((await Promise.all(kept)).map(({ firstPosition }) => firstPosition)).toEqual([0, 1]);
    expect(calls.sort()).toEqual(['AppendEvent', 'AppendUnordered']);
  });

  it('are cancelled at the server when nobody waits for any of them', async () => {
    const { pipeline, held } = holdingPipeline();
    const { sdk } = await start(pipeline);
    const abort = new AbortController();
    const appends = streams(3).map((stream) => sdk.append(stream, [event], { signal: abort.signal }));
    const outcomes = Promise.allSettled(appends);
    await eventually('all to arrive', () => held.length === 3);
    abort.abort(new Error('enough'));
    expect((await outcomes).map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected']);
    await eventually('the server to know', () => held.every(({ signal }) => signal.aborted));
  });

  it('are retried each for itself, with the same event ids', async () => {
    const { pipeline, held } = holdingPipeline();
    const { sdk } = await start(pipeline);
    const appends = streams(4).map((stream) => sdk.append(stream, [event]));
    await eventually('all to arrive', () => held.length === 4);
    held[1]?.fail(new StoreError('OUTCOME_UNKNOWN', 'unknown', { reason: 'test' }));
    held[2]?.fail(new StoreError('OVERLOADED', 'full', { queue: 'admission', limit: 1 }));
    await eventually('two to arrive again', () => held.length === 6);
    const ids = held.map(({ append }) => append.streams[0]?.events[0]?.id);
    expect(new Set(ids).size).toBe(4);
    for (const [at, each] of held.entries()) each.succeed(at);
    const positions = (await Promise.all(appends)).map(({ firstPosition }) => firstPosition);
    expect([positions[0], positions[3]]).toEqual([0, 3]);
    expect(positions.slice(1, 3).sort()).toEqual([4, 5]);
  });

  it('end with their client', async () => {
    const { pipeline, held } = holdingPipeline();
    const { sdk, server: running } = await start(pipeline);
    const outcomes = Promise.allSettled(streams(3).map((stream) => sdk.append(stream, [event])));
    await eventually('all to arrive', () => held.length === 3);
    sdk.close();
    const reason = { name: 'UnavailableError', code: 'CLOSED', retryable: false };
    for (const outcome of await outcomes) expect(outcome).toMatchObject({ reason });
    await expect(sdk.append('late', [event])).rejects.toMatchObject({ ...reason, name: 'GraveyarError' });
    await eventually('the calls to end', () => running.liveCalls === 0);
  });

  it('leave no call open when the client has nothing to append', async () => {
    const { sdk, server: running, calls } = await start();
    await Promise.all(streams(3).map((stream) => sdk.append(stream, [event])));
    expect(running.liveCalls).toBe(1);
    await eventually('the call to end', () => running.liveCalls === 0);
    await Promise.all(streams(3).map((stream) => sdk.append(stream, [event])));
    expect(calls.filter((method) => method === 'AppendUnordered')).toHaveLength(2);
  });
});

describe('transactions that are made together', () => {
  it('share the call of appends, and get the results and errors of single calls', async () => {
    const { sdk, calls } = await start();
    await sdk.append('doomed', [event]);
    await sdk.append('tagged', [{ type: 't', tags: ['taken'] }]);
    const parts = (...ids: string[]) => ids.map((streamId) => ({ streamId, events: [event, event] }));
    const unless = (tag: string) => ({ condition: { query: { items: [{ types: [], tags: [tag] }] } } });
    const [plain, two, refused, invalid, deleting] = await Promise.allSettled([
      sdk.append('f', [event]),
      sdk.transaction(parts('a', 'b'), unless('free')),
      sdk.transaction(parts('c'), unless('taken')),
      sdk.transaction(parts('d', '')),
      sdk.transaction(parts('e'), { deletions: [{ streamId: 'doomed' }] }),
    ]);
    expect(two).toMatchObject({ value: [{ lastRevision: 1 }, { lastRevision: 1 }] });
    expect((refused as PromiseRejectedResult).reason).toBeInstanceOf(AppendConditionFailedError);
    expect(invalid).toMatchObject({ reason: { field: 'appends[1].stream_id' } });
    expect(deleting).toMatchObject({ value: [{ lastRevision: 1 }] });
    expect(plain).toMatchObject({ value: { lastRevision: 0 } });
    expect(calls).not.toContain('AppendTransaction');
    expect((await Array.fromAsync(sdk.listStreams())).map(({ streamId }) => streamId)).toEqual([
      'a',
      'b',
      'e',
      'f',
      'tagged',
    ]);
  });
});

describe('behind a proxy that routes only unary appends', () => {
  /** A server that knows only AppendEvent. */
  async function unaryOnly(): Promise<{ readonly address: string; readonly appended: () => number }> {
    const running = new Server();
    let appended = 0;
    running.addService(
      { appendEvent: EventStoreService.appendEvent },
      {
        appendEvent: (_call: unknown, answer: (error: null, response: AppendEventResponse) => void) => {
          answer(null, resultAt(appended++));
        },
      },
    );
    const port = await new Promise<number>((resolve, reject) => {
      running.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) => {
        if (error === null) resolve(bound);
        else reject(error);
      });
    });
    onTestFinished(() => running.forceShutdown());
    return { address: `127.0.0.1:${port}`, appended: () => appended };
  }

  it('appends are unary calls', async () => {
    const { address, appended } = await unaryOnly();
    const client = new GraveyarClient(address, { discover: false });
    onTestFinished(() => client.close());
    await Promise.all(streams(20).map((stream) => client.append(stream, [event])));
    expect(appended()).toBe(20);
  });
});
