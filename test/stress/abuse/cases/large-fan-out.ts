/**
 * Large events for many live subscribers and consumers, each of which needs its own copy.
 */
import { randomUUID } from 'node:crypto';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { framed } from '../../../support/grpc/framed.ts';
import { connectRaw, RawStream } from '../../../support/grpc/raw-stream.ts';
import { encodeFields, pathOf } from '../../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../../support/kurrent/sample-calls.ts';
import { memoryCase, repeat } from '../memory-case.ts';
import type { Attack } from '../memory-case.ts';

const EACH = 40;
const EVENT_BYTES = 8 * 1024 * 1024;
const PAUSE_MILLIS = 1_000;

/** Subscribes with both APIs, consumes with as many consumer groups, and appends. */
export const fanOut: Attack = async (context, address, millis) => {
  const writer = new GraveyarClient(address, { deadlineMillis: 60_000 });
  const session = await connectRaw(address);
  context.defer(() => writer.close());
  context.defer(() => session.destroy());
  const stream = randomUUID();
  let bytes = 0;
  /** Resolves with the first response, or the end of the call. */
  const open = (method: string, request: Fields): Promise<unknown> => {
    const { stream: call, status } = new RawStream(session, method);
    call.on('data', (chunk: Buffer) => (bytes += chunk.length)).write(framed(encodeFields(request)));
    // A refused call does not close, because this side stays open.
    return Promise.race([status, new Promise((resolve) => call.once('data', resolve).once('end', resolve))]);
  };
  const subscribe = async (_: unknown, at: number): Promise<void> => {
    await writer.groups.create(`${stream}-${at}`, { stream });
    await open('graveyar.v1.ConsumerGroups/Consume', { 1: `${stream}-${at}`, 3: 100 });
    await open('Subscribe', { 1: { 1: stream } });
    await open(pathOf('Streams/Read').slice(1), { 1: { 1: { 1: { 3: stream }, 3: {} }, 6: {}, 8: {} } });
  };
  await Promise.all(Array.from({ length: EACH }, subscribe));
  const event = { type: 'large', data: Buffer.alloc(EVENT_BYTES), contentType: 'application/octet-stream' };
  const events = await repeat(1, millis, async () => {
    await writer.append(stream, [event]).catch(() => undefined);
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MILLIS));
  });
  session.destroy();
  writer.close();
  return `${events} events of 8 MiB for ${3 * EACH} calls, ${Math.round(bytes / 2 ** 20)} MiB delivered`;
};

export default memoryCase('large-fan-out', `Events of 8 MiB for ${3 * EACH} live subscribers and consumers.`, fanOut);
