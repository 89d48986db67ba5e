/**
 * TLS between members: both sides present a certificate of the same authority, which
 * `member-certificate.ts` checks.
 */
import { isIP } from 'node:net';
import type { Socket } from 'node:net';
import { connect, createServer } from 'node:tls';
import type { SecureContextOptions, Server, TLSSocket } from 'node:tls';
import { StoreError } from '../../../domain/errors.ts';
import { withSubcode } from '../../../domain/subcode.ts';
import { failedHandshake } from '../../../runtime/net/tls/failed-handshake.ts';
import { MEMBER_TLS_PARAMETERS } from '../../../runtime/net/tls/tls-parameters.ts';
import type { TlsMaterial, TlsSource } from '../../../runtime/net/tls/tls-source.ts';
import { trustAnchors } from '../../../runtime/net/tls/trust-anchors.ts';
import { HANDSHAKE_MILLIS } from '../limits.ts';
import { certificateProblem } from './member-certificate.ts';

/**
 * Secures a connection to `host`. Rejects with MEMBERSHIP_REFUSED and the reason, or with the
 * signal's reason, and destroys the socket.
 */
export function secureOutgoing(
  socket: Socket,
  host: string,
  tls: TlsMaterial,
  signal: AbortSignal,
): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const secured = connect({
      socket,
      ...contextOf(tls),
      ...(isIP(host) === 0 ? { servername: host } : {}),
      checkServerIdentity: (_, certificate) => {
        const problem = certificateProblem(certificate, host);
        return problem === null ? undefined : new Error(`the certificate of the member is refused: ${problem}`);
      },
    });
    const settle = (): void => {
      signal.removeEventListener('abort', abort);
      secured.off('error', failed).off('close', closed);
    };
    const fail = (error: Error): void => {
      settle();
      secured.on('error', () => undefined).destroy();
      reject(error);
    };
    const failed = (error: Error): void => {
      const reason = `the TLS handshake with the member failed: ${error.message}`;
      fail(withSubcode(new StoreError('MEMBERSHIP_REFUSED', reason, { reason }, { cause: error }), 'HANDSHAKE_FAILED'));
    };
    const closed = (): void => {
      failed(new Error('the other side closed the connection'));
    };
    const abort = (): void => {
      fail(signal.reason as Error);
    };
    signal.addEventListener('abort', abort, { once: true });
    secured.once('error', failed).once('close', closed);
    secured.once('secureConnect', () => {
      settle();
      resolve(secured);
    });
  });
}

export interface IncomingTlsOptions {
  /** The current certificates. */
  readonly tls: TlsSource;
  readonly secured: (socket: TLSSocket) => void;
  /** A connection was closed because it did not speak TLS or its certificate was refused. */
  readonly refused: (address: string, reason: string) => void;
}

/** Secures incoming connections. */
export class IncomingTls {
  readonly #server: Server;
  readonly #forget: () => void;

  constructor(options: IncomingTlsOptions) {
    const { tls, secured, refused } = options;
    // This server does not listen: {@link take} passes connections to it.
    this.#server = createServer({
      ...contextOf(tls.current),
      requestCert: true,
      rejectUnauthorized: true,
      handshakeTimeout: HANDSHAKE_MILLIS,
    });
    this.#forget = tls.onChange(() => {
      this.#server.setSecureContext(contextOf(tls.current));
    });
    this.#server.on('secureConnection', (socket) => {
      const problem = certificateProblem(socket.getPeerCertificate(), null);
      if (problem === null) {
        secured(socket);
        return;
      }
      refused(socket.remoteAddress ?? '', `its certificate is refused: ${problem}`);
      socket.on('error', () => undefined).destroy();
    });
    this.#server.on('tlsClientError', (error, socket) => {
      const { address, reason, hasLeft } = failedHandshake(error, socket);
      if (!hasLeft) refused(address, reason);
    });
  }

  take(socket: Socket): void {
    this.#server.emit('connection', socket);
  }

  /** Stops following changes of the certificates. */
  close(): void {
    this.#forget();
  }
}

function contextOf({ cert, key, ca }: TlsMaterial): SecureContextOptions {
  // An empty list trusts no authority. Without a list, Node would trust all authorities that it
  // knows.
  return { ...MEMBER_TLS_PARAMETERS, cert, key, ca: ca === null ? [] : [trustAnchors(ca)] };
}
