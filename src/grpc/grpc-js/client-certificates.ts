/**
 * Closes a connection when its client's certificate expires. TLS itself checks a certificate only
 * once, and not at all when a session is resumed.
 */
import type { ServerHttp2Session } from 'node:http2';
import type { TLSSocket } from 'node:tls';
import type { Clock } from '../../lib/clock.ts';

/** How long calls may continue after the certificate of their connection has expired. */
export const EXPIRED_CALLS_MILLIS = 5_000;

const REASON = "the client's certificate has expired";

/** Watches a new session. `closing` gets the reason when the session is closed. */
export function closeAtExpiry(session: ServerHttp2Session, clock: Clock, closing: (reason: string) => void): void {
  if (session.encrypted !== true || session.destroyed) return;
  const certificate = (session.socket as TLSSocket).getPeerX509Certificate();
  if (certificate === undefined) return;
  const left = certificate.validToDate.getTime() - clock.nowMicros() / 1000;
  if (left < 0) {
    closing(REASON);
    session.destroy();
    return;
  }
  let cancel = clock.setTimer(left, () => {
    closing(REASON);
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
