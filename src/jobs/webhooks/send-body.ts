/**
 * Writes the body of a request so that an early answer can be read. A receiver may refuse a large
 * body and reset the connection. Node then fails at the next write, and drops the unread answer.
 *
 * Invariant: the event loop polls the socket between any two parts of a body.
 */
import type { ClientRequest } from 'node:http';
import { yieldToEventLoop } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { KiB } from '../../lib/sizes.ts';

/** A part of this size usually takes one system call. */
export const PART_BYTES = 64 * KiB;
/**
 * With `isPaced`, the sender waits this long after the first part, and 1 ms after each further
 * part.
 */
const FIRST_PAUSE_MILLIS = 100;

/**
 * Ends the request with the body, unless the receiver refuses it first. Set `isPaced` if a body of
 * this size has broken a connection before: pauses between the parts let a refusal arrive in time.
 */
export function sendBody(request: ClientRequest, body: Buffer, isPaced: boolean, clock: Clock): void {
  if (body.length <= PART_BYTES) {
    request.end(body);
    return;
  }
  let sent = 0;
  let isAnswered = false;
  const writePart = (): void => {
    if (isAnswered || request.destroyed) return;
    const part = body.subarray(sent, sent + PART_BYTES);
    const millis = sent === 0 ? FIRST_PAUSE_MILLIS : 1;
    sent += part.length;
    if (sent === body.length) request.end(part);
    else request.write(part, () => (isPaced ? clock.setTimer(millis, writeSoon) : writeSoon()));
  };
  const writeSoon = (): void => void yieldToEventLoop().then(writePart);
  request.on('response', (response) => {
    isAnswered = true;
    if (request.writableEnded) return;
    // A receiver that accepts at once may still read the body.
    if ((response.statusCode ?? 0) < 300) request.end(body.subarray(sent));
    else response.on('end', () => request.destroy());
  });
  writePart();
}
