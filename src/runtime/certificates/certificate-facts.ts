/**
 * What a certificate says, in words, and what is wrong with it. Knows no files.
 */
import type { X509Certificate } from 'node:crypto';
import { alternativeNames } from '../net/tls/alternative-names.ts';
import { KEY_USAGES } from '../net/tls/tls-parameters.ts';
import { EXPIRES_SOON_MILLIS } from '../net/tls/tls-files.ts';

const DAY_MILLIS = 24 * 3600 * 1000;
const NO_NAME = '(no name)';

/** What a certificate says. */
export interface CertificateFacts {
  /** The only common name, or else the whole subject, or else the first alternative name. */
  readonly name: string;
  readonly purpose: string;
  /** DNS names and IP addresses at which its holder is reached. */
  readonly hosts: readonly string[];
  /** The name of the authority that signed it; null when it signed itself. */
  readonly issuer: string | null;
  readonly from: Date;
  readonly until: Date;
}

/** Reads what a certificate says. */
export function factsOf(certificate: X509Certificate): CertificateFacts {
  const { subject, issuer, subjectAltName, validFrom, validTo } = certificate;
  return {
    name: nameIn(subject) ?? alternativeNames(subjectAltName, ['DNS', 'email', 'URI', 'IP Address'])[0] ?? NO_NAME,
    purpose: purposeOf(certificate),
    hosts: alternativeNames(subjectAltName, ['DNS', 'IP Address']).map(shortened),
    issuer: certificate.checkIssued(certificate) ? null : (nameIn(issuer) ?? NO_NAME),
    from: new Date(validFrom),
    until: new Date(validTo),
  };
}

/** Why a certificate is not valid at `now`, or that it expires soon; null when neither is true. */
export function validityProblem({ from, until }: Pick<CertificateFacts, 'from' | 'until'>, now: Date): string | null {
  const left = until.getTime() - now.getTime();
  if (left <= 0) return `expired on ${dayOf(until)}`;
  if (left < EXPIRES_SOON_MILLIS) return `expires on ${dayOf(until)}, in ${daysIn(left)}`;
  return from > now ? `is not valid before ${from.toISOString()}` : null;
}

/** The day, as 2026-12-23. */
export function dayOf(date: Date): string {
  return date.toISOString().slice(0, 10);
}

/** Node writes ::1 as 0:0:0:0:0:0:0:1. */
function shortened(host: string): string {
  return host.includes(':') ? (URL.parse(`http://[${host}]`)?.hostname.slice(1, -1) ?? host) : host;
}

function daysIn(millis: number): string {
  const days = Math.floor(millis / DAY_MILLIS);
  return days === 1 ? '1 day' : `${days} days`;
}

/** For an empty name, Node gives undefined or no text. It escapes characters as in RFC 2253. */
function nameIn(distinguishedName: string | undefined): string | null {
  if (distinguishedName === undefined || distinguishedName === '') return null;
  const attributes = distinguishedName.split(/\n| \+ /);
  const [common, second] = attributes.filter((attribute) => attribute.startsWith('CN='));
  if (common === undefined || second !== undefined) return attributes.join(', ');
  return common.slice('CN='.length).replace(/\\(\W)/g, '$1');
}

function purposeOf(certificate: X509Certificate): string {
  if (certificate.ca) return 'authority';
  // These are the extended usages.
  const usages = certificate.keyUsage as readonly string[] | undefined;
  if (usages === undefined) return 'any';
  const isClient = usages.includes(KEY_USAGES.clientAuth);
  if (usages.includes(KEY_USAGES.serverAuth)) return isClient ? 'member' : 'server';
  return isClient ? 'client' : 'other';
}
