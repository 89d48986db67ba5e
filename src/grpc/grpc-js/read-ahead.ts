/**
 * Stops a client's stream of responses from reading ahead. grpc-js reads 16 messages ahead, and has
 * no option for that.
 */
import type { Readable } from 'node:stream';

/** Stops the stream from reading ahead, and returns whether that has taken effect. */
export function stopReadingAhead(responses: Readable): boolean {
  const state = Reflect.get(responses, '_readableState') as object | undefined;
  if (state !== undefined) Reflect.set(state, 'highWaterMark', 0);
  return responses.readableHighWaterMark === 0;
}
