// Certificates as Node's own crypto reads them. `test/acceptance/cli/security/certs.system.test.ts`
// has openssl judge them.
import { X509Certificate } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { factsOf, validityProblem } from '../../../../src/runtime/certificates/certificate-facts.ts';
import {
  createAuthority,
  issueCertificate,
  renewAuthority,
} from '../../../../src/runtime/certificates/issue-certificate.ts';
import type { Subject } from '../../../../src/runtime/certificates/issue-certificate.ts';
import { peerCertificates } from '../../../support/cluster/peer-certificates.ts';

const from = new Date('2026-01-01T00:00:00Z');
const until = new Date('2027-01-01T00:00:00Z');
const authority = createAuthority({ name: 'authority', from, until: new Date('2060-01-01T00:00:00Z') });
const member: Subject = { name: 'a', hosts: ['localhost', '::1'], purposes: ['server', 'client'], from, until };

describe('an issued certificate', () => {
  it('says for whom, for what, until when and by whom', () => {
    const issued = new X509Certificate(issueCertificate(authority, member).certificate);
    expect(factsOf(issued)).toEqual({
      ...{ name: 'a', purpose: 'member', hosts: ['localhost', '::1'], issuer: 'authority' },
      ...{ from, until },
    });
    const issuer = new X509Certificate(authority.certificate);
    expect([issued.checkIssued(issuer), issued.verify(issuer.publicKey)]).toEqual([true, true]);
  });

  it('has its own key and serial number', () => {
    const [one, other] = [issueCertificate(authority, member), issueCertificate(authority, member)];
    expect(one.key).not.toBe(other.key);
    expect(new X509Certificate(one.certificate).serialNumber).not.toBe(
      new X509Certificate(other.certificate).serialNumber,
    );
  });

  it.each([
    ['client', ['client']],
    ['server', ['server']],
  ] as const)('may be for a %s only', (purpose, purposes) => {
    const { certificate } = issueCertificate(authority, { ...member, hosts: [], purposes });
    expect(factsOf(new X509Certificate(certificate))).toMatchObject({ purpose, hosts: [] });
  });

  it('may be for any use', () => {
    expect(factsOf(new X509Certificate(peerCertificates.anyUsage.cert)).purpose).toBe('any');
  });

  it('needs the key of an authority', () => {
    const issued = issueCertificate(authority, member);
    expect(() => issueCertificate(issued, member)).toThrow('the certificate is not a CA certificate');
    const mixed = { certificate: authority.certificate, key: issued.key };
    expect(() => issueCertificate(mixed, member)).toThrow('the key does not belong to the CA certificate');
  });
});

describe('an authority', () => {
  it('signs itself, and may be valid after 2050', () => {
    const facts = factsOf(new X509Certificate(authority.certificate));
    expect(facts).toMatchObject({ name: 'authority', purpose: 'authority', issuer: null });
    expect(facts.until).toEqual(new Date('2060-01-01T00:00:00Z'));
  });
});

describe('the validity of a certificate', () => {
  const at = (now: string): string | null => validityProblem({ from, until }, new Date(now));

  it('is a problem before it begins, 30 days before it ends, and after that', () => {
    expect(at('2025-12-31T23:59:59Z')).toBe('is not valid before 2026-01-01T00:00:00.000Z');
    expect([at('2026-01-01T00:00:00Z'), at('2026-12-02T00:00:00Z')]).toEqual([null, null]);
    expect(at('2026-12-02T00:00:01Z')).toBe('expires on 2027-01-01, in 29 days');
    expect(at('2026-12-30T12:00:00Z')).toBe('expires on 2027-01-01, in 1 day');
    expect(at('2027-01-01T00:00:00Z')).toBe('expired on 2027-01-01');
  });

  it('can be renewed: old and new certificates of it are interchangeable', () => {
    const renewed = renewAuthority(authority, { from: until, until: new Date('2070-01-01T00:00:00Z') });
    expect(renewed.key).toBe(authority.key);
    for (const signer of [authority, renewed]) {
      const issued = new X509Certificate(issueCertificate(signer, member).certificate);
      for (const trusted of [authority, renewed]) {
        const issuer = new X509Certificate(trusted.certificate);
        expect([issued.checkIssued(issuer), issued.verify(issuer.publicKey)]).toEqual([true, true]);
      }
    }
  });
});
