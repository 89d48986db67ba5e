/**
 * Opens the HTTP/2 sessions of grpc-js. The library would create them with Node's limit on resets,
 * for which it has no option, and would close them without saying why.
 *
 * Invariant: a session that this side closes is reported with the reason, unless the server stops.
 */
import { performServerHandshake } from 'node:http2';
import type { Http2Server, Http2Session, ServerHttp2Session, ServerOptions } from 'node:http2';
import type { Socket } from 'node:net';
import { ServerCredentials } from '@grpc/grpc-js';
import type { Server } from '@grpc/grpc-js';
import { defined } from '../../lib/assert.ts';
import { systemClock } from '../../lib/clock.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import type { ClosedConnection } from '../../runtime/net/connection-gate.ts';
import { closeAtExpiry } from './client-certificates.ts';

/** The time from the answer to a ping until the next ping. */
export const KEEPALIVE_MILLIS = 30_000;
/** The calls of a client that does not answer a ping in this time are cancelled. */
export const KEEPALIVE_TIMEOUT_MILLIS = 20_000;

const UNLIMITED = 2 ** 32 - 1;

const SESSION_OPTIONS: ServerOptions = {
  // Node would count every cancelled call. `rapid-resets.ts` guards against floods instead.
  streamResetBurst: UNLIMITED,
  streamResetRate: UNLIMITED,
  // Calls have their own budgets. Node's limit would refuse all calls behind one large response.
  maxSessionMemory: UNLIMITED,
  maxSendHeaderBlockLength: UNLIMITED,
};

/** Returns the function that serves a socket, which may have TLS, with the calls of `server`. */
export function serveSessions(
  server: Server,
  streamsMax: number,
  clock: Clock,
  closed: ClosedConnection,
): (socket: Socket) => void {
  // The library has no public API for the HTTP/2 server of an injector.
  server.createConnectionInjector(ServerCredentials.createInsecure());
  const [listener] = (Reflect.get(server, 'http2Servers') as ReadonlyMap<Http2Server, unknown>).keys();
  const library = defined(listener, "the HTTP/2 server of grpc-js's injector");
  const options = { ...SESSION_OPTIONS, settings: { maxConcurrentStreams: streamsMax } };
  return (socket) => {
    const address = socket.remoteAddress ?? '';
    const report = (reason: string): void => closed(address, reason);
    const session: ServerHttp2Session = performServerHandshake(socket, options);
    session.on('stream', (stream, headers) => library.emit('stream', stream, headers));
    session.on('error', (error: NodeJS.ErrnoException) => {
      const isByClient = error.syscall !== undefined || error.code === 'ERR_HTTP2_SESSION_ERROR';
      if (!isByClient) report(error.code === undefined ? error.message : `HTTP/2 has failed: ${error.message}`);
    });
    library.emit('session', session);
    // Pings cross a real network, whichever clock the calls have.
    keepAlive(session, systemClock);
    closeAtExpiry(session, clock, report);
  };
}

/** Pings the client until the session closes. Without an answer, the session ends with an error. */
export function keepAlive(session: Http2Session, clock: Clock): void {
  let cancel: CancelTimer;
  const ping = (): void => {
    if (session.destroyed) return;
    const limit = `${KEEPALIVE_TIMEOUT_MILLIS / 1000} s`;
    // After a GOAWAY, Node sends no pings. A dead client would go unnoticed, so the limit stays.
    const reason = session.closed
      ? `the connection was still draining more than ${limit} after a GOAWAY`
      : `the client did not answer a ping within ${limit}`;
    cancel = clock.setTimer(KEEPALIVE_TIMEOUT_MILLIS, () => session.destroy(new Error(reason)));
    session.ping((error) => {
      if (error !== null) return;
      cancel();
      cancel = clock.setTimer(KEEPALIVE_MILLIS, ping);
    });
  };
  cancel = clock.setTimer(KEEPALIVE_MILLIS, ping);
  session.once('close', () => cancel());
}
