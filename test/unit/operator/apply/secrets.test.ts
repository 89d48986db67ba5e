// The Secrets that the operator writes: certificates that members accept, and no second password.
import { X509Certificate } from 'node:crypto';
import { beforeEach, describe, expect, it } from 'vitest';
import type { ClusterSpecInput } from '../../../../operator/api/cluster-spec.ts';
import { writeSecrets } from '../../../../operator/apply/secret-actions.ts';
import { ApiError } from '../../../../operator/kubernetes/api-error.ts';
import type { Kind } from '../../../../operator/kubernetes/kind.ts';
import type { KubernetesObject, ObjectRef } from '../../../../operator/kubernetes/object.ts';
import { observeSecrets, readSecrets } from '../../../../operator/observe/cluster-secrets.ts';
import { secretKind } from '../../../../operator/observe/kinds.ts';
import type { Pod } from '../../../../operator/observe/kinds.ts';
import { observeSecurity } from '../../../../operator/observe/observe-security.ts';
import { textIn } from '../../../../operator/observe/read-secret.ts';
import { secretTasks } from '../../../../operator/plan/secrets.ts';
import { memberHost } from '../../../../operator/resources/names.ts';
import { certificateHosts } from '../../../../operator/resources/security.ts';
import { createAuthority } from '../../../../src/runtime/certificates/issue-certificate.ts';
import { certificatesOf } from '../../../../src/runtime/net/tls/pem.ts';
import { certificateProblem } from '../../../../src/cluster/peer/handshake/member-certificate.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';
import { ScriptedApi } from '../../../support/operator/scripted-api.ts';
import { clusterCertificates } from '../../../support/processes/cluster-certificates.ts';

const limits = { signal: new AbortController().signal };
const DAY = 24 * 3_600_000;
const NOW = Date.parse('2026-05-04T03:02:01Z');
const required: Partial<ClusterSpecInput> = {
  security: { mode: 'Required', hosts: ['db.example', '2001:DB8::1', '10.0.0.1'] },
};

/** Merges the metadata of a patch, as the API server does. */
class MergingApi extends ScriptedApi {
  override async patch<T extends KubernetesObject>(kind: Kind<T>, ref: ObjectRef, patch: unknown): Promise<T> {
    const { metadata } = await this.get(kind, ref);
    return super.patch(kind, ref, { metadata: { ...metadata, ...(patch as KubernetesObject).metadata } });
  }
}

let api: ScriptedApi;
beforeEach(() => {
  api = new MergingApi();
});

async function write(now = NOW, spec = required): Promise<void> {
  const cluster = clusterWith(spec);
  const updateCache = (): void => undefined;
  const objects = { cluster: {}, statefulSets: [], pods: [], claims: [], shared: [] };
  await writeSecrets({ api, cluster, objects, limits, updateCache }, now);
  // Nothing is left to do.
  const secrets = observeSecrets(cluster, await readSecrets(api, cluster, limits));
  expect(secretTasks(secrets, certificateHosts(cluster), now)).toEqual([]);
}

async function observe(spec = required, pods: Pod[] = []): Promise<ReturnType<typeof observeSecurity>> {
  const cluster = clusterWith(spec);
  const secrets = observeSecrets(cluster, await readSecrets(api, cluster, limits));
  const objects = { cluster: {}, statefulSets: [], pods, claims: [], shared: [] };
  return observeSecurity(cluster, objects, { secrets, now: new Date(NOW).toISOString() });
}

/** Replaces a Secret by one of a user. */
async function put(name: string, texts: Record<string, string>, labels = {}): Promise<void> {
  const data = Object.fromEntries(
    Object.entries(texts).map(([key, one]) => [key, Buffer.from(one).toString('base64')]),
  );
  await api.apply(secretKind, { metadata: { namespace: 'shop', name: `orders-${name}`, labels }, data });
}

const text = (name: string, key: string): string => textIn(api.objects.get(`shop/orders-${name}`) ?? null, key);
const certificate = (): X509Certificate => new X509Certificate(text('tls', 'tls.crt'));
const trusted = (): X509Certificate[] => certificatesOf(Buffer.from(text('tls', 'ca.crt')));
const isTrusted = (one: X509Certificate, authorities = trusted()): boolean =>
  authorities.some((authority) => one.checkIssued(authority) && one.verify(authority.publicKey));

