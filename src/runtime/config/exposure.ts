/**
 * The protections missing from a server that other machines can reach. Such a server starts only
 * with `--insecure`. Pure.
 */
import { isLoopback } from '../net/host-port.ts';
import { hasPeerPort, peerHostOf } from './advertised.ts';
import type { Settings } from './settings.ts';

/** The names of the risks, and their descriptions. */
export const RISKS = {
  'no-client-tls': 'no TLS for clients',
  'no-authentication': 'no authentication of clients',
  'no-member-tls': 'no TLS between members',
} as const;

export type Risk = keyof typeof RISKS;

/** The status lists this risk to the data with the others, but `--insecure` does not accept it. */
export const UNSYNCED = {
  risk: 'unsynced-database',
  text: 'a power failure of the database can lose events and damage the store (--cql-accept-unsynced)',
} as const;

/** The risks that the settings take; none for a server that only this machine can reach. */
export function risksOf(settings: Settings): readonly Risk[] {
  const { host, tlsCertificate, tlsOptional, tlsClientAuthority, authentication, peerTlsCertificate } = settings;
  const isPlain = (certificate: string | null): boolean => certificate === null || tlsOptional;
  const found: Risk[] = [];
  if (!isLoopback(host)) {
    if (isPlain(tlsCertificate)) found.push('no-client-tls');
    // Only holders of a certificate can connect.
    if (!authentication && (tlsClientAuthority === null || tlsOptional)) found.push('no-authentication');
  }
  if (hasPeerPort(settings) && !isLoopback(peerHostOf(settings)) && isPlain(peerTlsCertificate)) {
    found.push('no-member-tls');
  }
  return found;
}

/** Describes the risks. Unknown names, from later versions, pass through unchanged. */
export function describeRisks(risks: readonly string[]): string {
  const texts: Readonly<Record<string, string>> = RISKS;
  return risks.map((risk) => texts[risk] ?? risk).join(', ');
}

/** Why the settings are refused, and how to fix them. Null: they take no risk, or accept it. */
export function exposureProblem(settings: Settings): string | null {
  const risks = risksOf(settings);
  if (settings.insecure || risks.length === 0) return null;
  const [flag, host] = isLoopback(settings.host) ? ['--peer-host', peerHostOf(settings)] : ['--host', settings.host];
  const needsTls = risks.some((risk) => risk !== 'no-authentication');
  const remedy = needsTls
    ? 'set --tls-directory to a directory with certificates (graveyar certs create)'
    : 'set --authentication, or --tls-client-authority to require client certificates';
  return `${flag}: other machines could reach this server at ${host}, but it has ${describeRisks(risks)}; ${remedy}, listen on 127.0.0.1, or accept the risk with --insecure`;
}
