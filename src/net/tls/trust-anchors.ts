/**
 * Makes an intermediate authority a trust anchor. OpenSSL ends a chain only at a self-signed
 * certificate, or at one with trust settings (`openssl x509 -addtrust`). Node's option
 * `allowPartialTrustChain` does not reach the context of a server, so this adds the settings.
 *
 * Invariant: an intermediate authority vouches only for what it has issued, not for its siblings.
 */
import { X509Certificate } from 'node:crypto';
import { CERTIFICATE, pemOf } from './pem.ts';

/** OpenSSL's X509_CERT_AUX: SEQUENCE { trust SEQUENCE { serverAuth, clientAuth } }. */
const TRUST = Buffer.from('3016' + '3014' + '06082b06010505070301' + '06082b06010505070302', 'hex');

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
    return one?.ca === true && !subjects.has(one.issuer) ? withTrust(one) : pem;
  });
  return Buffer.from(anchored, 'latin1');
}

function withTrust({ raw }: X509Certificate): string {
  const lines =
    Buffer.concat([raw, TRUST])
      .toString('base64')
      .match(/.{1,64}/g) ?? [];
  return ['-----BEGIN TRUSTED CERTIFICATE-----', ...lines, '-----END TRUSTED CERTIFICATE-----'].join('\n');
}
