// AppendSession as any gRPC client sees it: order, failed appends, flow control, half-close and
// shutdown.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterEach, describe, expect, it } from 'vitest';
import { StoreError } from '../../../src/domain/errors.ts';
import { defined } from '../../../src/lib/assert.ts';
import type { EventPipeline } from '../../../src/pipeline/event-pipeline.ts';
import type { AppendSessionRequest } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { noCallObserver } from '../../../src/runtime/telemetry/call-observer.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { idsOf as ids, openSession as open } from '../../support/grpc/raw-session.ts';
import { holdingPipeline, scriptedPipeline } from '../../support/pipeline/scripted-pipeline.ts';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

let service: GrpcService | null = null;
afterEach(async () => {
  await service?.stop();
  service = null;
});

describe('a session', () => {
  it('responds in the order of the requests, even if appends finish in another order', async () => {
    const { pipeline, held } = holdingPipeline();
    service = await startService({ pipeline });
    const session = open(service);
    for (const id of [7, 3, 9, 4]) session.ask(id);
    await eventually('all to be in flight at once', () => held.length === 4);
    held[3]?.succeed(3);
    held[1]?.fail(new StoreError('STREAM_NOT_FOUND', 'gone', { streamId: 's' }));
    held[2]?.succeed(2);
    held[0]?.succeed(0);
    session.call.end();
    expect(await session.ended).toBeNull();
    expect(ids(session.answers)).toEqual([7, 3, 9, 4]);
    expect(session.answers.map(({ result }) => result?.$case)).toEqual(['success', 'failure', 'success', 'success']);
    expect(session.answers[1]?.result).toMatchObject({ failure: { code: 5, message: 'gone' } });
    expect(session.answers[3]?.result).toMatchObject({ success: { firstPosition: 3 } });
  });

  it.each([
    new StoreError('OUTCOME_UNKNOWN', 'lost', { reason: 'lost' }),
    new StoreError('NOT_LEADER', 'elsewhere', { leaderId: null, endpoint: null }),
    new StoreError('NOT_SERVING', 'not now', { reason: 'not now' }),
  ])('ends after $code, because it could no longer keep the order: no later append is decided', async (error) => {
    const { pipeline, held } = holdingPipeline();
    service = await startService({ pipeline });
    const session = open(service);
    for (const id of [1, 2, 3]) session.ask(id);
    await eventually('all to be in flight', () => held.length === 3);
    held[0]?.fail(error);
    await eventually('the rest to be called off', () => held[1]?.signal.aborted === true);
    session.ask(4);
    // Like the pipeline: an undecided append is cancelled, a decided one has an unknown outcome.
    held[2]?.fail(new StoreError('CANCELLED', 'nothing was done', { reason: 'aborted' }));
    held[1]?.fail(new StoreError('OUTCOME_UNKNOWN', 'it was decided', { reason: 'aborted' }));
    expect(await session.ended).toMatchObject({ info: { code: error.code } });
    expect(ids(session.answers)).toEqual([1, 2, 3]);
    const failures = session.answers.map(({ result }) => (result?.$case === 'failure' ? result.failure.message : ''));
    expect(failures).toEqual([
      error.message,
      'it was decided',
      'nothing was done, because an earlier append of the session failed: ' + error.message,
    ]);
    expect(held).toHaveLength(3);
  });

  it('continues after an append that fails validation', async () => {
    const codes: number[] = [];
    service = await startService({
      observer: {
        ...noCallObserver,
        sessionAppendFinished: (code) => {
          codes.push(code);
        },
      },
    });
    const session = open(service);
    session.ask(1);
    session.ask(2, '');
    session.call.write({ correlationId: 3, append: undefined, appends: [] });
    session.ask(4);
    session.call.end();
    expect(await session.ended).toBeNull();
    expect(session.answers.map(({ result }) => result?.$case)).toEqual(['success', 'failure', 'failure', 'success']);
    expect(session.answers[1]?.result).toMatchObject({
      failure: { code: 3, message: expect.stringContaining('append.stream_id') as string },
    });
    expect(codes.sort()).toEqual([0, 0, 3, 3]);
  });

  it('ends at an invalid message, after the responses to the messages before it', async () => {
    const { pipeline, held } = holdingPipeline();
    service = await startService({ pipeline });
    const session = open(service);
    session.ask(1);
    session.call.write(Buffer.of(0x0a, 9) as unknown as AppendSessionRequest);
    session.ask(2);
    await eventually('the first to arrive', () => held.length === 1);
    held[0]?.succeed(0);
    expect(await session.ended).toMatchObject({ code: 3, info: { code: 'INVALID_ARGUMENT' } });
    expect(ids(session.answers)).toEqual([1]);
    expect(held).toHaveLength(1);
  });

  it('limits the appends in flight, and accepts more as it responds', async () => {
    const { pipeline, held } = holdingPipeline();
    service = await startService({ pipeline });
    const session = open(service);
    for (let id = 0; id < 3_000; id++) session.ask(id);
    session.call.end();
    await eventually('the bound to be reached', () => held.length === 1024);
    held[0]?.succeed(0);
    await eventually('one more for one answered', () => held.length === 1025);
    for (let next = 1; next < 3_000; next++) {
      await eventually(`append ${next}`, () => held.length > next);
      held[next]?.succeed(next);
      expect(held.length).toBeLessThanOrEqual(next + 1 + 1024);
    }
    expect(await session.ended).toBeNull();
    expect(ids(session.answers)).toEqual(Array.from({ length: 3_000 }, (_, id) => id));
  });

  it('pauses while its client does not read responses', async () => {
    let appended = 0;
    service = await startService({
      pipeline: scriptedPipeline({
        append: () => {
          appended++;
          // A response of more than 2,000 bytes.
          return Promise.reject(new StoreError('STREAM_NOT_FOUND', 'x'.repeat(1_000), { streamId: 's' }));
        },
      }),
    });
    const session = open(service, true);
    const total = 4_000;
    for (let id = 0; id < total; id++) session.ask(id);
    session.call.end();
    const other = service.raw();
    let before = -1;
    // The session is paused if no append is accepted while other calls complete.
    while (before !== appended) {
      before = appended;
      for (let n = 0; n < 100; n++) await other.unary('AppendEvent', Buffer.alloc(0));
    }
    expect(appended).toBeLessThan(total);
    session.call.resume();
    expect(await session.ended).toBeNull();
    expect(session.answers).toHaveLength(total);
    expect(appended).toBe(total);
  });

  it('keeps no message whose appends are decided while its client does not read responses', async () => {
    const messages: WeakRef<object>[] = [];
    const error = new StoreError('STREAM_NOT_FOUND', 'x'.repeat(100_000), { streamId: 's' });
    const append: EventPipeline['append'] = ({ streams }) => {
      // The data is a view into the message.
      messages.push(new WeakRef(defined(streams[0]?.events[0], 'an event').data.buffer));
      return Promise.reject(error);
    };
    service = await startService({ pipeline: scriptedPipeline({ append }) });
    const session = open(service, true);
    const total = 100;
    for (let id = 0; id < total; id++) session.ask(id, 's', 32 * 1024);
    await eventually('all to be decided', () => messages.length === total);
    await eventually('the messages to be freed', () => {
      collect();
      return messages.filter((message) => message.deref() !== undefined).length < total / 10;
    });
    expect(session.answers.length).toBeLessThan(total / 2);
    session.call.cancel();
  });

  it('aborts the appends in flight when it is cancelled', async () => {
    const { pipeline, held } = holdingPipeline();
    service = await startService({ pipeline });
    const session = open(service);
    for (let id = 0; id < 100; id++) session.ask(id);
    await eventually('all to arrive', () => held.length === 100);
    session.call.cancel();
    await eventually('the session to end', () => service?.server.liveCalls === 0);
    expect(held.every(({ signal }) => signal.aborted)).toBe(true);
    for (const each of held) each.succeed(0);
    expect(service.errors).toEqual([]);
  });

  it('ends on shutdown, after the responses to all appends that it has read', async () => {
    const { pipeline, held } = holdingPipeline();
    service = await startService({ pipeline });
    const session = open(service);
    session.ask(1);
    session.ask(2);
    await eventually('both to arrive', () => held.length === 2);
    const stopped = service.server.stop(10_000);
    held[1]?.succeed(1);
    held[0]?.succeed(0);
    expect(await session.ended).toMatchObject({ code: 14, info: { code: 'NOT_SERVING' } });
    expect(ids(session.answers)).toEqual([1, 2]);
    await stopped;
  });
});
