/**
 * Many connections that each begin a thousand calls in one packet.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { defined } from '../../../../src/lib/assert.ts';
import { parseHostPort } from '../../../../src/runtime/net/host-port.ts';
import { callHeaders, END_HEADERS, FRAME, frame, PREFACE } from '../../../support/grpc/http2-frames.ts';
import { pause } from '../../../support/within.ts';
import { memoryCase, repeat } from '../memory-case.ts';
import type { Attack } from '../memory-case.ts';

const CONNECTIONS = 150;
const CALLS = 1_000;
/** Long enough for the server to begin all connections, and later to read all calls. */
const PAUSE_MILLIS = 1_000;

/** Opens all connections first, so that the server finds the calls of all in the same turn. */
export const sendBursts: Attack = async (context, address, millis) => {
  const headers = callHeaders('/graveyar.v1.EventStore/AppendSession');
  const calls = Array.from({ length: CALLS }, (_, at) => frame(FRAME.headers, END_HEADERS, 2 * at + 1, headers));
  const burst = Buffer.concat(calls);
  const open = async (): Promise<Socket> => {
    const socket = connect(defined(parseHostPort(address), 'the address of the server'));
    context.defer(() => socket.destroy());
    await once(socket, 'connect');
    socket.on('error', () => undefined).resume();
    socket.write(Buffer.concat([PREFACE, frame(FRAME.settings, 0, 0, Buffer.alloc(0))]));
    return socket;
  };
  const rounds = await repeat(1, millis, async () => {
    const sockets = await Promise.all(Array.from({ length: CONNECTIONS }, open));
    await pause(PAUSE_MILLIS);
    for (const socket of sockets) socket.write(burst);
    await pause(PAUSE_MILLIS);
    for (const socket of sockets) socket.destroy();
  });
  return `${rounds} times ${CONNECTIONS * CALLS} calls`;
};

export default memoryCase(
  'call-bursts',
  `${CONNECTIONS} connections that each begin ${CALLS} calls at once.`,
  sendBursts,
);
