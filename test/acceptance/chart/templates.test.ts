// Both charts are sound, and what the chart of the cluster renders.
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseGraveyarCluster } from '../../../operator/api/graveyar-cluster.ts';
import { LABEL } from '../../../operator/resources/names.ts';
import { sharedObjects } from '../../../operator/resources/shared-objects.ts';
import { certificateHosts } from '../../../operator/resources/security.ts';
import { memberStatefulSet } from '../../../operator/resources/member-stateful-set.ts';
import { BUILD } from '../../../src/lib/build-info.ts';
import { FULL_CLUSTER_VALUES, FULL_SPEC } from '../../tooling/charts/chart-values.ts';
import { CHART, Helm } from '../../tooling/charts/helm.ts';
import { clusterWith, MINIMAL_CQL } from '../../support/operator/cluster-specs.ts';
import { kinds, one } from '../../support/operator/rendered-objects.ts';

/** The first run also builds Helm. */
const BUILD_MILLIS = 45 * 60_000;

let helm: Helm;

beforeAll(async () => {
  helm = await Helm.find();
}, BUILD_MILLIS);

afterAll(() => helm.close());

describe.each(Object.entries(CHART))('the chart of the %s', (_, chart) => {
  it('passes strict linting', async () => {
    expect(await helm.run('lint', '--strict', chart)).toContain('1 chart(s) linted, 0 chart(s) failed');
  });

  it('has the version of the package', () => {
    const { version } = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')) as {
      version: string;
    };
    const text = readFileSync(`${chart}/Chart.yaml`, 'utf8');
    expect(text).toMatch(new RegExp(`^version: ${version}$`, 'm'));
    expect(text).toMatch(new RegExp(`^appVersion: ${version}$`, 'm'));
  });
});

