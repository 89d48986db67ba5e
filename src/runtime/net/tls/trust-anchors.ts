/**
 * Makes an intermediate authority a trust anchor. OpenSSL ends a chain only at a self-signed
 * certificate, or at one with trust settings (`openssl x509 -addtrust`). Node's option
 * `allowPartialTrustChain` does not reach the context of a server, so this adds the settings.
 *
 * Invariant: an intermediate authority vouches only for what it has issued, not for its siblings,
 * and only for its own purposes: OpenSSL prefers trust settings to the extended key usage.
 */
import { X509Certificate } from 'node:crypto';
import { CERTIFICATE, pemOf } from './pem.ts';

/** The object identifiers serverAuth and clientAuth, as text and in DER. */
const PURPOSES = [
  ['1.3.6.1.5.5.7.3.1', Buffer.from('06082b06010505070301', 'hex')],
  ['1.3.6.1.5.5.7.3.2', Buffer.from('06082b06010505070302', 'hex')],
] as const;
const SEQUENCE = 0x30;

/**
 * A bundle of authorities for the option `ca` of TLS. An authority whose issuer is in the bundle
 * stays as it is, so that the issuer's constraints apply. Throws for an invalid certificate.
 */
export function trustAnchors(bundle: Uint8Array): Buffer {
  const text = pemOf(bundle).toString('latin1');
  const all = new Map((text.match(CERTIFICATE) ?? []).map((pem) => [pem, new X509Certificate(pem)]));
  const subjects = new Set([...all.values()].map(({ subject }) => subject));
  const anchored = text.replace(CERTIFICATE, (pem) => {
    const one = all.get(pem);
    return one?.ca === true && !subjects.has(one.issuer) ? (withTrust(one) ?? pem) : pem;
  });
  return Buffer.from(anchored, 'latin1');
}

/** Returns null if the authority may issue no certificates for TLS. */
function withTrust(certificate: X509Certificate): string | null {
  // These are the extended key usages. A certificate without the extension has no limit.
  const usages = certificate.keyUsage as readonly string[] | undefined;
  const trust = Buffer.concat(PURPOSES.filter(([id]) => usages?.includes(id) ?? true).map(([, der]) => der));
  if (trust.length === 0) return null;
  // OpenSSL's X509_CERT_AUX: SEQUENCE { trust SEQUENCE OF OBJECT IDENTIFIER }.
  const head = Uint8Array.of(SEQUENCE, 2 + trust.length, SEQUENCE, trust.length);
  const lines =
    Buffer.concat([certificate.raw, head, trust])
      .toString('base64')
      .match(/.{1,64}/g) ?? [];
  return ['-----BEGIN TRUSTED CERTIFICATE-----', ...lines, '-----END TRUSTED CERTIFICATE-----'].join('\n');
}
