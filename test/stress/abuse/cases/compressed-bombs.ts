/**
 * Requests of some kilobytes that inflate to the maximum size of a request.
 */
import { gzipSync } from 'node:zlib';
import { limits } from '../../../../src/domain/limits.ts';
import { framed } from '../../../support/grpc/framed.ts';
import { connectRaw, RawStream } from '../../../support/grpc/raw-stream.ts';
import { memoryCase, repeat } from '../memory-case.ts';
import type { Attack } from '../memory-case.ts';

const CALLS = 20;

/** Sends them, many at a time, on one connection. */
export const sendBombs: Attack = async (context, address, millis) => {
  const bomb = framed(gzipSync(Buffer.alloc(limits.requestBytes - 1024)), true);
  const session = await connectRaw(address);
  context.defer(() => session.destroy());
  const sent = await repeat(CALLS, millis, async () => {
    const { stream, status } = new RawStream(session, 'AppendEvent', { 'grpc-encoding': 'gzip' });
    stream.end(bomb);
    await status;
  });
  session.destroy();
  return `${sent} compressed requests of ${bomb.length} bytes`;
};

export default memoryCase(
  'compressed-bombs',
  `${CALLS} requests at a time that inflate from 70 KiB to 72 MiB.`,
  sendBombs,
);
