/** Large requests that never end. */
import { limits } from '../../../../src/domain/limits.ts';
import { framed } from '../../../support/grpc/framed.ts';
import { connectRaw, RawStream } from '../../../support/grpc/raw-stream.ts';
import { memoryCase, repeat } from '../memory-case.ts';
import type { Attack } from '../memory-case.ts';

const CALLS = 30;
const MiB = 1024 * 1024;
/** Bytes sent of each request: all but the last ones. */
const SENT = 30 * MiB;

/** Sends them on one connection, and waits for the server to end each call. */
export const leaveUnfinished: Attack = async (context, address, millis) => {
  const announced = framed(Buffer.alloc(0));
  announced.writeUInt32BE(Math.min(limits.requestBytes, 36 * MiB), 1);
  const piece = Buffer.alloc(MiB);
  const session = await connectRaw(address);
  context.defer(() => session.destroy());
  // The server owes this connection no answer, so each wait ends with the attack.
  const over = new Promise((resolve) => setTimeout(resolve, millis + 1));
  let bytes = 0;
  const calls = await repeat(CALLS, millis, async () => {
    const { stream, status } = new RawStream(session, 'AppendEvent');
    const answer = { came: false };
    const ended = Promise.race([status, over]).then(() => (answer.came = true));
    stream.write(announced);
    for (let at = 0; at < SENT && !answer.came; at += piece.length) {
      await Promise.race([new Promise((resolve) => stream.write(piece, resolve)), ended]);
      bytes += piece.length;
    }
    await ended;
    stream.destroy();
  });
  session.destroy();
  return `${calls} unfinished requests, ${Math.round(bytes / MiB)} MiB sent`;
};

export default memoryCase(
  'unfinished-requests',
  `${CALLS} large requests at a time that are never completed.`,
  leaveUnfinished,
);
