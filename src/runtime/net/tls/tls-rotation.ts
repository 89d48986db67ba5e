/**
 * Rotates certificates while connections use them. Processes read new files at different times, so
 * for a while some of them still present, and trust, only the old ones. Pure: the caller supplies
 * file contents and times.
 *
 * Invariants: a certificate is used only with its own key. Unusable contents change nothing. A
 * certificate of a new authority is presented only after the others had time to learn of that
 * authority, unless the previous certificate has expired. The previous authority stays trusted
 * until the others have switched.
 */
import type { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { certificatesOf, chainOf, pemOf, privateKeyOf } from './pem.ts';
import { SPREAD_MILLIS, TrustedAuthorities } from './trusted-authorities.ts';
import { errorMessage } from '../../../lib/error-message.ts';

/** P-256, P-384 and P-521. On other curves, the usual clients of TLS 1.3 fail their handshake. */
const CURVES: readonly string[] = ['prime256v1', 'secp384r1', 'secp521r1'];

/** The bytes of PEM files; null when there are none. */
export interface TlsContents {
  readonly certificate: Buffer | null;
  readonly key: Buffer | null;
  /** Authorities that server certificates are checked against. */
  readonly authority: Buffer | null;
  /** Authorities that client certificates are checked against. */
  readonly clientAuthority: Buffer | null;
}

/** One part of the contents. */
export type TlsPart = keyof TlsContents;
/** A bundle of authorities. */
export type AuthorityPart = 'authority' | 'clientAuthority';

/** A part that cannot be used. The message says why. */
export class TlsContentError extends Error {
  override readonly name = 'TlsContentError';
  readonly part: TlsPart;

  constructor(part: TlsPart, cause: unknown) {
    super(errorMessage(cause), { cause });
    this.part = part;
  }
}

/** A certificate with its key. */
export interface TlsKeyPair {
  readonly cert: Buffer;
  readonly key: Buffer;
  readonly chain: readonly X509Certificate[];
}

/** Returns why a certificate must not be presented, or null when it may. */
export type CertificateCheck = (certificate: X509Certificate, issuers: readonly X509Certificate[]) => string | null;

/** The current time: monotonic milliseconds, and microseconds since the epoch. */
export interface Moment {
  readonly millis: number;
  readonly micros: number;
}

/** The certificate to present and the authorities to trust, as contents change. */
export class TlsRotation {
  readonly #authorities: Readonly<Record<AuthorityPart, TrustedAuthorities | null>>;
  #contents: TlsContents;
  #shown: TlsKeyPair | null;
  /** The newest certificate, not presented yet, and when it was read. */
  #next: { readonly pair: TlsKeyPair; readonly since: number } | null = null;
  readonly #problemOf: CertificateCheck;

  /** Throws a {@link TlsContentError}. `problemOf` checks each later certificate. */
  constructor(contents: TlsContents, problemOf: CertificateCheck = () => null) {
    this.#problemOf = problemOf;
    const authorities = (part: AuthorityPart): TrustedAuthorities | null => {
      const bundle = contents[part];
      return bundle === null ? null : use(part, () => new TrustedAuthorities(bundle));
    };
    this.#contents = contents;
    this.#shown = pairOf(contents);
    this.#authorities = { authority: authorities('authority'), clientAuthority: authorities('clientAuthority') };
  }

  /** The certificate to present now; null when there is none. */
  get shown(): TlsKeyPair | null {
    return this.#shown;
  }

  /**
   * When the presented certificate or the authority that issued it expires, in seconds since the
   * epoch. Infinity when there is none.
   */
  get expiresAt(): number {
    const chain = this.#shown?.chain ?? [];
    const issuers = this.#authorities.authority?.issuersOf(chain) ?? [];
    // A renewed authority issues the same certificates as before.
    const authorityEnd = issuers.length === 0 ? Infinity : Math.max(...issuers.map(endOf));
    return Math.min(authorityEnd, ...chain.map(endOf));
  }

  /** The authorities to trust now; null when none are configured. */
  trusted(part: AuthorityPart, { millis }: Moment): Buffer | null {
    return this.#authorities[part]?.bundle(millis) ?? null;
  }

  /** Applies new contents. Throws a {@link TlsContentError}. */
  replace(contents: TlsContents, { millis, micros }: Moment): void {
    const changed = (part: TlsPart): boolean => !isEqual(contents[part], this.#contents[part]);
    const pair = changed('certificate') || changed('key') ? pairOf(contents) : null;
    if (pair !== null) this.#check(pair, micros / 1e6);
    const bundles = (['authority', 'clientAuthority'] as const).flatMap((part) => {
      const bundle = contents[part];
      return changed(part) && bundle !== null ? [{ part, bundle }] : [];
    });
    // All are checked before one is replaced: a new authority without its certificate would end the
    // trust in the certificate that is still presented.
    for (const { part, bundle } of bundles) use(part, () => certificatesOf(bundle));
    for (const { part, bundle } of bundles) this.#authorities[part]?.replace(bundle, millis);
    if (pair !== null) this.#next = { pair, since: millis };
    this.#contents = contents;
  }

  /** Refuses a certificate that is worse than the current one. */
  #check({ chain }: TlsKeyPair, nowSeconds: number): void {
    const [certificate, ...others] = chain;
    if (certificate === undefined) return;
    // A file may also contain unrelated certificates, which the other side ignores.
    const issuers = others.filter((other) => chain.some((one) => one !== other && one.checkIssued(other)));
    const isValidNow = this.expiresAt > nowSeconds && startOf(this.#shown?.chain[0] ?? certificate) <= nowSeconds;
    if (isValidNow && startOf(certificate) > nowSeconds) {
      throw new TlsContentError('certificate', `it is not valid before ${certificate.validFrom}`);
    }
    const isExpired = endOf(certificate) <= nowSeconds && this.expiresAt > nowSeconds;
    const problem = isExpired ? `it expired on ${certificate.validTo}` : this.#problemOf(certificate, issuers);
    if (problem !== null) throw new TlsContentError('certificate', problem);
  }

  /** Switches to the newest certificate if it is due. Returns whether it switched. */
  advance(moment: Moment): boolean {
    if (this.#next === null || !this.#isDue(this.#next, moment)) return false;
    this.#shown = this.#next.pair;
    this.#next = null;
    return true;
  }

  #isDue({ pair, since }: { readonly pair: TlsKeyPair; readonly since: number }, { millis, micros }: Moment): boolean {
    const { authority } = this.#authorities;
    const isExpired = this.expiresAt * 1e6 <= micros;
    return authority === null || isExpired || authority.isSpread(pair.chain, millis) || millis - since >= SPREAD_MILLIS;
  }
}

/** In seconds since the epoch. */
function startOf({ validFrom }: X509Certificate): number {
  return Date.parse(validFrom) / 1000;
}

/** In seconds since the epoch. */
function endOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo) / 1000;
}

