/**
 * Monitors client certificates: reports those that are rejected during the handshake, and
 * closes a connection when its certificate expires. TLS itself checks a certificate only once, and
 * not at all when a session is resumed.
 */
import type { Http2SecureServer, ServerHttp2Session } from 'node:http2';
import type { TLSSocket } from 'node:tls';
import type { Server } from '@grpc/grpc-js';
import { defined } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { failedHandshake } from '../../net/tls/failed-handshake.ts';

/** How long calls may continue after the certificate of their connection has expired. */
export const EXPIRED_CALLS_MILLIS = 5_000;

/**
 * Monitors the connections of the newest connection injector of `server`. The library has no public
 * API for them.
 */
export function followClientCertificates(
  server: Server,
  clock: Clock,
  refused: (address: string, reason: string) => void,
): void {
  const listeners = Reflect.get(server, 'http2Servers') as ReadonlyMap<Http2SecureServer, unknown>;
  const listener = defined([...listeners.keys()].at(-1), "the HTTP/2 server of grpc-js's injector");
  listener.on('tlsClientError', (error: Error, socket: TLSSocket) => {
    const { address, reason, isCertificate } = failedHandshake(error, socket);
    // Other failures are mostly the probes of load balancers.
    if (isCertificate) refused(address, reason);
  });
  listener.on('session', (session) => {
    closeAtExpiry(session, clock);
  });
}

function closeAtExpiry(session: ServerHttp2Session, clock: Clock): void {
  if (session.encrypted !== true || session.destroyed) return;
  const certificate = (session.socket as TLSSocket).getPeerX509Certificate();
  if (certificate === undefined) return;
  const left = certificate.validToDate.getTime() - clock.nowMicros() / 1000;
  if (left < 0) {
    session.destroy();
    return;
  }
  let cancel = clock.setTimer(left, () => {
    // The client connects again, with its renewed certificate.
    session.close();
    cancel = clock.setTimer(EXPIRED_CALLS_MILLIS, () => {
      session.destroy();
    });
  });
  session.once('close', () => {
    cancel();
  });
}
