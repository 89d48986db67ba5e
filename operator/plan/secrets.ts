/**
 * Decides which of a cluster's Secrets to write: missing ones, certificates to renew, and those
 * whose `ownerReferences` do not match `spec.storage.whenDeleted`. Pure.
 *
 * Members and clients notice a changed Secret by themselves, and each trusts a new authority before
 * the first one presents a certificate signed by it (`src/runtime/net/tls/tls-rotation.ts`). So a
 * new authority and a new certificate can be written at once, as long as the old authority stays in
 * the bundle.
 */

/** An authority, as the operator found it. Times are in milliseconds since the epoch. */
export interface ObservedAuthority {
  /** The fingerprint of its certificate. */
  readonly id: string;
  readonly from: number;
  readonly until: number;
}

/** The certificate of the members. */
export interface ObservedCertificate {
  readonly from: number;
  readonly until: number;
  /** DNS names and IP addresses. */
  readonly hosts: readonly string[];
  /** Whether the current authority has signed it. */
  readonly isCurrent: boolean;
}

/** What the Secrets of a cluster contain. A missing or unusable part is null. */
export interface ObservedSecrets {
  readonly authority: ObservedAuthority | null;
  /** Whether the operator made the authority. It renews no other one. */
  readonly ownsAuthority: boolean;
  readonly certificate: ObservedCertificate | null;
  /** The authorities that members and clients trust. */
  readonly trusted: readonly ObservedAuthority[];
  /** Whether the admin Secret has the administrator's password. */
  readonly hasPassword: boolean;
  /** Why members refuse the password, as the end of a sentence. It is null if they accept it. */
  readonly passwordError: string | null;
  /** Whether the operator Secret has the token for the operator's calls to members. */
  readonly hasToken: boolean;
  /**
   * The Secrets whose names are taken by objects that the operator did not create. Users can hand
   * over the admin and operator Secrets by adding the cluster's label. The authority is never
   * listed, because the operator accepts any Secret with that name.
   */
  readonly foreign: readonly ('certificate' | 'admin' | 'operator')[];
  /** Whether the `ownerReferences` of the operator's Secrets match `spec.storage.whenDeleted`. */
  readonly haveCurrentOwners: boolean;
  /** Whether these Secrets have their labels and annotations. */
  readonly haveMetadata: boolean;
}

/**
 * What the operator can do to its Secrets:
 * - `create-authority` makes an authority with a new key.
 * - `renew-authority` keeps the key, so that the authority stays valid for everybody who trusts it.
 * - `issue-certificate` writes the bundle too.
 * - `write-bundle` keeps the certificate.
 * - `set-owners` and `set-metadata` keep the contents.
 */
export type SecretTask =
  | 'create-authority'
  | 'renew-authority'
  | 'issue-certificate'
  | 'write-bundle'
  | 'create-password'
  | 'create-token'
  | 'set-owners'
  | 'set-metadata';

const DAY = 24 * 3_600_000;
/** How long an authority is valid, and when it is renewed. */
export const AUTHORITY_MILLIS = 10 * 365 * DAY;
const AUTHORITY_RENEWAL_MILLIS = 365 * DAY;
/** The lifetime of a certificate. It is renewed after half of it, two weeks before servers warn. */
export const CERTIFICATE_MILLIS = 90 * DAY;
/** How long an authority stays trusted after another one has taken its place. */
const OVERLAP_MILLIS = DAY;

/** Returns what must be written now. `hosts` is null if the operator issues no certificates. */
export function secretTasks(secrets: ObservedSecrets, hosts: readonly string[] | null, now: number): SecretTask[] {
  return [
    ...(hosts === null ? [] : certificateTasks(secrets, hosts, now)),
    ...(secrets.hasPassword ? [] : ['create-password' as const]),
    ...(secrets.hasToken ? [] : ['create-token' as const]),
    ...(secrets.haveCurrentOwners ? [] : ['set-owners' as const]),
    ...(secrets.haveMetadata ? [] : ['set-metadata' as const]),
  ];
}

/**
 * Returns the fingerprints to trust: the current `authority` first, and for a day also the
 * unexpired authorities that it has replaced.
 */
export function trustedAuthorityIds(
  authority: ObservedAuthority,
  trusted: readonly ObservedAuthority[],
  now: number,
): readonly string[] {
  if (now - authority.from >= OVERLAP_MILLIS) return [authority.id];
  const others = trusted.filter(({ id, until }) => id !== authority.id && until > now);
  return [authority.id, ...others.map(({ id }) => id)];
}

function certificateTasks(
  { authority, ownsAuthority, certificate, trusted }: ObservedSecrets,
  hosts: readonly string[],
  now: number,
): SecretTask[] {
  // The operator's authority keeps its key even if it has expired, because the time may be wrong.
  if (authority === null || (!ownsAuthority && authority.until <= now))
    return ['create-authority', 'issue-certificate'];
  const isRenewed = ownsAuthority && (authority.from > now || authority.until - now < AUTHORITY_RENEWAL_MILLIS);
  const renewal: SecretTask[] = isRenewed ? ['renew-authority'] : [];
  if (certificate === null || !certificate.isCurrent || isDue(certificate, now) || !hasHosts(certificate, hosts)) {
    return [...renewal, 'issue-certificate'];
  }
  const wanted = trustedAuthorityIds(authority, trusted, now);
  const isComplete = wanted.length === trusted.length && wanted.every((id) => trusted.some((one) => one.id === id));
  return isComplete && renewal.length === 0 ? [] : [...renewal, 'write-bundle'];
}

/** A certificate that has not begun was issued while a clock was ahead. */
function isDue({ from, until }: ObservedCertificate, now: number): boolean {
  return now < from || now >= from + (until - from) / 2;
}

function hasHosts({ hosts }: ObservedCertificate, wanted: readonly string[]): boolean {
  return hosts.length === wanted.length && wanted.every((host) => hosts.includes(host));
}

/** Whether pods could not start, because a Secret that they mount is missing. */
export function lacksSecrets(secrets: ObservedSecrets, hosts: readonly string[] | null): boolean {
  return (hosts !== null && secrets.certificate === null) || !secrets.hasPassword || !secrets.hasToken;
}
