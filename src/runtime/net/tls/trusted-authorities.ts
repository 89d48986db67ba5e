/**
 * The trusted authorities of a bundle that changes. A replaced authority stays trusted for a while,
 * because other processes present its certificates until they have read the new bundle. So an
 * authority can be replaced without refusing any connection.
 *
 * Times are monotonic milliseconds.
 */
import type { X509Certificate } from 'node:crypto';
import { certificatesOf } from './pem.ts';

/**
 * How long it takes until every process has read a changed bundle. A kubelet updates mounted
 * Secrets within about 90 seconds.
 */
export const SPREAD_MILLIS = 3 * 60_000;
/**
 * How long an authority stays trusted after it was removed from the bundle: longer than any process
 * still uses it.
 */
export const TRUSTED_AFTER_MILLIS = 10 * 60_000;

interface Authority {
  readonly certificate: X509Certificate;
  readonly since: number;
  /** When it was removed from the bundle; null while it is in the bundle. */
  readonly until: number | null;
}

/** The current authorities, and those removed recently. */
export class TrustedAuthorities {
  /** By fingerprint. */
  #authorities: ReadonlyMap<string, Authority>;

  /**
   * Starts with a bundle that counts as known to every process. Throws like {@link certificatesOf}.
   */
  constructor(bundle: Uint8Array) {
    this.#authorities = new Map(
      certificatesOf(bundle).map((one) => [one.fingerprint256, { certificate: one, since: -Infinity, until: null }]),
    );
  }

  /** Replaces the bundle. Throws like {@link certificatesOf}, and then keeps the previous one. */
  replace(bundle: Uint8Array, now: number): void {
    const next = new Map<string, Authority>();
    for (const certificate of certificatesOf(bundle)) {
      const known = this.#authorities.get(certificate.fingerprint256);
      next.set(certificate.fingerprint256, { certificate, since: known?.since ?? now, until: null });
    }
    for (const [fingerprint, authority] of this.#authorities) {
      const until = authority.until ?? now;
      if (!next.has(fingerprint) && now - until < TRUSTED_AFTER_MILLIS) next.set(fingerprint, { ...authority, until });
    }
    this.#authorities = next;
  }

  /** All trusted authorities, as one PEM text. */
  bundle(now: number): Buffer {
    const trusted = [...this.#authorities.values()].filter(
      ({ until }) => until === null || now - until < TRUSTED_AFTER_MILLIS,
    );
    return Buffer.from(trusted.map(({ certificate }) => certificate.toString()).join(''));
  }

  /**
   * Whether every process trusts this certificate: its authority has been in the bundle for
   * {@link SPREAD_MILLIS}.
   */
  isSpread(chain: readonly X509Certificate[], now: number): boolean {
    return this.#issuing(chain).some(({ since }) => now - since >= SPREAD_MILLIS);
  }

  /** The authorities that issued certificates of this chain. */
  issuersOf(chain: readonly X509Certificate[]): X509Certificate[] {
    return this.#issuing(chain).map(({ certificate }) => certificate);
  }

  #issuing(chain: readonly X509Certificate[]): Authority[] {
    return [...this.#authorities.values()].filter(({ certificate }) =>
      chain.some((one) => one.checkIssued(certificate) && one.verify(certificate.publicKey)),
    );
  }
}
