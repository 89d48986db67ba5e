// Certificates that match their keys, but would end the process or lock its clients out.
import { generateKeyPairSync } from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import { expect, it } from 'vitest';
import { createAuthority, renewAuthority } from '../../../../../src/runtime/certificates/issue-certificate.ts';
import type { Issued } from '../../../../../src/runtime/certificates/issue-certificate.ts';
import { TlsContentError, TlsRotation } from '../../../../../src/runtime/net/tls/tls-rotation.ts';
import type { Moment, TlsContents } from '../../../../../src/runtime/net/tls/tls-rotation.ts';

const period = { from: new Date('2020-01-01'), until: new Date('2040-01-01') };
const good = createAuthority({ name: 'a', ...period });
const at = (time: string): Moment => ({ millis: 0, micros: Date.parse(time) * 1000 });

function contentsOf({ certificate, key }: Issued): TlsContents {
  return { certificate: Buffer.from(certificate), key: Buffer.from(key), authority: null, clientAuthority: null };
}

function withKey({ privateKey }: { readonly privateKey: KeyObject }): Issued {
  return renewAuthority({ ...good, key: privateKey.export({ type: 'pkcs8', format: 'pem' }) }, period);
}

const onCurve = (namedCurve: string): Issued => withKey(generateKeyPairSync('ec', { namedCurve }));

it.each<[string, Issued]>([
  ['a half-written chain', { ...good, certificate: good.certificate + good.certificate.slice(0, 200) }],
  ['a key that is too short', withKey(generateKeyPairSync('rsa', { modulusLength: 512 }))],
  ['the curve secp256k1', onCurve('secp256k1')],
  ['a Brainpool curve', onCurve('brainpoolP256r1')],
])('refuses a certificate with %s, at the start and later', (_, issued) => {
  expect(() => new TlsRotation(contentsOf(issued))).toThrow(TlsContentError);
  const rotation = new TlsRotation(contentsOf(good));
  expect(() => rotation.replace(contentsOf(issued), at('2025-01-01'))).toThrow(TlsContentError);
  expect(rotation.advance(at('2025-01-01'))).toBe(false);
});

it.each(['P-256', 'P-384', 'P-521'])('accepts the curve %s', (curve) => {
  expect(new TlsRotation(contentsOf(onCurve(curve))).shown).not.toBeNull();
});

it('keeps a valid certificate until the next one is valid too', () => {
  const rotation = new TlsRotation(contentsOf(good));
  const next = contentsOf(renewAuthority(good, { ...period, from: new Date('2030-01-01') }));
  expect(() => rotation.replace(next, at('2029-12-31T23:59:59Z'))).toThrow('it is not valid before');
  rotation.replace(next, at('2030-01-01'));
  expect(rotation.advance(at('2030-01-01'))).toBe(true);
});
