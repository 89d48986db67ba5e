/**
 * Creates X.509 certificates: private authorities, and the certificates that they sign. Node's own
 * crypto makes keys and signatures; the ASN.1 library encodes the rest. Knows no files.
 *
 * Source: RFC 5280.
 */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';

/** What a certificate may be used for. */
export type Purpose = 'server' | 'client';

/** A certificate and its private key, in PEM. */
export interface Issued {
  readonly certificate: string;
  readonly key: string;
}

/** When a certificate is valid. Both are cut to seconds. */
export interface Period {
  readonly from: Date;
  readonly until: Date;
}

/** What a certificate says. */
export interface Subject extends Period {
  /** The common name, at most 64 characters. */
  readonly name: string;
  /** DNS names and IP addresses at which its holder is reached. May be empty for a client. */
  readonly hosts: readonly string[];
  readonly purposes: readonly Purpose[];
}

/** OpenSSL's name of the curve P-256. */
const CURVE = 'prime256v1';
const COMMON_NAME = '2.5.4.3';
const PURPOSES: Readonly<Record<Purpose, string>> = { server: x509.id_kp_serverAuth, client: x509.id_kp_clientAuth };

/** Creates an authority, which can sign certificates but no further authorities. */
export function createAuthority({ name, from, until }: Omit<Subject, 'hosts' | 'purposes'>): Issued {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: CURVE });
  return selfSigned(privateKey, nameOf(name), { from, until });
}

/**
 * Reissues a CA certificate with the same key and name. Both the old and the new one verify every
 * certificate that the authority signs.
 */
export function renewAuthority({ certificate, key }: Issued, period: Period): Issued {
  const { subject } = AsnConvert.parse(new X509Certificate(certificate).raw, x509.Certificate).tbsCertificate;
  return selfSigned(createPrivateKey(key), subject, period);
}

function selfSigned(key: KeyObject, subject: x509.Name, period: Period): Issued {
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  return signed(key, key, {
    subject,
    issuer: subject,
    period,
    publicKey: createPublicKey(key),
    extensions: [
      extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true, pathLenConstraint: 0 }), true),
      extension(x509.id_ce_keyUsage, new x509.KeyUsage(keyCertSign | cRLSign), true),
    ],
  });
}

/**
 * Issues a certificate with a new key. Throws when `authority` cannot sign: its certificate is not
 * a CA certificate, or its key does not belong to the certificate, or is neither EC nor RSA.
 */
export function issueCertificate(authority: Issued, { name, hosts, purposes, from, until }: Subject): Issued {
  const issuer = new X509Certificate(authority.certificate);
  const issuerKey = createPrivateKey(authority.key);
  if (!issuer.ca) throw new Error('the certificate is not a CA certificate');
  if (!issuer.checkPrivateKey(issuerKey)) throw new Error('the key does not belong to the CA certificate');
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: CURVE });
  const { subject, extensions } = AsnConvert.parse(issuer.raw, x509.Certificate).tbsCertificate;
  const keyId = extensions?.find(({ extnID }) => extnID === x509.id_ce_subjectKeyIdentifier)?.extnValue;
  const usages = new x509.ExtendedKeyUsage(purposes.map((purpose) => PURPOSES[purpose]));
  return signed(privateKey, issuerKey, {
    subject: nameOf(name),
    issuer: subject,
    period: { from, until },
    publicKey,
    extensions: [
      extension(x509.id_ce_basicConstraints, new x509.BasicConstraints(), true),
      extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature), true),
      extension(x509.id_ce_extKeyUsage, usages),
      ...(hosts.length === 0 ? [] : [extension(x509.id_ce_subjectAltName, alternativeNames(hosts))]),
      ...(keyId === undefined ? [] : [extension(x509.id_ce_authorityKeyIdentifier, referenceTo(keyId.buffer))]),
    ],
  });
}

interface Contents {
  readonly subject: x509.Name;
  readonly issuer: x509.Name;
  readonly period: Period;
  readonly publicKey: KeyObject;
  readonly extensions: readonly x509.Extension[];
}

function signed(key: KeyObject, issuerKey: KeyObject, contents: Contents): Issued {
  const { subject, issuer, period, publicKey, extensions } = contents;
  const signature = signatureAlgorithm(issuerKey);
  const publicKeyInfo = AsnConvert.parse(publicKey.export({ type: 'spki', format: 'der' }), x509.SubjectPublicKeyInfo);
  const keyId = createHash('sha1').update(Buffer.from(publicKeyInfo.subjectPublicKey)).digest();
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    serialNumber: serialNumber(),
    signature,
    issuer,
    validity: new x509.Validity({ notBefore: period.from, notAfter: period.until }),
    subject,
    subjectPublicKeyInfo: publicKeyInfo,
    extensions: new x509.Extensions([
      ...extensions,
      extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(keyId)),
    ]),
  });
  const signatureValue = sign('sha256', Buffer.from(AsnConvert.serialize(tbsCertificate)), issuerKey);
  const certificate = new x509.Certificate({
    tbsCertificate,
    signatureAlgorithm: signature,
    signatureValue: exactly(signatureValue),
  });
  return {
    certificate: new X509Certificate(Buffer.from(AsnConvert.serialize(certificate))).toString(),
    key: key.export({ type: 'pkcs8', format: 'pem' }),
  };
}

function signatureAlgorithm({ asymmetricKeyType: type }: KeyObject): x509.AlgorithmIdentifier {
  if (type === 'ec') return new x509.AlgorithmIdentifier({ algorithm: '1.2.840.10045.4.3.2' });
  if (type === 'rsa') return new x509.AlgorithmIdentifier({ algorithm: '1.2.840.113549.1.1.11', parameters: null });
  throw new Error(`the key of the authority is neither EC nor RSA, but ${type ?? 'secret'}`);
}

/** 127 random bits: positive, and never the same twice. */
function serialNumber(): ArrayBuffer {
  const bytes = randomBytes(16);
  bytes.writeUInt8((bytes.readUInt8(0) & 0x7f) | 0x40, 0);
  return exactly(bytes);
}

function nameOf(commonName: string): x509.Name {
  const value = new x509.AttributeValue({ utf8String: commonName });
  const attribute = new x509.AttributeTypeAndValue({ type: COMMON_NAME, value });
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])]);
}

function alternativeNames(hosts: readonly string[]): x509.SubjectAlternativeName {
  return new x509.SubjectAlternativeName(
    hosts.map((host) => new x509.GeneralName(isIP(host) === 0 ? { dNSName: host } : { iPAddress: host })),
  );
}

/** Names the key of the authority. `keyId` is its subject key identifier, encoded. */
function referenceTo(keyId: ArrayBuffer): x509.AuthorityKeyIdentifier {
  const keyIdentifier = AsnConvert.parse(keyId, x509.SubjectKeyIdentifier);
  return new x509.AuthorityKeyIdentifier({ keyIdentifier });
}

function extension(extnID: string, value: unknown, critical = false): x509.Extension {
  return new x509.Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(value)) });
}

/** The library takes buffers without an offset. */
function exactly(bytes: Uint8Array): ArrayBuffer {
  return new Uint8Array(bytes).buffer;
}
