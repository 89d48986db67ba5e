// Chunks that hold several messages, as a busy session sends them.
import { once } from 'node:events';
import type { ServerHttp2Stream } from 'node:http2';
import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import type { MessageDecoder } from '../../../../../src/grpc/calls/call.ts';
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
