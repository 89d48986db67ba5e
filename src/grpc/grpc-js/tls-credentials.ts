/**
 * Provides the certificates of a {@link TlsSource} as credentials of grpc-js. New connections use
 * the latest certificates.
 */
import { ServerCredentials } from '@grpc/grpc-js';
import { serverContext } from '../../net/tls/optional-tls.ts';
import type { TlsSource } from '../../net/tls/tls-source.ts';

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
    super({ requestCert: asksClients, rejectUnauthorized: asksClients }, serverContext(tls));
    tls.onChange(() => {
      this.updateSecureContextOptions(serverContext(tls));
    });
  }

  override _equals(other: ServerCredentials): boolean {
    return this === other;
  }
}