describe('the Secrets', () => {
  it('contain a certificate for all members and clients, a password and a token', async () => {
    await write();
    const peers = ['orders-peers', 'orders-peers.shop.svc', 'orders-1-0.orders-peers.shop.svc.cluster.local'];
    for (const host of [...peers, 'localhost', 'orders-rw.shop.svc', 'orders-r', 'db.example']) {
      expect(certificate().checkHost(host), host).toBeDefined();
    }
    for (const address of ['2001:db8::1', '10.0.0.1', '127.0.0.1', '::1'])
      expect(certificate().checkIP(address)).toBeDefined();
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
    expect(await observe()).toMatchObject({ hasNewAuthority: true });
    expect(trusted()).toHaveLength(2);
    expect(isTrusted(old)).toBe(true);
    expect(isTrusted(certificate(), trusted().slice(0, 1))).toBe(true);
    await write(NOW + 2 * DAY);
    expect(await observe()).toMatchObject({ hasNewAuthority: false });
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

  it('follow the policy of the volumes when it changes, and keep their contents', async () => {
    const all = () => [...api.objects.values()];
    await write();
    const password = text('admin', 'password');
    for (const [whenDeleted, owners] of [
      ['Delete', 1],
      ['Retain', 0],
    ] as const) {
      const spec = { ...required, storage: { size: '1Gi', whenDeleted } };
      expect((await observe(spec)).secretTasks).toEqual(['set-owners']);
      await write(NOW, spec);
      expect(all().map(({ metadata }) => metadata?.ownerReferences?.length)).toEqual(Array(4).fill(owners));
      expect((await observe(spec)).secretTasks).toEqual([]);
    }
    expect(text('admin', 'password')).toBe(password);
  });

  it('get a new certificate although their owners may not be changed', async () => {
    await write();
    const old = certificate().fingerprint256;
    api.patch = () => Promise.reject(new ApiError('FORBIDDEN', 'cannot set an ownerRef'));
    const spec = { ...required, storage: { size: '1Gi', whenDeleted: 'Delete' } } as const;
    await expect(write(NOW + 46 * DAY, spec)).rejects.toThrow('cannot set an ownerRef');
    expect(certificate().fingerprint256).not.toBe(old);
    expect(api.objects.get('shop/orders-tls')?.metadata?.ownerReferences).toEqual([]);
  });

  it('of an earlier release and an earlier cluster lose their owner, and are protected from Argo CD', async () => {
    await write(NOW, { ...required, storage: { size: '1Gi', whenDeleted: 'Delete' } });
    for (const [key, { metadata, ...secret }] of api.objects) {
      const ownerReferences = (metadata?.ownerReferences ?? []).map((owner) => ({ ...owner, uid: 'earlier' }));
      api.objects.set(key, { ...secret, metadata: { ...metadata, annotations: {}, ownerReferences } });
    }
    await write();
    for (const { metadata } of api.objects.values()) {
      expect(metadata?.ownerReferences).toEqual([]);
      expect(metadata?.annotations?.['argocd.argoproj.io/sync-options']).toContain('Prune=false');
    }
  });

  it('get inherited labels later too', async () => {
    await write();
    await write(NOW, { ...required, inheritedMetadata: { labels: { team: 'shop' } } });
    for (const { metadata } of api.objects.values()) expect(metadata?.labels?.['team']).toBe('shop');
  });

  it('contain the chain of an intermediate authority', async () => {
    const period = { from: new Date(NOW - DAY), until: new Date(NOW + 365 * DAY) };
    const { certificate: own, key } = createAuthority({ name: 'issuer', ...period });
    // Any certificate that is not self-signed stands for an intermediate.
    const intermediate = clusterCertificates.server['tls.crt'];
    await put('authority', { 'tls.crt': own + intermediate, 'tls.key': key });
    await write();
    expect(
      certificatesOf(Buffer.from(text('tls', 'tls.crt')))
        .slice(1)
        .map(String),
    ).toEqual([intermediate]);
  });
});

describe('a Secret with the name of one of the operator', () => {
  const { server } = clusterCertificates;

  it.each([
    ['admin', { password: 'of another program' }],
    ['operator', { token: 'of another program' }],
    ['tls', server],
  ])('stops the cluster, unless members have it already: %s', async (name, texts) => {
    await write();
    await put(name, texts);
    const secretName = `orders-${name}`;
    const message = expect.stringContaining(
      `Secret ${secretName} already exists, but the operator did not create it`,
    ) as unknown;
    const secretProblem = { reason: 'SecretConflict', message };
    expect(await observe()).toMatchObject({ lacksSecrets: true, secretTasks: [], secretProblem });
    const pod = { spec: { volumes: [{ secret: { secretName } }] } };
    expect(await observe(required, [pod])).toMatchObject({ lacksSecrets: false, secretProblem: null });
  });

  it('is used once it is given, and not changed', async () => {
    await write();
    await put('admin', { password: '12345678' }, { 'graveyar.dev/cluster': 'orders' });
    await put('tls', server);
    const tls = { client: { secretName: 'orders-tls' }, peers: { secretName: 'orders-tls' } };
    expect(await observe({ ...required, tls })).toMatchObject({ lacksSecrets: false, secretTasks: [] });
  });

  it.each([7, 8, 1024, 1025])('is reported if members refuse its password: %i bytes', async (bytes) => {
    await write();
    await put('admin', { password: 'x'.repeat(bytes) }, { 'graveyar.dev/cluster': 'orders' });
    const message = 'the password in Secret orders-admin must have 8 to 1024 bytes';
    expect((await observe()).secretProblem?.message).toBe([8, 1024].includes(bytes) ? undefined : message);
  });
});
