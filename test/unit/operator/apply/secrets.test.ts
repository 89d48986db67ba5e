// The Secrets that the operator writes: certificates that members accept, and no second password.
import { X509Certificate } from 'node:crypto';
import { beforeEach, describe, expect, it } from 'vitest';
import type { ClusterSpecInput } from '../../../../operator/api/cluster-spec.ts';
import { writeSecrets } from '../../../../operator/apply/secret-actions.ts';
import { observeSecrets, readSecrets } from '../../../../operator/observe/cluster-secrets.ts';
import { secretKind } from '../../../../operator/observe/kinds.ts';
import { textIn } from '../../../../operator/observe/read-secret.ts';
import { secretTasks } from '../../../../operator/plan/secrets.ts';
import { memberHost } from '../../../../operator/resources/names.ts';
import { certificateHosts } from '../../../../operator/resources/security.ts';
import { certificatesOf } from '../../../../src/net/tls/pem.ts';
import { certificateProblem } from '../../../../src/cluster/peer/handshake/member-certificate.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';
import { ScriptedApi } from '../../../support/operator/scripted-api.ts';

const limits = { signal: new AbortController().signal };
const DAY = 24 * 3_600_000;
const NOW = Date.parse('2026-05-04T03:02:01Z');
const required: Partial<ClusterSpecInput> = {
  security: { mode: 'Required', hosts: ['db.example', '2001:DB8::1', '10.0.0.1'] },
};

let api: ScriptedApi;
beforeEach(() => {
  api = new ScriptedApi();
});

async function write(now = NOW, spec = required): Promise<void> {
  const cluster = clusterWith(spec);
  const updateCache = (): void => undefined;
  const objects = { cluster: {}, statefulSets: [], pods: [], claims: [], shared: [] };
  await writeSecrets({ api, cluster, objects, limits, updateCache }, now);
  // Nothing is left to do.
  const secrets = observeSecrets(await readSecrets(api, cluster, limits));
  expect(secretTasks(secrets, certificateHosts(cluster), now)).toEqual([]);
}

const text = (name: string, key: string): string => textIn(api.objects.get(`shop/orders-${name}`) ?? null, key);
const certificate = (): X509Certificate => new X509Certificate(text('tls', 'tls.crt'));
const trusted = (): X509Certificate[] => certificatesOf(Buffer.from(text('tls', 'ca.crt')));
const isTrusted = (one: X509Certificate, authorities = trusted()): boolean =>
  authorities.some((authority) => one.checkIssued(authority) && one.verify(authority.publicKey));

describe('the Secrets', () => {
  it('contain a certificate for all members and clients, a password and a token', async () => {
    await write();
    for (const host of ['localhost', 'orders-rw.shop.svc', 'orders-r', 'db.example']) {
      expect(certificate().checkHost(host), host).toBeDefined();
    }
    for (const address of ['2001:db8::1', '10.0.0.1']) expect(certificate().checkIP(address)).toBeDefined();
    const host = memberHost('orders', 'shop', 'orders-2');
    expect(certificateProblem(certificate().toLegacyObject(), host)).toBeNull();
    expect(certificateProblem(certificate().toLegacyObject(), memberHost('others', 'shop', 'others-1'))).not.toBeNull();
    expect(isTrusted(certificate())).toBe(true);
    expect(text('admin', 'username')).toBe('admin');
    for (const secret of [text('admin', 'password'), text('operator', 'token')]) expect(secret).toMatch(/^\S{43}$/);
  });

  it('are not changed without need', async () => {
    await write();
    const before = JSON.stringify([...api.objects]);
    await write(NOW + DAY);
    expect(JSON.stringify([...api.objects])).toBe(before);
  });

  it('keep password, token and authority when the certificate is renewed', async () => {
    await write();
    const kept = (): string[] => [text('admin', 'password'), text('operator', 'token'), text('authority', 'tls.crt')];
    const [before, serial] = [kept(), certificate().serialNumber];
    await write(NOW + 45 * DAY);
    expect(kept()).toEqual(before);
    expect(certificate().serialNumber).not.toBe(serial);
  });

  it('contain the old and the new authority for a day after the old one was deleted', async () => {
    await write();
    const old = certificate();
    api.objects.delete('shop/orders-authority');
    await write(NOW + DAY);
    expect(trusted()).toHaveLength(2);
    expect(isTrusted(old)).toBe(true);
    expect(isTrusted(certificate(), trusted().slice(0, 1))).toBe(true);
    await write(NOW + 2 * DAY);
    expect(trusted()).toHaveLength(1);
    expect(isTrusted(old)).toBe(false);
    expect(isTrusted(certificate())).toBe(true);
  });

  it('contain a renewed authority for which old copies of ca.crt stay valid', async () => {
    await write();
    const copied = trusted();
    const late = NOW + (10 * 365 - 364) * DAY;
    await write(late);
    expect(trusted()[0]?.fingerprint256).not.toBe(copied[0]?.fingerprint256);
    expect(isTrusted(certificate(), copied)).toBe(true);
  });

  it('of a user are never replaced', async () => {
    const metadata = { namespace: 'shop', name: 'orders-admin', uid: 'u' };
    await api.apply(secretKind, { apiVersion: 'v1', kind: 'Secret', metadata, data: {} });
    await expect(write()).rejects.toThrow('Secret orders-admin already exists and does not belong to orders');
  });

  it('go with the cluster only if its volumes do', async () => {
    const owners = (): unknown => api.objects.get('shop/orders-admin')?.metadata?.ownerReferences;
    await write();
    expect(owners()).toEqual([]);
    api = new ScriptedApi();
    await write(NOW, { ...required, storage: { size: '1Gi', whenDeleted: 'Delete' } });
    expect(owners()).toHaveLength(1);
  });
});
