/**
 * TLS for a port that serves plain connections too. If the source has authorities, clients with TLS
 * must present a certificate, and their connections close when it expires.
 */
import type { Socket } from 'node:net';
import { createServer } from 'node:tls';
import type { SecureContextOptions, Server, TlsOptions } from 'node:tls';
import type { Clock } from '../../../lib/clock.ts';
import { failedHandshake } from './failed-handshake.ts';
import type { FailedHandshake } from './failed-handshake.ts';
import { speaksTls } from './speaks-tls.ts';
import { CLIENT_TLS_PARAMETERS } from './tls-parameters.ts';
import type { TlsSource } from './tls-source.ts';
import { trustAnchors } from './trust-anchors.ts';

/** Takes a new connection, and passes it, or the TLS socket over it, to `serve`. */
export type Upgrade = (socket: Socket, serve: (socket: Socket) => void) => void;

/** The options of a server for clients, with the source's current certificates. */
function serverContext({ current: { cert, key, ca } }: TlsSource): SecureContextOptions {
  return { ...CLIENT_TLS_PARAMETERS, cert, key, ...(ca === null ? {} : { ca: trustAnchors(ca) }) };
}

/**
 * Returns a TLS server that does not listen, and always has the source's current certificates. If
 * the source has authorities, clients must present a certificate that one of them has signed.
 */
export function tlsServer(tls: TlsSource, failed: (handshake: FailedHandshake) => void, more?: TlsOptions): Server {
  const asks = tls.current.ca !== null;
  const server = createServer({ ...more, ...serverContext(tls), requestCert: asks, rejectUnauthorized: asks });
  tls.onChange(() => {
    server.setSecureContext(serverContext(tls));
  });
  return server.on('tlsClientError', (error, socket) => {
    failed(failedHandshake(error, socket));
    socket.destroy();
  });
}

/** `refused` is called for each client whose certificate is missing or refused. */
export function optionalTls(tls: TlsSource, clock: Clock, refused: (address: string, reason: string) => void): Upgrade {
  const server = tlsServer(tls, ({ address, reason, isCertificate }) => {
    if (isCertificate) refused(address, reason);
  });
  // Node has no public way from a TLS socket to its TCP socket, but both have the same addresses.
  const keyOf = (socket: Socket): string => [socket.remoteAddress, socket.remotePort, socket.localAddress].join();
  const waiting = new Map<string, (socket: Socket) => void>();
  server.on('secureConnection', (secure) => {
    const serve = waiting.get(keyOf(secure));
    // A resumed session does not check the certificate again.
    const left = (secure.getPeerX509Certificate()?.validToDate.getTime() ?? Infinity) - clock.nowMicros() / 1000;
    if (serve === undefined || left < 0) {
      secure.destroy();
      return;
    }
    if (left < Infinity)
      secure.once(
        'close',
        clock.setTimer(left, () => secure.destroy()),
      );
    serve(secure);
  });
  return (socket, serve) => {
    socket.once('readable', () => {
      if (socket.readableLength === 0) socket.destroy();
      else if (!speaksTls(socket)) serve(socket);
      else {
        const key = keyOf(socket);
        waiting.set(key, serve);
        socket.once('close', () => waiting.get(key) === serve && waiting.delete(key));
        server.emit('connection', socket);
      }
    });
  };
}