/**
 * Parses a certificate and its key, and checks that they belong together. Throws a
 * {@link TlsContentError}.
 */
export function keyPairOf(certificate: Uint8Array, key: Uint8Array): TlsKeyPair {
  // The certificate is checked first, because users pass a PFX file as both certificate and key.
  use('certificate', () => certificatesOf(certificate));
  const own = use('key', () => privateKeyOf(key));
  const chain = use('certificate', () => chainOf(certificate, own));
  if (chain[0]?.checkPrivateKey(own) !== true) throw new TlsContentError('key', 'it is not the key of the certificate');
  return { cert: pemOf(certificate), key: pemOf(key), chain };
}

/**
 * Returns null if there is no certificate. Throws {@link TlsContentError} if it cannot be
 * presented.
 */
export function pairOf({ certificate, key }: TlsContents): TlsKeyPair | null {
  if (certificate === null || key === null) return null;
  const pair = keyPairOf(certificate, key);
  use('certificate', () => {
    const curve = pair.chain[0]?.publicKey.asymmetricKeyDetails?.namedCurve;
    if (curve !== undefined && !CURVES.includes(curve)) {
      throw new Error(`its curve ${curve} is not supported; use P-256, P-384 or P-521`);
    }
    // OpenSSL also refuses weak keys, and a chain that is cut off.
    createSecureContext({ cert: pair.cert, key: pair.key });
  });
  return pair;
}

function use<T>(part: TlsPart, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw new TlsContentError(part, error);
  }
}

function isEqual(a: Buffer | null, b: Buffer | null): boolean {
  return a === null || b === null ? a === b : a.equals(b);
}
