/**
 * Checks the certificates that members present to each other. Every member is both a server and a
 * client, so its certificate must allow both, and must be valid for the host at which the other
 * members reach it. So a certificate works for one member or, with a wildcard, for the members of
 * one cluster, but not for other holders of a certificate from the same authority.
 *
 * Source: RFC 5280, section 4.2.1.12 (extended key usage); RFC 9525 (subject alternative names).
 */
import type { PeerCertificate } from 'node:tls';
import { checkServerIdentity } from 'node:tls';
import { alternativeNames } from '../../../runtime/net/tls/alternative-names.ts';
import { KEY_USAGES } from '../../../runtime/net/tls/tls-parameters.ts';

/**
 * Returns why a member must not use this certificate, or null when it may. The authority has
 * already been checked. `host` is the name or IP address at which other members reach the member.
 * Null: not known yet.
 */
export function certificateProblem(certificate: PeerCertificate, host: string | null): string | null {
  const { ext_key_usage: usages = [], subjectaltname: names = '' } = certificate;
  const missing = Object.entries(KEY_USAGES).filter(([, oid]) => !usages.includes(oid));
  if (missing.length > 0) {
    return `its extended key usage lacks ${missing.map(([name]) => name).join(' and ')}`;
  }
  if (names === '') return 'it has no subject alternative name';
  if (host === null || checkServerIdentity(host, certificate) === undefined) return null;
  return `it is valid for ${names}, not for ${host}`;
}

/**
 * Returns why the holder of `other` belongs to another cluster, or null. If a wildcard in the
 * member's `own` certificate covers its `host`, that wildcard names the cluster, and `other` needs
 * a name within it. Clusters may share an authority, and names like `localhost`.
 */
export function clusterProblem(own: Names, host: string, other: Names): string | null {
  const wildcard = clusterWildcard(own, host);
  if (wildcard === null || dnsNames(other).map(wildcardOf).includes(wildcard)) return null;
  return `it has no name within ${wildcard}, so it belongs to another cluster`;
}

/** The wildcard in a member's own certificate that covers its host, or null if there is none. */
export function clusterWildcard(own: Names, host: string): string | null {
  const wildcard = wildcardOf(host.toLowerCase());
  return dnsNames(own).includes(wildcard) ? wildcard : null;
}

type Names = Pick<PeerCertificate, 'subjectaltname'>;

function wildcardOf(name: string): string {
  return name.replace(/^[^.]*/, '*');
}

function dnsNames({ subjectaltname }: Names): readonly string[] {
  return alternativeNames(subjectaltname, ['DNS']).map((name) => name.toLowerCase());
}
