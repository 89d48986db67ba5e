/**
 * Requests that take far more memory or time than their size suggests.
 */
import { framed } from '../../../support/grpc/framed.ts';
import { connectRaw, RawStream } from '../../../support/grpc/raw-stream.ts';
import { encodeFields, pathOf } from '../../../support/kurrent/sample-calls.ts';
import { memoryCase, repeat } from '../memory-case.ts';
import type { Attack } from '../memory-case.ts';

const CALLS = 900;
const times = <T>(count: number, item: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => item(at));
const words = (item: number): string[] => times(32, (at) => `${item}-${at}`);

/** Each method and its messages. No call is half-closed, so the server keeps what it has read. */
function requests(): (readonly [string, Buffer])[] {
  const records = { 1: 's', 2: times(3_000, () => ({ 3: { 1: 1, 2: 't' } })) };
  const query = { 2: { 1: { 5: { 1: times(32, (item) => ({ 1: words(item), 2: words(item) })) } } } };
  const emptyMessages = Buffer.alloc(5 * 6_000);
  return [
    [pathOf('StreamsService/AppendSession').slice(1), framed(encodeFields(records))],
    ['Subscribe', framed(encodeFields(query))],
    ['Subscribe', Buffer.concat([framed(encodeFields({ 1: { 1: 's' } })), emptyMessages])],
  ];
}

/** Opens calls, and opens another when the server ends one. */
export const sendCostly: Attack = async (context, address, millis) => {
  const session = await connectRaw(address);
  context.defer(() => session.destroy());
  const all = requests();
  const over = new Promise((resolve) => setTimeout(resolve, millis + 1));
  const calls = await repeat(CALLS, millis, async (lane) => {
    const [method, bytes] = all[lane % all.length] ?? ['', Buffer.alloc(0)];
    const { stream } = new RawStream(session, method);
    stream.write(bytes);
    await Promise.race([new Promise((resolve) => stream.once('end', resolve).once('close', resolve)), over]);
    stream.destroy();
  });
  session.destroy();
  return `${calls} calls`;
};

export default memoryCase(
  'costly-requests',
  `${CALLS} calls at a time with thousands of tiny events, of words in a query, or of empty messages.`,
  sendCostly,
);
