/**
 * Adds the certificate authorities of the operating system to those that Node trusts by default.
 *
 * Invariants: the result is used only to verify a server for which the user has named no authority,
 * and never for members or clients. The defaults of the process do not change, because the SDK
 * shares them with its application.
 */
import { getCACertificates, rootCertificates } from 'node:tls';

/** Returns a bundle for the option `ca` of TLS, or null if Node's default should be used. */
export function systemAuthorities(): Buffer | null {
  const defaults = getCACertificates('default');
  // Whoever has replaced Node's built-in list has already chosen whom to trust.
  if (!rootCertificates.every((pem) => defaults.includes(pem))) return null;
  // Most authorities are in both lists, with other line breaks. Each connection parses all of them.
  const distinct = new Map([...defaults, ...getCACertificates('system')].map((pem) => [pem.replace(/\s/g, ''), pem]));
  return Buffer.from([...distinct.values()].join('\n'));
}
