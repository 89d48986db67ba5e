// A relayed session whose client leaves while the leader is being reached, or whose server stops.
import { PassThrough } from 'node:stream';
import { Metadata } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import { SLICE_MILLIS } from '../../../../../src/grpc/calls/limits/call-turns.ts';
import { CallContext } from '../../../../../src/grpc/calls/call-context.ts';
import { FailureReporter } from '../../../../../src/grpc/calls/failure-reporter.ts';
import type { Forwarder } from '../../../../../src/grpc/calls/forwarder.ts';
import type { RawDuplex } from '../../../../../src/grpc/calls/leader-connections.ts';
import { SessionRelay } from '../../../../../src/grpc/native/append/session-relay.ts';
import { noCallObserver } from '../../../../../src/runtime/telemetry/call-observer.ts';
import { silentLogger } from '../../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import type { Call } from '../../../../../src/grpc/calls/call.ts';

/** A relayed session. `statuses` are those that its client gets. */
function relayed(
  clock: ManualClock,
  reached: Promise<RawDuplex>,
): { relay: SessionRelay; context: CallContext; statuses: number[] } {
  const failures = new FailureReporter(silentLogger, () => undefined);
  const context = new CallContext({ clock, observer: noCallObserver, failures, unaryMillisMax: 1000 });
  const statuses: number[] = [];
  const base = {
    stream: Object.assign(new PassThrough(), { state: {} }),
    deadline: Infinity,
    startRead: () => undefined,
    peer: 'peer',
    sendStatus: ({ code }: { code: number }) => statuses.push(code),
  };
  const forwarder = { duplex: () => reached } as unknown as Forwarder;
  const call = base as unknown as Call;
  const relay = new SessionRelay(call, context, 'AppendSession', '/AppendSession', forwarder);
  relay.onReceiveMetadata(new Metadata());
  return { relay, context, statuses };
}

it('leaves no session open at the leader, even if the end of the call waits for its turn', async () => {
  const clock = new ManualClock();
  let cancelled = 0;
  const upstream = Object.assign(new PassThrough(), { cancel: () => (cancelled += 1) }) as unknown as RawDuplex;
  const reached = Promise.withResolvers<RawDuplex>();
  const { relay, context } = relayed(clock, reached.promise);

  // Other callers have used up this turn of the event loop.
  for (const caller of ['one', 'other']) context.turns.run(caller, () => undefined);
  clock.advance(SLICE_MILLIS);
  relay.onCancel();
  expect(relay.ended).toBe(false);
  reached.resolve(upstream);
  await reached.promise;
  expect(cancelled).toBe(1);
});

it('drops requests that arrive after it has told the leader to finish', async () => {
  const upstream = Object.assign(new PassThrough(), { cancel: () => undefined }) as unknown as RawDuplex;
  const reached = Promise.resolve(upstream);
  const { relay, statuses } = relayed(new ManualClock(), reached);
  await reached;
  relay.drain();
  relay.onReceiveMessage(Buffer.from('late'));
  await new Promise((resolve) => setImmediate(resolve));
  // UNAVAILABLE, because the server is stopping: not INTERNAL.
  expect(statuses).toEqual([14]);
});
