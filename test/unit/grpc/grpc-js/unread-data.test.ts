// Data that waits in a stream takes memory in proportion to its bytes, however it was cut.
import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { BLOCK_BYTES, pushCompactly } from '../../../../src/grpc/grpc-js/unread-data.ts';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';

const SOCKET_READ_BYTES = 64 * 1024;

/** A paused stream that pauses again after each chunk, like a call. */
function pausedStream() {
  const stream = new Readable({ read: () => undefined });
  const chunks: Buffer[] = [];
  stream.pause().on('data', (chunk: Buffer) => {
    chunks.push(chunk);
    stream.pause();
  });
  const readAll = async (): Promise<void> => {
    pushCompactly(stream, null);
    await new Promise((resolve) =>
      stream
        .on('pause', () => stream.resume())
        .on('end', resolve)
        .resume(),
    );
  };
  return { stream, chunks, readAll };
}

it.each([[[1]], [[1, BLOCK_BYTES / 2]], [[BLOCK_BYTES / 2 - 1]]])(
  'keeps no socket read alive for frames of %j bytes',
  async (sizes) => {
    const { stream, chunks, readAll } = pausedStream();
    let sent = 0;
    for (let frame = 0; frame < 500; frame++) {
      const chunk = Buffer.allocUnsafeSlow(SOCKET_READ_BYTES).subarray(0, sizes[frame % sizes.length]);
      pushCompactly(stream, chunk);
      sent += chunk.length;
    }
    await readAll();
    expect(Buffer.concat(chunks).length).toBe(sent);
    expect(chunks.length).toBeLessThanOrEqual(2 + (4 * sent) / BLOCK_BYTES);
    const held = chunks.reduce((sum, { buffer }) => sum + buffer.byteLength, 0);
    expect(held).toBeLessThanOrEqual(SOCKET_READ_BYTES + 2 * sent);
  },
);

it('delivers all bytes in order without further pushes, whenever the stream is resumed', async () => {
  const step = fc.oneof(fc.constantFrom('resume', 'wait'), fc.constantFrom(1, 5, 5_000, 9_000, 20_000));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), async (steps) => {
      const { stream, chunks } = pausedStream();
      const sent: Buffer[] = [];
      for (const [at, one] of steps.entries()) {
        if (one === 'resume') stream.resume();
        else if (one === 'wait') await yieldToEventLoop();
        else {
          sent.push(Buffer.alloc(one, at));
          pushCompactly(stream, Buffer.alloc(one, at));
        }
      }
      for (let left = sent.length; left > 0; left--) {
        stream.resume();
        await yieldToEventLoop();
      }
      expect(Buffer.concat(chunks).equals(Buffer.concat(sent))).toBe(true);
    }),
  );
});
