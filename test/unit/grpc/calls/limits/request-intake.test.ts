// Chunks that hold several messages, as a busy session sends them.
import { once } from 'node:events';
import type { ServerHttp2Stream } from 'node:http2';
import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import type { MessageDecoder } from '../../../../../src/grpc/calls/call.ts';
import { HeldRequests } from '../../../../../src/grpc/calls/held-requests.ts';
import { RequestIntake } from '../../../../../src/grpc/calls/limits/request-intake.ts';
import { ByteBudget } from '../../../../../src/lib/flow/byte-budget.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

it('a stream gets one listener and one decoder, however many of its messages are divided', () => {
  const budget = new ByteBudget('requests', 1000);
  const intake = new RequestIntake({ budget, clock: new ManualClock(), messageBytesMax: 100 });
  const stream = new PassThrough() as unknown as ServerHttp2Stream;
  const before = stream.listenerCount('close');
  let decoders = 0;
  intake.follow(stream, { ended: false, refuse: () => undefined, decodeWith: () => (decoders += 1) });
  const twoMessages = Buffer.from([0, 0, 0, 0, 1, 7, 0, 0, 0, 0, 1, 7]);
  for (let n = 0; n < 5; n++)
    for (const part of [twoMessages.subarray(0, 8), twoMessages.subarray(8)]) stream.emit('data', part);
  expect([stream.listenerCount('close') - before, decoders]).toEqual([1, 1]);
});

it.each([
  [64, [64]],
  [65, [64, 1]],
  [200, [64, 64, 64, 8]],
])('%i messages in one chunk reach the library in parts of %j', async (count, expected) => {
  const budget = new ByteBudget('requests', 1000);
  const intake = new RequestIntake({ budget, clock: new ManualClock(), messageBytesMax: 100 });
  const stream = new PassThrough() as unknown as ServerHttp2Stream;
  let decoder: MessageDecoder | null = null;
  intake.follow(stream, { ended: false, refuse: () => undefined, decodeWith: (given) => (decoder = given) });
  const parts: number[] = [];
  stream.on('data', (chunk: Buffer) => {
    // The library's own decoder takes all messages of a chunk.
    parts.push(decoder?.write(chunk).length ?? chunk.length / 5);
    setImmediate(() => stream.resume());
  });
  stream.end(Buffer.alloc(5 * count));
  await once(stream, 'end');
  expect(parts).toEqual(expected);
});

it.each([
  { others: 100, collected: 400, waits: false },
  { others: 101, collected: 100, waits: true },
  { others: 100, collected: 401, waits: true },
])('a call does not wait for the memory that it has collected itself: %j', ({ others, collected, waits }) => {
  const [budget, clock] = [new ByteBudget('requests', 1000), new ManualClock()];
  const intake = new RequestIntake({ budget, clock, messageBytesMax: 500 });
  const stream = new PassThrough() as unknown as ServerHttp2Stream;
  const context = { memory: { requests: budget, intake }, stalled: { remove: () => undefined } };
  const call = { ended: false, refuse: () => undefined, decodeWith: () => undefined };
  const held = new HeldRequests(call as never, { stream } as never, context as never);
  intake.follow(stream, { ...call, mayOverdraw: (bytes, undelivered) => held.mayOverdraw(bytes, undelivered) });
  budget.setAside(900);
  budget.charge(others);
  held.collect(Buffer.alloc(collected));
  stream.emit('data', Buffer.from([0, 0, 0, 0, 50]));
  expect(intake.holdsBack(stream)).toBe(waits);
  budget.release(others);
  clock.advance(1000);
  expect([intake.holdsBack(stream), budget.waiting, budget.used]).toEqual([false, 0, 2 * (collected + 50)]);
});
