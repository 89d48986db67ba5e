// A cluster over a CQL database in a real API server with its controllers, and the operator with
// only the rights of its chart. Pods are created, but do not run: `npm run e2e:kubernetes -- --cql`
// runs them.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { installDefinition } from '../../support/operator/cluster-objects.ts';
import { clusterWith, MINIMAL_CQL } from '../../support/operator/cluster-specs.ts';
import { OperatorProcess } from '../../support/operator/operator-process.ts';
import { operatorKubeconfig } from '../../tooling/charts/operator-rights.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';

/** The first run also builds the API server. */
const BUILD_MILLIS = 45 * 60_000;
const SOON = { timeout: 180_000, interval: 200 };
const CLUSTERS = '/apis/graveyar.dev/v1alpha1/namespaces/shop/graveyarclusters';
const DEPLOYMENT = '/apis/apps/v1/namespaces/shop/deployments/foo';

let plane: ControlPlane;
let operator: OperatorProcess;
const kubectl = (...args: string[]): Promise<string> => plane.kubectl(['--namespace', 'shop', ...args]);
const deployment = (): Promise<unknown> => plane.api.find(DEPLOYMENT);

beforeAll(async () => {
  plane = await startControlPlane({ controllers: true });
  await installDefinition(plane.api);
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  await plane.api.create('/api/v1/namespaces', { metadata: { name: 'shop', labels } });
  const lease = ['--lease-namespace', 'shop', '--lease-name', 'keeper', '--lease-duration', '60s'];
  operator = new OperatorProcess(await operatorKubeconfig(plane), [...lease, '--resync', '1s']);
  const { apiVersion, kind, spec } = clusterWith({
    replicas: 2,
    storage: { cql: { ...MINIMAL_CQL, credentialsSecretName: 'user', authoritySecretName: 'authority' } },
    security: { mode: 'Required' },
    // The API server stores another notation.
    resources: { requests: { cpu: '0.5' } },
  });
  await plane.api.create(CLUSTERS, { apiVersion, kind, metadata: { name: 'foo' }, spec });
}, BUILD_MILLIS);

afterAll(async () => {
  await operator.end('SIGKILL');
  await plane.stop();
});

/** Resolves when the operator has nothing left to apply, and sees this many pods. */
async function applied(replicas: number): Promise<void> {
  const conditions = [
    { reason: 'NoServerReady' },
    { reason: 'Starting' },
    ...['False', 'False', 'True', 'False'].map((status) => ({ status })),
    { reason: 'NoWarnings' },
  ];
  await expect.poll(() => plane.api.find(`${CLUSTERS}/foo`), SOON).toMatchObject({ status: { replicas, conditions } });
}

it('gets a Deployment of restricted pods, and no volumes or rights', async () => {
  await applied(2);
  const kinds = 'deployments,statefulsets,persistentvolumeclaims,roles,secrets';
  const names = await kubectl('get', kinds, '--selector', 'graveyar.dev/cluster=foo', '--output', 'name');
  const secrets = ['admin', 'authority', 'operator', 'tls'].map((which) => `secret/foo-${which}`);
  expect(names.trim().split('\n')).toEqual(['deployment.apps/foo', ...secrets]);
});

it('is scaled through its scale subresource, and not through the Deployment', async () => {
  await kubectl('scale', 'graveyarcluster/foo', '--replicas=4');
  await applied(4);
  await kubectl('scale', 'deployment/foo', '--replicas=0');
  await expect.poll(deployment, SOON).toMatchObject({ spec: { replicas: 4 } });
});

it('loses edits of its own fields, but keeps a restart and other fields', async () => {
  await kubectl('rollout', 'restart', 'deployment/foo');
  await kubectl('set', 'image', 'deployment/foo', 'graveyar=edited');
  await plane.api.patch(DEPLOYMENT, { spec: { template: { spec: { nodeSelector: { added: 'yes' } } } } });
  await expect.poll(async () => JSON.stringify(await deployment()), SOON).not.toContain('edited');
  expect(JSON.stringify(await deployment())).toContain('restartedAt');
  expect(await deployment()).toHaveProperty('spec.template.spec.nodeSelector', { added: 'yes' });
});

it('has no pods while it hibernates', async () => {
  await plane.api.patch(`${CLUSTERS}/foo`, { spec: { hibernate: true } });
  const progress = 'jsonpath={.status.conditions[?(@.type=="Progressing")].reason}';
  await expect.poll(() => kubectl('get', 'graveyarcluster/foo', '--output', progress), SOON).toBe('Hibernated');
  expect(await deployment()).toHaveProperty('spec.replicas', 0);
  await plane.api.patch(`${CLUSTERS}/foo`, { spec: { hibernate: null, replicas: 2 } });
  await expect.poll(deployment, SOON).toHaveProperty('spec.replicas', 2);
});
