/**
 * Which TLS versions and ciphers the ports accept. They are set here and not left to Node, whose
 * defaults include ciphers without authenticated encryption, and can be changed from outside.
 */
import type { X509Certificate } from 'node:crypto';

/** Authenticated encryption with forward secrecy only; the first three are those of TLS 1.3. */
const CIPHERS = [
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'TLS_AES_128_GCM_SHA256',
  'ECDHE-ECDSA-AES256-GCM-SHA384',
  'ECDHE-RSA-AES256-GCM-SHA384',
  'ECDHE-ECDSA-CHACHA20-POLY1305',
  'ECDHE-RSA-CHACHA20-POLY1305',
  'ECDHE-ECDSA-AES128-GCM-SHA256',
  'ECDHE-RSA-AES128-GCM-SHA256',
].join(':');

/** For clients, which may be older: TLS 1.3 or 1.2. */
export const CLIENT_TLS_PARAMETERS = { minVersion: 'TLSv1.2', ciphers: CIPHERS } as const;

/** Between members, which all run this program: TLS 1.3. */
export const MEMBER_TLS_PARAMETERS = { ...CLIENT_TLS_PARAMETERS, minVersion: 'TLSv1.3' } as const;

/** Object identifiers of the extended key usages of certificates (RFC 5280, section 4.2.1.12). */
export const KEY_USAGES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;

/** Whether a certificate may be used like this. Without extended key usages, it has no limit. */
export function allowsUsage(certificate: X509Certificate, usage: keyof typeof KEY_USAGES): boolean {
  return (certificate.keyUsage as readonly string[] | undefined)?.includes(KEY_USAGES[usage]) ?? true;
}
