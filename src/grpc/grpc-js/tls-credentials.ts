/**
 * Provides the certificates of a {@link TlsSource} as credentials of grpc-js. New connections use
 * the latest certificates.
 */
import type { SecureContextOptions } from 'node:tls';
import { ServerCredentials } from '@grpc/grpc-js';
import { CLIENT_TLS_PARAMETERS } from '../../net/tls/tls-parameters.ts';
import type { TlsSource } from '../../net/tls/tls-source.ts';
import { trustAnchors } from '../../net/tls/trust-anchors.ts';

/**
 * Credentials for a server; null: not encrypted. If `tls` has authorities, clients must present a
 * certificate that one of them has signed.
 */
export function serverCredentials(tls: TlsSource | null): ServerCredentials {
  return tls === null ? ServerCredentials.createInsecure() : new SourceCredentials(tls);
}

/**
 * The library's own credentials cannot limit the versions and ciphers. They live as long as the
 * source, so it needs no end.
 */
class SourceCredentials extends ServerCredentials {
  constructor(tls: TlsSource) {
    const asksClients = tls.current.ca !== null;
    super({ requestCert: asksClients, rejectUnauthorized: asksClients }, contextOf(tls));
    tls.onChange(() => {
      this.updateSecureContextOptions(contextOf(tls));
    });
  }

  override _equals(other: ServerCredentials): boolean {
    return this === other;
  }
}

function contextOf({ current: { cert, key, ca } }: TlsSource): SecureContextOptions {
  return { ...CLIENT_TLS_PARAMETERS, cert, key, ...(ca === null ? {} : { ca: trustAnchors(ca) }) };
}
