/**
 * Reads the body of a request within the memory for requests. It counts the bytes as they arrive,
 * so a client that only announces a large body holds nothing.
 */
import { StoreError } from '../../domain/errors.ts';
import { countText, invalidArgument } from '../../domain/validate/validate-text.ts';
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';
import { MiB } from '../../lib/sizes.ts';
import { BodyTooLarge } from '../json/request-errors.ts';
import type { Exchange } from './http-call.ts';

/**
 * The largest event fits into this size, even in base64. A larger body would hold up the event loop
 * while it is parsed.
 */
export const BODY_BYTES_MAX = 24 * MiB;
/**
 * A body is in memory three times: as bytes, as text for the scanner, and encoded for the method.
 */
const COPIES = 3;
/** The memory of the objects around a chunk, however small the chunk is. */
const CHUNK_BYTES = 256;

/**
 * Resolves to what `use` makes of the body, whose memory is counted until then. Rejects with
 * INVALID_ARGUMENT, OVERLOADED or the reason of the exchange's signal.
 */
export async function withBody<T>(
  { request, signal }: Exchange,
  { budget, bytesMax }: { readonly budget: ByteBudget; readonly bytesMax: number },
  use: (body: Buffer) => T,
): Promise<T> {
  const tooLarge = (): Error => new BodyTooLarge('body', 'is too large', `up to ${countText(bytesMax)} bytes`);
  if (Number(request.headers['content-length']) > bytesMax) throw tooLarge();
  const encoding = request.headers['content-encoding'] ?? 'identity';
  if (encoding !== 'identity') throw invalidArgument('content-encoding', `is "${encoding}"`, 'no compression');
  signal.throwIfAborted();
  const chunks: Buffer[] = [];
  let length = 0;
  let taken = 0;
  let stop = (): void => undefined;
  try {
    await new Promise((resolve, reject) => {
      const abort = (): void => reject(signal.reason as Error);
      const add = (chunk: Buffer): void => {
        const bytes = COPIES * chunk.length + CHUNK_BYTES;
        length += chunk.length;
        if (length <= bytesMax && budget.take(bytes)) {
          taken += bytes;
          chunks.push(chunk);
          return;
        }
        stop();
        reject(length > bytesMax ? tooLarge() : memoryFull(budget));
      };
      stop = () => {
        request.off('data', add);
        signal.removeEventListener('abort', abort);
      };
      signal.addEventListener('abort', abort);
      request.on('data', add).once('end', resolve);
    });
    return use(Buffer.concat(chunks.splice(0)));
  } finally {
    stop();
    chunks.length = 0;
    budget.release(taken);
  }
}

function memoryFull({ limit }: ByteBudget): Error {
  const message = `the memory for requests (${countText(limit)} bytes) is full; nothing was done, try again later`;
  return new StoreError('OVERLOADED', message, { queue: 'memory for requests, in bytes', limit });
}
