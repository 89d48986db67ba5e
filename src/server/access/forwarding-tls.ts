/**
 * Chooses the certificate with which a follower forwards calls to the leader's port for clients.
 * The follower's own certificate for that port may be for servers only, or may have an authority
 * that is not trusted for clients. The follower then presents its member certificate.
 *
 * Invariant: this changes only what a follower presents, and never whom a port trusts.
 */
import type { X509Certificate } from 'node:crypto';
import type { TlsFiles } from '../../runtime/net/tls/tls-files.ts';
import { allowsUsage } from '../../runtime/net/tls/tls-parameters.ts';
import type { TlsMaterial, TlsSource } from '../../runtime/net/tls/tls-source.ts';
import { TrustedAuthorities } from '../../runtime/net/tls/trusted-authorities.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';

const NO_CERTIFICATE =
  'this member cannot forward calls to the leader: neither --tls-certificate nor --peer-tls-certificate is a certificate with clientAuth from an authority in --tls-client-authority';

export class ForwardingTls implements TlsSource {
  readonly #clients: TlsFiles;
  readonly #candidates: readonly TlsFiles[];
  #chosen: TlsFiles | undefined;

  /** Logs a warning, now and after each change of the files, if no certificate fits. */
  constructor(clients: TlsFiles, members: TlsFiles | null, logger: Logger) {
    this.#clients = clients;
    this.#candidates = members === null ? [clients] : [clients, members];
    const choose = (): void => {
      // The leader's authorities are not known here, but members normally have the same ones.
      this.#chosen = this.#candidates.find((files) => isAccepted(files, clients.forClients.current.ca));
      if (this.#chosen === undefined) logger.warn(NO_CERTIFICATE);
    };
    choose();
    this.onChange(choose);
  }

  /** Why the leader will refuse forwarded calls, or null if it should accept them. */
  get problem(): string | null {
    return this.#chosen === undefined ? NO_CERTIFICATE : null;
  }

  get current(): TlsMaterial {
    return { ...(this.#chosen ?? this.#clients).forMembers.current, ca: this.#clients.forMembers.current.ca };
  }

  onChange(listener: () => void): () => void {
    const stops = this.#candidates.map((files) => files.forMembers.onChange(listener));
    return () => {
      for (const stop of stops) stop();
    };
  }
}

/** Whether a port that trusts these authorities for clients accepts the certificate. */
function isAccepted({ shown }: TlsFiles, authorities: Buffer | null): boolean {
  if (authorities === null) return true;
  const chain = shown?.chain ?? [];
  const issuers = new TrustedAuthorities(authorities).issuersOf(chain);
  const isForClients = (certificate: X509Certificate): boolean => allowsUsage(certificate, 'clientAuth');
  // A self-signed certificate may be trusted directly, without being an authority.
  const isListed = chain.some((certificate) => authorities.includes(certificate.toString()));
  return chain.every(isForClients) && (isListed || issuers.some(isForClients));
}
