// A session whose call stays open, but gets no answers, and how it puts appends into messages.
import { EventEmitter } from 'node:events';
import { describe, expect, it } from 'vitest';
import { AppendSession } from '../../../../src/client/append/append-session.ts';
import type { RpcCaller, OpenedCall } from '../../../../src/client/connection/caller.ts';
import { DeadlineExceededError } from '../../../../src/client/index.ts';
import { Traces } from '../../../../src/client/traces/traces.ts';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { AppendSessionRequest } from '../../../../src/wire/gen/graveyar/v1/event_store.ts';
import { encodeAnswers } from '../../../../src/wire/lists/append-answers.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

class FakeCall extends EventEmitter {
  /** The correlation ids of each message. */
  readonly messages: number[][] = [];
  cancelled = false;

  get ids(): number[] {
    return this.messages.flat();
  }

  write(message: Uint8Array): void {
    this.messages.push(AppendSessionRequest.decode(message).appends.map((each) => each.correlationId));
  }

  cancel(): void {
    this.cancelled = true;
  }

  end(): void {
    this.emit('end');
  }

  answer(correlationId: number): void {
    const success = { firstRevision: 0, lastRevision: 0, firstPosition: 0, lastPosition: 0, duplicate: false };
    this.emit('data', encodeAnswers([{ correlationId, result: { $case: 'success', success } }]));
  }
}

function sessionOf(window: number) {
  const clock = new ManualClock();
  const calls: FakeCall[] = [];
  const duplex = (): Promise<OpenedCall> => {
    const call = new FakeCall();
    calls.push(call);
    return Promise.resolve({ call, failed: (error: unknown) => error } as unknown as OpenedCall);
  };
  const settings = { deadlineMillis: 1_000, backoff: { first: 1, longest: 1 }, clock, traces: new Traces(false) };
  const session = new AppendSession({ duplex, settings, mayTryAgain: () => true } as unknown as RpcCaller, { window });
  const append = (): Promise<unknown> => session.append('s', [{ type: 't' }]).catch((error: unknown) => error);
  return { clock, calls, session, append };
}

describe('a session whose call gets no answer', () => {
  it('sends later appends on a new call, and can be closed', async () => {
    const { clock, calls, session, append } = sessionOf(1);
    const first = append();
    await yieldToEventLoop();
    clock.advance(700);
    const second = append();
    clock.advance(400);
    clock.advance(400);
    expect(await first).toBeInstanceOf(DeadlineExceededError);
    await yieldToEventLoop();
    expect(calls.map(({ ids, cancelled }) => [ids, cancelled])).toEqual([
      [[1], true],
      [[2], false],
    ]);
    const closed = session.close();
    clock.advance(2_000);
    expect(await second).toBeInstanceOf(DeadlineExceededError);
    await closed;
  });

  it('keeps a call that is slow, but answers', async () => {
    const { clock, calls, append } = sessionOf(3);
    const [first, second] = [append(), append()];
    await yieldToEventLoop();
    clock.advance(900);
    calls[0]?.answer(1);
    expect(await first).toMatchObject({ lastRevision: 0 });
    clock.advance(600);
    expect(await second).toBeInstanceOf(DeadlineExceededError);
    expect(calls.map(({ cancelled }) => cancelled)).toEqual([false]);
  });
});

describe('the messages of a session', () => {
  it('have all appends that are ready, up to the limit of a list', async () => {
    const { calls, append } = sessionOf(1_000);
    const first = [append(), append()];
    await yieldToEventLoop();
    calls[0]?.answer(1);
    await first[0];
    for (let n = 0; n < 300; n++) void append();
    await yieldToEventLoop();
    expect(calls[0]?.messages.map(({ length }) => length)).toEqual([2, 256, 44]);
    expect(calls[0]?.ids).toEqual(Array.from({ length: 302 }, (_, at) => at + 1));
  });

  it('repeat the unanswered appends in one list on the next call', async () => {
    const { clock, calls, append } = sessionOf(1_000);
    void append();
    await yieldToEventLoop();
    calls[0]?.answer(1);
    for (let n = 0; n < 3; n++) void append();
    await yieldToEventLoop();
    calls[0]?.emit('error', new Error('lost'));
    clock.advance(1);
    await yieldToEventLoop();
    await yieldToEventLoop();
    calls[1]?.answer(2);
    void append();
    await yieldToEventLoop();
    expect(calls.map(({ messages }) => messages)).toEqual([
      [[1], [2, 3, 4]],
      [[2, 3, 4], [5]],
    ]);
  });
});
