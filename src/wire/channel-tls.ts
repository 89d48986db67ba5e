/**
 * TLS of a client's connection: which certificates it uses, and for which name the server's must be
 * valid.
 */
import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import { credentials } from '@grpc/grpc-js';
import type { ChannelCredentials, ChannelOptions } from '@grpc/grpc-js';
import { systemAuthorities } from '../runtime/net/tls/system-authorities.ts';
import { trustAnchors } from '../runtime/net/tls/trust-anchors.ts';

/** Supplies the certificates of connections. */
export interface ChannelTls {
  /**
   * In PEM, for a connection that is opened now. `ca`: the trusted authorities; null: those of the
   * system. `cert` and `key`: the client's own; null: it has none.
   */
  readonly current: { readonly ca: Buffer | null; readonly cert: Buffer | null; readonly key: Buffer | null };
  /** The name that the server's certificate must be valid for; the host if not set. */
  readonly serverName?: string;
}

/** What grpc-js sends as server name instead of an IP address. */
const NO_NAME = 'address.invalid';

/**
 * The addresses for which a certificate of `localhost` is valid too. Port forwarding listens there,
 * and many authorities issue no certificates for IP addresses.
 */
const LOCALHOST: readonly string[] = ['127.0.0.1', '::1'];

/** The credentials of a channel to `host`, and the options that belong to them. */
export function secureChannel(
  tls: ChannelTls | null,
  host: string,
): { readonly credentials: ChannelCredentials; readonly options: ChannelOptions } {
  if (tls === null) return { credentials: credentials.createInsecure(), options: {} };
  const { ca, cert, key } = tls.current;
  const name = tls.serverName ?? host;
  return {
    credentials: credentials.createSsl(ca === null ? defaultAuthorities() : trustAnchors(ca), key, cert, {
      checkServerIdentity: (_, certificate) => {
        const problem = checkServerIdentity(name, certificate);
        return problem !== undefined &&
          LOCALHOST.includes(name) &&
          checkServerIdentity('localhost', certificate) === undefined
          ? undefined
          : problem;
      },
    }),
    // A server name must not be an IP address (RFC 6066): Node warns about it on standard error.
    options: { 'grpc.ssl_target_name_override': isIP(name) === 0 ? name : NO_NAME },
  };
}

/** Returns null to leave the choice to grpc-js, which trusts only the file in its own variable. */
function defaultAuthorities(): Buffer | null {
  return (process.env['GRPC_DEFAULT_SSL_ROOTS_FILE_PATH'] ?? '') === '' ? systemAuthorities() : null;
}
