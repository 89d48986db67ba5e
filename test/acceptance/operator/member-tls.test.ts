// The operator queries members that require client certificates, with the certificates from the
// cluster's Secrets. The members are real processes.
import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clusterWith } from '../../support/operator/cluster-specs.ts';
import { ApiError } from '../../../operator/kubernetes/api-error.ts';
import { queryMembers, podAddress } from '../../../operator/observe/members/query-members.ts';
import type { ClusterObjects } from '../../../operator/observe/cluster-objects.ts';
import { fetchMemberStatuses } from '../../../operator/observe/members/member-statuses.ts';
import type { MemberStatuses } from '../../../operator/observe/members/member-statuses.ts';
import { secretKind } from '../../../operator/observe/kinds.ts';
import { MemberPool } from '../../../operator/observe/members/member-pool.ts';
import { MemberTlsSource } from '../../../operator/observe/members/member-tls.ts';
import type { MemberTls } from '../../../operator/observe/members/member-tls.ts';
import { certificatesOf } from '../../../src/runtime/net/tls/pem.ts';
import { TRUSTED_AFTER_MILLIS } from '../../../src/runtime/net/tls/trusted-authorities.ts';
import { clusterCertificates } from '../../support/processes/cluster-certificates.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { ScriptedApi } from '../../support/operator/scripted-api.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';
import { testTls } from '../../support/test-certificate.ts';

const limits = { signal: new AbortController().signal, deadlineMillis: 5_000 };
const { cert, key } = testTls;
const server = { 'ca.crt': cert, 'tls.crt': cert, 'tls.key': key };
const own = { 'tls.crt': cert, 'tls.key': key };
const both = {
  secretName: 'server',
  clientAuthoritySecretName: 'authority',
  operatorSecretName: 'own',
};

type Secrets = Readonly<Record<string, Readonly<Record<string, Uint8Array>>>>;

/** An API server with these Secrets in the namespace of the cluster. */
async function apiWith(secrets: Secrets): Promise<ScriptedApi> {
  const api = new ScriptedApi();
  await put(api, secrets);
  return api;
}

async function put(api: ScriptedApi, secrets: Secrets): Promise<void> {
  for (const [name, parts] of Object.entries(secrets)) {
    const data = Object.fromEntries(
      Object.entries(parts).map(([part, bytes]) => [part, Buffer.from(bytes).toString('base64')]),
    );
    await api.apply(secretKind, { apiVersion: 'v1', kind: 'Secret', metadata: { namespace: 'shop', name }, data });
  }
}

describe('members that require a client certificate', () => {
  let directory: TemporaryDirectory;
  let cluster: ClusterProcesses;
  const pool = new MemberPool(5_000);

  beforeAll(async () => {
    directory = await temporaryDirectory();
    const [certFile, keyFile] = [join(directory.path, 'cert.pem'), join(directory.path, 'key.pem')];
    writeFileSync(certFile, cert);
    writeFileSync(keyFile, key);
    const flags = [
      '--tls-certificate',
      certFile,
      '--tls-key',
      keyFile,
      '--tls-client-authority',
      certFile,
      '--tls-authority',
      certFile,
    ];
    cluster = await startCluster(directory.path, 1, { flags, client: { tls: { ca: cert, cert, key } } });
  }, 200_000);

  afterAll(async () => {
    pool.close();
    await cluster.stop();
    await directory.remove();
  });

  const ask = async (tls: MemberTls | null): ReturnType<typeof queryMembers> => {
    const targets = cluster.nodes.map(
      ({ name, address }) => [name, { podUid: name, address, serverName: 'localhost', tls }] as const,
    );
    return queryMembers(pool, 'shop/store', new Map(targets), limits);
  };

  it('answer only an operator that presents the certificate from the Secret', async () => {
    const source = new MemberTlsSource(await apiWith({ server, own }), new ManualClock());
    const [node] = cluster.nodes;
    const shown = await source.of(clusterWith({ tls: { client: both } }), limits);
    expect((await ask(shown)).get(node?.name ?? '')).toMatchObject({ kind: 'member', role: 'leader' });
    const without = await source.of(clusterWith({ tls: { client: { secretName: 'server' } } }), limits);
    for (const tls of [without, null]) {
      expect((await ask(tls)).get(node?.name ?? '')).toMatchObject({ kind: 'unreachable' });
    }
    expect((await ask(shown)).get(node?.name ?? '')).toMatchObject({ kind: 'member' });
  });
});

const fingerprint = (pem: string | Uint8Array): string => new X509Certificate(pem).fingerprint256;
const trustedIn = (found: MemberTls | null): string[] =>
  certificatesOf(Buffer.from(found?.tls.ca ?? '')).map((one) => one.fingerprint256);

