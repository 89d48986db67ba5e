// Messages wait for the turn of their connection when the slice of the event loop is over.
import { expect, it } from 'vitest';
import { CallTurns, SLICE_MILLIS } from '../../../../../src/grpc/calls/limits/call-turns.ts';
import { PacedListener } from '../../../../../src/grpc/calls/limits/paced-listener.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const nothing = (): void => undefined;

/** A call for which each message takes a whole slice. */
function slowCall() {
  const clock = new ManualClock();
  const onReceiveMessage = (): void => {
    call.received += 1;
    clock.advance(SLICE_MILLIS);
  };
  const others = { onReceiveMetadata: nothing, onReceiveHalfClose: nothing, onCancel: nothing };
  const call = { ended: false, received: 0, onReceiveMessage, ...others };
  return { call, listener: new PacedListener(call, new CallTurns(clock, Infinity, Infinity), {}) };
}

it.each([
  [0, 128],
  [8 * 1024, 4],
  [16 * 1024, 2],
])('with messages of %i bytes, message %i waits for a later turn', async (length, count) => {
  const { call, listener } = slowCall();
  for (let at = 0; at < count; at++) listener.onReceiveMessage(new Uint8Array(length));
  expect(call.received).toBe(count - 1);
  await expect.poll(() => call.received).toBe(count);
});

it('a call that has ended meanwhile does not get the message', async () => {
  const { call, listener } = slowCall();
  for (let at = 0; at < 2; at++) listener.onReceiveMessage(new Uint8Array(64 * 1024));
  call.ended = true;
  for (let at = 0; at < 5; at++) await new Promise(setImmediate);
  expect(call.received).toBe(1);
});
