/**
 * Parses certificates and keys in PEM. For the other forms in which authorities hand them out, the
 * error names the form and the command that converts it. No error contains a part of a key.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import { secretText } from '../../../lib/text/secret-text.ts';

/** Matches each certificate of a PEM text. */
export const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

const PFX =
  'it is a PKCS #12 (PFX) file, not PEM; convert it with "openssl pkcs12 -in FILE -nokeys -out tls.crt" and ' +
  '"openssl pkcs12 -in FILE -nocerts -nodes -out tls.key"';
const PKCS7 = 'it is a PKCS #7 (P7B) file; convert it with "openssl pkcs7 -print_certs -in FILE -out NEW.crt';
/** The object identifier of signed data, with which PKCS #7 begins. */
const SIGNED_DATA = '06092a864886f70d010702';

/**
 * Converts a file to UTF-8 without a byte order mark, as OpenSSL needs it. A binary file stays as
 * it is.
 */
export function pemOf(bytes: Uint8Array): Buffer {
  try {
    // Files that were concatenated have byte order marks in the middle, or lack a line break there.
    const text = secretText(bytes).replaceAll('\ufeff', '').replaceAll('----------BEGIN', '-----\n-----BEGIN');
    return Buffer.from(text === '' ? '' : `${text}\n`);
  } catch {
    return Buffer.from(bytes);
  }
}

/** Parses the certificates of a file. Throws when one is invalid, and when there is none. */
export function certificatesOf(bytes: Uint8Array): X509Certificate[] {
  const text = pemOf(bytes).toString('latin1');
  const found = text.match(CERTIFICATE);
  if (found !== null) return found.map((one) => new X509Certificate(one));
  if (text.includes('-----BEGIN PKCS7')) throw new Error(`${PKCS7}"`);
  const content = derContent(bytes);
  if (content === null) throw new Error('it contains no certificate');
  if (content.startsWith(SIGNED_DATA)) throw new Error(`${PKCS7} -inform DER"`);
  throw notPem(content, 'openssl x509 -inform DER -in FILE -out NEW.crt');
}

/** Like {@link certificatesOf}, but throws if an issuer comes before the certificate of the key. */
export function chainOf(bytes: Uint8Array, key: KeyObject): X509Certificate[] {
  const chain = certificatesOf(bytes);
  const at = chain.findIndex((one) => one.checkPrivateKey(key));
  if (at <= 0) return chain;
  throw new Error(
    `its chain is in the wrong order: the certificate of the key is number ${at + 1} of ${chain.length}, but must be ` +
      `the first, followed by its issuers; reverse the order with "tac -b -s '-----BEGIN' FILE > NEW.crt"`,
  );
}

/** Parses the private key of a file. Throws when there is none, or it is encrypted. */
export function privateKeyOf(bytes: Uint8Array): KeyObject {
  const key = pemOf(bytes);
  if (key.includes('-----BEGIN ENCRYPTED PRIVATE KEY') || key.includes('Proc-Type: 4,ENCRYPTED')) {
    throw new Error('it is encrypted with a passphrase; decrypt it with "openssl pkey -in FILE -out NEW.key"');
  }
  if (key.includes('PRIVATE KEY-----')) {
    try {
      return createPrivateKey(key);
    } catch (cause) {
      throw new Error('its private key is damaged, or not in PKCS #1, PKCS #8 or SEC 1', { cause });
    }
  }
  const content = derContent(bytes);
  if (content === null) throw new Error('it contains no private key');
  throw notPem(content, 'openssl pkey -inform DER -in FILE -out NEW.key');
}

/**
 * Returns the first bytes within the outer SEQUENCE in hexadecimal, or null if the file is not DER.
 */
function derContent(bytes: Uint8Array): string | null {
  const [tag, length = 0] = bytes;
  if (tag !== 0x30 || !bytes.includes(0x06)) return null;
  const start = 2 + (length > 0x80 ? length - 0x80 : 0);
  return Buffer.from(bytes.subarray(start, start + 16)).toString('hex');
}

function notPem(content: string, command: string): Error {
  // Only PKCS #12 begins with the version 3.
  return new Error(content.startsWith('020103') ? PFX : `it is in DER, not PEM; convert it with "${command}"`);
}