describe('the certificates of a cluster', () => {
  it('are null if members do not use TLS', async () => {
    expect(await new MemberTlsSource(await apiWith({}), new ManualClock()).of(clusterWith(), limits)).toBeNull();
  });

  it('are read again after a minute, and a change is then used', async () => {
    const clock = new ManualClock();
    const api = await apiWith({ server, own });
    const source = new MemberTlsSource(api, clock);
    const read = (): Promise<MemberTls | null> => source.of(clusterWith({ tls: { client: both } }), limits);
    const first = await read();
    const next = clusterCertificates.server['ca.crt'];
    await put(api, { server: { 'ca.crt': Buffer.from(next) } });
    clock.advance(59_999);
    expect(await read()).toEqual(first);
    clock.advance(1);
    const second = await read();
    expect(second?.version).not.toBe(first?.version);
    // Members still present certificates of the old authority.
    expect(trustedIn(second)).toEqual([fingerprint(next), fingerprint(cert)]);
    clock.advance(TRUSTED_AFTER_MILLIS);
    expect(trustedIn(await read())).toEqual([fingerprint(next)]);
  });

  it('are read immediately when the spec names another Secret, and the old authority stays trusted', async () => {
    const next = clusterCertificates.server['ca.crt'];
    const source = new MemberTlsSource(
      await apiWith({ server, other: { 'ca.crt': Buffer.from(next) } }),
      new ManualClock(),
    );
    await source.of(clusterWith({ tls: { client: { secretName: 'server' } } }), limits);
    const second = await source.of(clusterWith({ tls: { client: { secretName: 'other' } } }), limits);
    expect(trustedIn(second)).toEqual([fingerprint(next), fingerprint(cert)]);
  });

  it('are rejected with the names of the Secret and the key if they are invalid', async () => {
    const api = await apiWith({
      server,
      own: { ...own, 'tls.key': Buffer.from(clusterCertificates.server['tls.key']) },
    });
    const found = new MemberTlsSource(api, new ManualClock()).of(clusterWith({ tls: { client: both } }), limits);
    await expect(found).rejects.toThrow('Secret own, tls.key: it is not the key of the certificate');
  });

  it('are rejected with the names of the Secret and the key if they are incomplete', async () => {
    const api = await apiWith({ server: { 'tls.crt': cert }, own });
    const found = new MemberTlsSource(api, new ManualClock()).of(clusterWith({ tls: { client: both } }), limits);
    await expect(found).rejects.toThrow(/Secret .*\/server has no ca\.crt/);
  });

  it('stay in use while the API server fails, but not after it denies access', async () => {
    const clock = new ManualClock();
    const api = await apiWith({ server, own });
    const source = new MemberTlsSource(api, clock);
    const read = (): Promise<MemberTls | null> => source.of(clusterWith({ tls: { client: both } }), limits);
    const first = await read();
    clock.advance(3_600_000);
    api.failure = new ApiError('UNAVAILABLE', 'the key service is down');
    expect(await read()).toEqual(first);
    api.failure = new ApiError('FORBIDDEN', 'may not');
    await expect(read()).rejects.toThrow(
      'Secret shop/server cannot be read: may not. To let the operator read this Secret, set rbac.secrets',
    );
    api.failure = new ApiError('UNAVAILABLE', 'the key service is down');
    await expect(read()).rejects.toThrow('Secret shop/server cannot be read: the key service is down');
  });
});

describe('a cluster whose Secret cannot be read', () => {
  const ref = { namespace: 'shop', name: 'orders' };
  const metadata = { namespace: 'shop', name: 'orders-1-0', uid: 'u1', labels: { 'graveyar.dev/member': 'orders-1' } };
  const objects: ClusterObjects = {
    cluster: { metadata: ref },
    statefulSets: [],
    pods: [{ metadata, status: { podIP: '127.0.0.1' } }],
    claims: [],
    shared: [],
  };
  const fetchStatuses = async (api: ScriptedApi, signal = limits.signal): Promise<MemberStatuses> => {
    const pool = new MemberPool(1_000);
    const access = {
      pool,
      tls: new MemberTlsSource(api, new ManualClock()),
      addressOf: podAddress,
      statusMillis: 1_000,
    };
    try {
      return await fetchMemberStatuses(access, 'shop/orders', clusterWith({ tls: { client: both } }), objects, {
        signal,
      });
    } finally {
      pool.close();
    }
  };

  it('is still observed, with unreachable members', async () => {
    const { targets, answers, secretError } = await fetchStatuses(await apiWith({ own }));
    expect(secretError).toMatch(/^Secret shop\/server cannot be read: no shop\/server/);
    expect([...targets]).toEqual([['orders-1', null]]);
    expect(answers.get('orders-1')).toEqual({ kind: 'unreachable', reason: secretError });
  });

  it('is not observed once the operator is stopping', async () => {
    const ended = AbortSignal.abort(new Error('the operator ends'));
    await expect(fetchStatuses(await apiWith({ own }), ended)).rejects.toThrow('the operator ends');
  });
});
