// Which appends share a call, and which are unary calls.
import { EventEmitter } from 'node:events';
import type { Client } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import { APPEND, SharedAppends } from '../../../../src/client/append/shared-appends.ts';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

/** Behind a proxy that passes on unary calls, but nothing of a call that stays open. */
function buffering(): { readonly client: Client; readonly calls: string[] } {
  const calls: string[] = [];
  const nothing = (): void => undefined;
  const client = {
    makeBidiStreamRequest: () => {
      calls.push('shared');
      return Object.assign(new EventEmitter(), { write: nothing, end: nothing, cancel: nothing });
    },
    makeUnaryRequest: (...given: readonly unknown[]) => {
      calls.push('unary');
      queueMicrotask(() => (given[6] as (error: null, answer: Buffer) => void)(null, Buffer.alloc(0)));
      return { cancel: nothing };
    },
  };
  return { client: client as unknown as Client, calls };
}

it.each([
  ['deadlines', 4],
  ['signals', 1],
])('appends with %s are unary calls for a minute when no shared call was answered for 10 s', async (limit, code) => {
  const clock = new ManualClock();
  const appends = new SharedAppends(clock);
  const { client, calls } = buffering();
  const append = (): Promise<unknown> => {
    const aborted = new AbortController();
    if (limit === 'signals') clock.setTimer(6_000, () => aborted.abort());
    const attempt = {
      authorization: null,
      requiresLeader: true,
      deadline: clock.monotonicMillis() + (limit === 'signals' ? 60_000 : 6_000),
      signal: aborted.signal,
    };
    return appends.append(client, APPEND, new Uint8Array(8), attempt).catch((error: unknown) => error);
  };
  await append();
  for (const [at, expected] of ['shared', 'shared'].entries()) {
    // A first append after a pause is a unary call.
    if (at > 0) await append();
    const late = append();
    await yieldToEventLoop();
    expect(calls.at(-1)).toBe(expected);
    clock.advance(6_000);
    expect(await late).toMatchObject({ code });
  }
  calls.length = 0;
  await append();
  await append();
  clock.advance(59_000);
  await append();
  await append();
  expect(calls).toEqual(['unary', 'unary', 'unary', 'unary']);
  clock.advance(1_000);
  await append();
  void append();
  expect(calls.at(-1)).toBe('shared');
});
