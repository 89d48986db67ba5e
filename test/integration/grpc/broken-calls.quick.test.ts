// A call may fail in the same packet that begins it. That must not end the process.
import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { defined } from '../../../src/lib/assert.ts';
import { parseHostPort } from '../../../src/runtime/net/host-port.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { callHeaders, END_HEADERS, FRAME, frame, PREFACE } from '../../support/grpc/http2-frames.ts';

const NONE = Buffer.alloc(0);
const CALL = frame(FRAME.headers, END_HEADERS, 1, callHeaders('/graveyar.v1.EventStore/AppendSession'));
const EMPTY = frame(FRAME.data, 0, 1, NONE);

it.each([
  ['a flood of empty frames', Buffer.alloc(2_000 * EMPTY.length, EMPTY)],
  ['a reset with an error code', frame(FRAME.reset, 0, 1, Buffer.of(0, 0, 0, 2))],
  ['a frame that violates the protocol', frame(FRAME.continuation, 0, 1, NONE)],
])('the server survives a call that is followed by %s', async (_, frames) => {
  const uncaught: unknown[] = [];
  const record = (error: unknown): void => void uncaught.push(error);
  process.on('uncaughtExceptionMonitor', record);
  const service = await startService();
  const client = new GraveyarClient(service.address);
  onTestFinished(async () => {
    process.off('uncaughtExceptionMonitor', record);
    client.close();
    await service.stop();
  });
  // Whether a call begins at once or waits for its turn depends on the time that others took.
  for (let revision = 0; revision < 10; revision++) {
    const socket = connect(defined(parseHostPort(service.address), 'the address of the server'));
    socket.on('error', () => undefined).resume();
    socket.end(Buffer.concat([PREFACE, frame(FRAME.settings, 0, 0, NONE), CALL, frames]));
    await once(socket, 'finish');
    expect(await client.append('s', [{ type: 't' }])).toMatchObject({ lastRevision: revision });
    socket.destroy();
  }
  expect(uncaught).toEqual([]);
});
