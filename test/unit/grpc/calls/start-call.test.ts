// Calls that begin while the server stops.
import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { CallContext } from '../../../../src/grpc/calls/call-context.ts';
import { startCall } from '../../../../src/grpc/calls/start-call.ts';
import { FailureReporter } from '../../../../src/grpc/calls/failure-reporter.ts';
import type { ServerCall } from '../../../../src/grpc/calls/server-call.ts';
import { noCallObserver } from '../../../../src/runtime/telemetry/call-observer.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import type { Call } from '../../../../src/grpc/calls/call.ts';

it('a call that waited for its turn when the server began to stop is told so, like the others', () => {
  const failures = new FailureReporter(silentLogger, () => undefined);
  const context = new CallContext({
    clock: new ManualClock(),
    observer: noCallObserver,
    failures,
    unaryMillisMax: 1000,
  });
  const steps: string[] = [];
  const call = { drain: () => steps.push('drained') } as unknown as ServerCall;
  const method = { path: '/Subscribe', requestStream: false, responseStream: true, create: () => call };
  const base = { stream: new PassThrough(), start: () => steps.push('started') };
  const begin = (): void => startCall(base as unknown as Call, method, { methods: [method], context });
  begin();
  context.drain();
  begin();
  expect(steps).toEqual(['started', 'started', 'drained']);
});
