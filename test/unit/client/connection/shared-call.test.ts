// Appends that share a call: when they share a message, and what happens if the call ends early.
import { EventEmitter } from 'node:events';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import { SharedCall } from '../../../../src/client/connection/shared-call.ts';
import { afterMicrotasks, yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { decodeAnswers, encodeAnswers } from '../../../../src/wire/lists/append-answers.ts';
import type { ListedAnswer } from '../../../../src/wire/lists/loads.ts';
import type { AppendEventResponse } from '../../../../src/wire/gen/graveyar/v1/event_store.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { resultAt } from '../../../support/pipeline/scripted-pipeline.ts';

const nothing = (): void => undefined;

interface Started {
  readonly clock: ManualClock;
  /** The messages to the server. */
  readonly written: readonly Buffer[];
  readonly shared: SharedCall<AppendEventResponse>;
  /** The answer to the append that was made as number `id`, from 1. */
  readonly answer: (id: number) => void;
  /** The server ends the call with this status. */
  readonly end: (code: number) => void;
}

function start(): Started {
  const clock = new ManualClock();
  const written: Buffer[] = [];
  const write = (message: Buffer): number => written.push(message);
  const call = Object.assign(new EventEmitter(), { write, end: nothing, cancel: nothing });
  return {
    clock,
    written,
    shared: new SharedCall(call as unknown as ClientDuplexStream<Buffer, Buffer>, clock, {
      path: '',
      read: (message) => decodeAnswers(message) as readonly ListedAnswer<AppendEventResponse>[],
    }),
    answer: (correlationId) => {
      const result = { $case: 'success', success: resultAt(0) } as const;
      call.emit('data', encodeAnswers([{ correlationId, result }]));
    },
    end: (code) => {
      call.emit('error', Object.assign(new Error(`status ${code}`), { code, details: '' }));
    },
  };
}

it('sends a lone request at once, and gathers those of several callbacks while it is in flight', async () => {
  const { shared, written, answer } = start();
  const sent = [];
  for (let callback = 0; callback < 4; callback++) {
    sent.push(shared.send(new Uint8Array(8), 60_000, undefined));
    await new Promise<void>(afterMicrotasks);
    expect(written).toHaveLength(1);
  }
  await yieldToEventLoop();
  expect(written).toHaveLength(2);
  for (const id of [1, 2, 3, 4]) answer(id);
  await Promise.all(sent);
});

it.each([
  ['before any answer applies to its appends', false, 8],
  ['after an answer does not mean that the others were refused', true, 14],
])('a status %s', async (_name, isAnswered, code) => {
  const { shared, answer, end } = start();
  const appends = [1, 2].map(() => shared.send(new Uint8Array(8), 60_000, undefined));
  const outcomes = Promise.allSettled(appends);
  await yieldToEventLoop();
  if (isAnswered) answer(1);
  end(8);
  const [first, second] = await outcomes;
  expect(first?.status).toBe(isAnswered ? 'fulfilled' : 'rejected');
  expect(second).toMatchObject({ reason: { code } });
});

it('gets no further appends once an abort finds that the server was silent for 10 s', async () => {
  const { clock, shared, answer } = start();
  const callers = [1, 2, 3, 4].map(() => new AbortController());
  const appends = callers.map(({ signal }) => shared.send(new Uint8Array(8), 60_000, signal));
  const outcomes = Promise.allSettled(appends);
  await yieldToEventLoop();
  clock.advance(1);
  answer(1);
  clock.advance(9_999);
  callers[1]?.abort();
  expect(shared.isOpen).toBe(true);
  clock.advance(1);
  callers[2]?.abort();
  expect(shared.isOpen).toBe(false);
  // The call goes on for the others.
  answer(4);
  expect((await outcomes).map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'rejected', 'fulfilled']);
});