describe('the cluster', () => {
  it('has the same defaults as in the API server, but requires TLS and users', async () => {
    const objects = await helm.template(CHART.cluster, {}, '--no-hooks');
    expect(kinds(objects)).toEqual(['GraveyarCluster', 'NetworkPolicy']);
    const made = one(objects, 'GraveyarCluster');
    expect(made.metadata).toMatchObject({ name: 'store', namespace: 'shop' });
    expect(made.metadata.annotations).toBeUndefined();
    const { image, storage, resources, security, ...rest } = made['spec'] as Record<string, unknown>;
    expect(security).toEqual({ mode: 'Required', hosts: [] });
    expect(image).toMatchObject({ reference: `graveyar_db:${BUILD.version}` });
    expect(storage).toEqual({ size: '10Gi', whenDeleted: 'Retain', whenQuarantined: 'Replace' });
    expect(resources).not.toEqual({});
    const defaults = clusterWith().spec;
    for (const [part, value] of Object.entries(rest))
      expect([part, value]).toEqual([part, defaults[part as keyof typeof defaults]]);
  });

  it('can have any number of servers over a database, or leave the number to an autoscaler', async () => {
    const values = { replicas: 4, storage: { cql: { ...MINIMAL_CQL, credentialsSecretName: 'database' } } };
    const fixed = one(await helm.template(CHART.cluster, values), 'GraveyarCluster');
    expect(fixed['spec']).toMatchObject({ ...values, security: { mode: 'Required' } });
    expect(fixed).not.toHaveProperty('spec.storage.size');
    const scaled = await helm.template(CHART.cluster, { ...values, autoscaling: { enabled: true } });
    expect(one(scaled, 'GraveyarCluster')).not.toHaveProperty('spec.replicas');
    const scaleTargetRef = { apiVersion: fixed.apiVersion, kind: fixed.kind, name: fixed.metadata.name };
    expect(one(scaled, 'HorizontalPodAutoscaler')['spec']).toMatchObject({ scaleTargetRef });
  });

  it('has the spec from the values', async () => {
    const made = one(await helm.template(CHART.cluster, FULL_CLUSTER_VALUES), 'GraveyarCluster');
    const { image, ...rest } = made['spec'] as { image: unknown };
    expect(rest).toEqual(FULL_SPEC);
    expect(image).toEqual({
      reference: `images.example/graveyar@sha256:${'a'.repeat(64)}`,
      pullPolicy: 'Always',
      pullSecrets: [{ name: 'pull' }],
    });
    expect(made.metadata).toMatchObject({
      name: 'orders',
      annotations: { 'graveyar.dev/paused': 'true', 'example.com/owner': 'shop' },
      labels: { team: 'shop' },
    });
    const metadata = { ...made.metadata, uid: 'u', resourceVersion: '1', generation: 1 };
    expect(() => parseGraveyarCluster({ ...made, metadata })).not.toThrow();
  });

  it('can have every valid number of members', async () => {
    for (const replicas of [1, 3, 5]) {
      const made = one(await helm.template(CHART.cluster, { replicas }), 'GraveyarCluster');
      expect(made['spec']).toMatchObject({ replicas });
    }
  });

  it('has a ServiceMonitor and a NetworkPolicy that select the objects of the operator', async () => {
    const objects = await helm.template(CHART.cluster, FULL_CLUSTER_VALUES, '--no-hooks');
    expect(kinds(objects)).toEqual(['GraveyarCluster', 'NetworkPolicy', 'ServiceMonitor']);
    const cluster = clusterWith({}, 'orders', 'shop');
    const monitor = one(objects, 'ServiceMonitor')['spec'] as {
      selector: { matchLabels: Record<string, string> };
      endpoints: object[];
    };
    const meets = sharedObjects(cluster).filter(
      ({ kind, metadata }) =>
        kind === 'Service' &&
        Object.entries(monitor.selector.matchLabels).every(([key, value]) => metadata.labels[key] === value),
    );
    expect(meets.map(({ metadata }) => metadata.name)).toEqual(['orders-peers']);
    expect(monitor.endpoints).toEqual([{ port: 'metrics', path: '/metrics', interval: '15s' }]);
    const policy = one(objects, 'NetworkPolicy')['spec'] as {
      podSelector: { matchLabels: Record<string, string> };
      ingress: { ports: { port: string }[]; from?: object[] }[];
    };
    expect(memberStatefulSet(cluster, 'orders-1').spec?.template.metadata?.labels).toMatchObject(
      policy.podSelector.matchLabels,
    );
    const open = (port: string) =>
      policy.ingress.filter(({ ports }) => ports.some((each) => each.port === port)).map(({ from }) => from);
    expect(open('peers')).toEqual([[{ podSelector: { matchLabels: policy.podSelector.matchLabels } }]]);
    expect(open('grpc')).toHaveLength(3);
    expect(open('grpc')).not.toContain(undefined);
    expect(open('metrics')).toEqual([FULL_CLUSTER_VALUES.networkPolicy.metrics]);
    const operator = one(await helm.template(CHART.operator), 'Deployment')['spec'] as {
      template: { metadata: { labels: object } };
    };
    expect(operator.template.metadata.labels).toMatchObject({ 'graveyar.dev/component': 'operator' });
    expect(JSON.stringify(open('grpc'))).toContain('"graveyar.dev/component":"operator"');
  });

  it('lets members reach the receivers of webhooks, each other and DNS', async () => {
    const rule = { to: [{ ipBlock: { cidr: '192.0.2.0/24' } }], ports: [{ port: 443 }] };
    const config = { webhookAllow: ['a.test', '192.0.2.0/24:443'], webhookKeyFile: '/etc/webhooks/key' };
    const objects = await helm.template(CHART.cluster, { config, networkPolicy: { egress: [rule] } });
    expect(one(objects, 'NetworkPolicy')['spec']).toMatchObject({
      policyTypes: ['Ingress', 'Egress'],
      egress: [
        { to: [{ podSelector: {} }] },
        { ports: expect.arrayContaining([{ port: 53, protocol: 'UDP' }]) as unknown },
        rule,
      ],
    });
    expect(one(objects, 'GraveyarCluster')['spec']).toMatchObject({
      config: { webhookAllow: 'a.test,192.0.2.0/24:443' },
    });
  });

  it('has a test pod that does not count as a member', async () => {
    const pod = one(await helm.template(CHART.cluster), 'Pod');
    expect(pod.metadata.annotations).toMatchObject({ 'helm.sh/hook': 'test' });
    expect(pod.metadata.labels?.[LABEL.cluster]).toBeUndefined();
  });

  it('has no test pod if that is disabled', async () => {
    const objects = await helm.template(CHART.cluster, { test: { enabled: false } });
    expect(kinds(objects)).toEqual(['GraveyarCluster', 'NetworkPolicy']);
  });

  it('opens the peer port only to members by default', async () => {
    const policy = one(await helm.template(CHART.cluster), 'NetworkPolicy')['spec'] as {
      ingress: { ports: { port: string }[]; from?: object[] }[];
    };
    const peers = policy.ingress.filter(({ ports }) => ports.some(({ port }) => port === 'peers'));
    const matchLabels = { 'app.kubernetes.io/name': 'graveyar-db', 'graveyar.dev/cluster': 'store' };
    expect(peers.map(({ from }) => from)).toEqual([[{ podSelector: { matchLabels } }]]);
  });

  it('uses a certificate of cert-manager that is valid for the hosts of the operator', async () => {
    const hosts = ['db.example', '10.0.0.1'];
    const values = { certManager: { issuer: { name: 'private' } }, security: { hosts } };
    const objects = await helm.template(CHART.cluster, values, '--no-hooks');
    const secret = { secretName: 'store-certificate' };
    expect(one(objects, 'GraveyarCluster')['spec']).toMatchObject({ tls: { client: secret, peers: secret } });
    const { dnsNames, ipAddresses, ...rest } = one(objects, 'Certificate')['spec'] as Record<string, string[]>;
    expect(rest).toMatchObject({ ...secret, issuerRef: { name: 'private', kind: 'Issuer' } });
    const security = { mode: 'Required' as const, hosts };
    // An issuer may refuse loopback addresses, and the SDK accepts localhost for them.
    expect([...(dnsNames ?? []), ...(ipAddresses ?? [])]).toEqual(
      certificateHosts(clusterWith({ security }, 'store', 'shop')).filter(
        (host) => !['127.0.0.1', '::1'].includes(host),
      ),
    );
    const both = { ...values, tls: { client: { secretName: 'own' } } };
    await expect(helm.template(CHART.cluster, both)).rejects.toThrow(/set one of them/);
  });

  it('stays without security when an earlier release is upgraded with its old values', async () => {
    const old = { security: null, certManager: null };
    const objects = await helm.template(CHART.cluster, old, '--skip-schema-validation');
    expect(one(objects, 'GraveyarCluster')['spec']).not.toHaveProperty('security');
    expect(JSON.stringify(one(objects, 'Pod'))).not.toContain('GRAVEYAR_PASSWORD');
  });

  it('is rejected if clients need certificates but the operator has none', async () => {
    const client = { secretName: 'server', clientAuthoritySecretName: 'authority' };
    await expect(helm.template(CHART.cluster, { tls: { client } })).rejects.toThrow(
      /requires tls\.client\.operatorSecretName/,
    );
  });

  it.each([
    ['an autoscaler for volumes', { autoscaling: { enabled: true } }, /requires storage.cql/],
    ['a database without a keyspace', { storage: { cql: { ...MINIMAL_CQL, keyspace: undefined } } }, /keyspace/],
    ['an even number of members', { replicas: 2 }, /replicas.*value must be one of 1, 3, 5/s],
    ['an unknown value', { replica: 3 }, /additional properties 'replica' not allowed/],
    ['an unknown nested value', { settings: { logLevels: 'info' } }, /settings.*'logLevels' not allowed/s],
    ['a storage size that is no quantity', { storage: { size: 'much' } }, /storage\/size.*does not match pattern/s],
    ['an unknown enum value', { storage: { whenDeleted: 'Forget' } }, /storage\/whenDeleted.*'Retain', 'Delete'/s],
    [
      'a number out of range',
      { settings: { electionTimeoutMillis: 50 } },
      /electionTimeoutMillis.*minimum: got 50, want 100/s,
    ],
    ['a name that is too long', { fullnameOverride: 'a'.repeat(41) }, /fullnameOverride.*maxLength: got 41, want 40/s],
    ['a string for a number', { replicas: '3' }, /replicas/],
    ['TLS without a Secret', { tls: { client: {} } }, /tls\/client.*missing property 'secretName'/s],
  ])('rejects %s', async (_, values, message) => {
    await expect(helm.template(CHART.cluster, values)).rejects.toThrow(message);
  });
});
