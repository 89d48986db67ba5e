// Messages are the same, however their bytes are divided into chunks.
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MessageAssembler } from '../../../../../src/grpc/calls/limits/message-assembler.ts';
import { framed } from '../../../../support/grpc/framed.ts';
import { runs } from '../../../../support/runs.ts';

const BYTES_MAX = 1024 * 1024;

describe('the message assembler', () => {
  it('returns exactly the messages that were sent', async () => {
    const length = fc.oneof(fc.nat(20), fc.nat(70_000), fc.integer({ min: 250_000, max: 300_000 }));
    const cuts = fc.array(fc.oneof(fc.integer({ min: 1, max: 9 }), fc.integer({ min: 1, max: 100_000 })));
    await fc.assert(
      fc.property(fc.array(length, { minLength: 1, maxLength: 6 }), cuts, (lengths, sizes) => {
        const messages = lengths.map((bytes, n) => framed(Buffer.alloc(bytes, n + 1), n % 2 === 1));
        const assembler = new MessageAssembler(BYTES_MAX);
        const found: Buffer[] = [];
        let rest = Buffer.concat(messages);
        for (const size of [...sizes, rest.length]) {
          if (rest.length > 0) found.push(...assembler.write(rest.subarray(0, size)));
          rest = rest.subarray(size);
        }
        expect(found.length).toBe(messages.length);
        expect(found.every((message, n) => message.equals(messages[n] ?? Buffer.alloc(0)))).toBe(true);
      }),
      { numRuns: runs(200) },
    );
  });

  it('accepts the largest message, and refuses a larger one when its header arrives', () => {
    const header = (bytes: number): Buffer => framed(Buffer.alloc(bytes)).subarray(0, 5);
    expect(new MessageAssembler(BYTES_MAX).write(header(BYTES_MAX))).toEqual([]);
    expect(() => new MessageAssembler(BYTES_MAX).write(header(BYTES_MAX + 1))).toThrow('at most 1048576');
  });
});

it('keeps no chunk, which could be one byte of a large buffer', () => {
  const assembler = new MessageAssembler(1_000_000);
  const message = Buffer.concat([Buffer.of(0, 0, 0x05, 0, 0), Buffer.alloc(0x05_0000, 'abc')]);
  const chunk = Buffer.alloc(1);
  const complete = [...message].flatMap((byte) => assembler.write(chunk.fill(byte)));
  expect(complete.map((one) => one.equals(message))).toEqual([true]);
});

it('frees a large unfinished message at once, but not one that it has returned', () => {
  const assembler = new MessageAssembler(BYTES_MAX);
  const message = framed(Buffer.alloc(BYTES_MAX, 1));
  const transfer = vi.spyOn(ArrayBuffer.prototype, 'transfer');
  onTestFinished(() => transfer.mockRestore());
  const [complete] = assembler.write(message);
  assembler.discard();
  assembler.write(message.subarray(0, -1));
  assembler.discard();
  expect([complete?.equals(message), transfer.mock.calls]).toEqual([true, [[0]]]);
});
