/**
 * Calls whose responses the client never reads, because its HTTP/2 window is closed.
 */
import { GraveyarClient } from '../../../../src/client/index.ts';
import { framed } from '../../../support/grpc/framed.ts';
import { connectRaw, RawStream } from '../../../support/grpc/raw-stream.ts';
import { memoryCase, repeat } from '../memory-case.ts';
import type { Attack } from '../memory-case.ts';

const MiB = 1024 * 1024;
const EVENTS = 4;
const CALLS = 500;
/** Each method with a valid request. */
const METHODS: readonly (readonly [string, Buffer])[] = [
  ['ReadAll', Buffer.alloc(0)],
  ['Subscribe', Buffer.of(0x12, 0)],
  ['grpc.reflection.v1.ServerReflection/ServerReflectionInfo', Buffer.from('"\x16graveyar.v1.EventStore')],
];

/** Reads large events, subscribes to them, and calls gRPC reflection. */
export const leaveResponses: Attack = async (context, address, millis) => {
  const writer = new GraveyarClient(address, { deadlineMillis: 60_000 });
  context.defer(() => writer.close());
  const event = { type: 'large', data: Buffer.alloc(15 * MiB), contentType: 'application/octet-stream' };
  // Other attacks at the same time may leave no memory for them.
  const append = (): Promise<unknown> => writer.append('large', [event]).catch(() => undefined);
  await Promise.all(Array.from({ length: EVENTS }, append));
  const session = await connectRaw(address, { initialWindowSize: 0 });
  context.defer(() => session.destroy());
  const end = performance.now() + millis;
  const calls = await repeat(CALLS, millis, async (lane) => {
    const [method, request] = METHODS[lane % METHODS.length] ?? ['', Buffer.alloc(0)];
    const { stream, status } = new RawStream(session, method);
    stream.end(framed(request));
    const left = new Promise((resolve) => setTimeout(resolve, Math.max(0, end - performance.now())));
    await Promise.race([status, left]);
    stream.destroy();
  });
  session.destroy();
  writer.close();
  return `${calls} calls with a closed window`;
};

export default memoryCase(
  'untaken-responses',
  `${CALLS} reads, subscriptions and reflection calls at a time, from a client that reads no response.`,
  leaveResponses,
);
