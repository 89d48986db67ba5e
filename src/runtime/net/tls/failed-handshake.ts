/**
 * Explains why a TLS server rejected a connection.
 */
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';

export interface FailedHandshake {
  /** The remote address; empty if it is not known. */
  readonly address: string;
  readonly reason: string;
  /** Whether the other side's certificate was missing or refused. */
  readonly isCertificate: boolean;
  /** Whether the other side has closed the connection itself, as probes of load balancers do. */
  readonly hasLeft: boolean;
}

/** Takes the arguments of the `tlsClientError` event. */
export function failedHandshake(error: Error, socket: TLSSocket): FailedHandshake {
  // A closed socket has lost its address. The underlying TCP socket still has it cached.
  const address = socket.remoteAddress ?? (socket as { readonly _parent?: Socket })._parent?.remoteAddress ?? '';
  // After a refused certificate, `error` says only that the socket was closed.
  const problem = socket.authorizationError as Error | string | null;
  if (problem !== null)
    return { address, reason: `its certificate is refused: ${String(problem)}`, isCertificate: true, hasLeft: false };
  // OpenSSL's message also has a thread's id and a place in its source.
  const { code, reason: cause = error.message } = error as NodeJS.ErrnoException & { readonly reason?: string };
  const isMissing = code === 'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE';
  const reason = isMissing ? 'it has no certificate' : cause;
  return { address, reason, isCertificate: isMissing, hasLeft: code === 'ECONNRESET' };
}
