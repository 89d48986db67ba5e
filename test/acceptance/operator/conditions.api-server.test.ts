// The operator reports problems of a cluster in its status and in Events. It runs against a real
// API server, with the rights of its chart. No pods run here: only the texts are tested.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { API_GROUP_VERSION, KIND } from '../../../operator/api/graveyar-cluster.ts';
import type { ClusterSpecInput } from '../../../operator/api/cluster-spec.ts';
import { operatorKubeconfig } from '../../tooling/charts/operator-rights.ts';
import { MINIMAL_SPEC } from '../../support/operator/cluster-specs.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import { ClusterHandle, installDefinition } from '../../support/operator/cluster-objects.ts';
import { OperatorProcess } from '../../support/operator/operator-process.ts';
import { testTls } from '../../support/test-certificate.ts';

/** The first run also builds the programs. */
const START_MILLIS = 45 * 60_000;
const TEST_MILLIS = 4 * 60_000;
const NAMESPACE = 'shop';
const SOON = { timeout: 90_000, interval: 200 } as const;

let plane: ControlPlane;
let operator: OperatorProcess;

beforeAll(async () => {
  plane = await startControlPlane({ controllers: true });
  await installDefinition(plane.api);
  await plane.api.create('/api/v1/namespaces', { metadata: { name: NAMESPACE } });
  const flags = ['--resync', '1s', '--lease-namespace', NAMESPACE, '--lease-name', 'keeper'];
  operator = new OperatorProcess(await operatorKubeconfig(plane, [], { secrets: false }), flags);
}, START_MILLIS);

afterAll(async () => {
  await operator.end('SIGTERM');
  await plane.stop();
});

async function create(name: string, spec: Partial<ClusterSpecInput>): Promise<ClusterHandle> {
  const handle = new ClusterHandle(plane.api, NAMESPACE, name);
  const wanted = { ...MINIMAL_SPEC, replicas: 1 as const, ...spec };
  await plane.api.create(handle.path, {
    apiVersion: API_GROUP_VERSION,
    kind: KIND,
    metadata: { name },
    spec: wanted,
  });
  return handle;
}

/** `<status> <reason>: <message>` of a condition. */
async function conditionOf(handle: ClusterHandle, type: string): Promise<string> {
  const found = (await handle.get())?.status?.conditions?.find((one) => one.type === type);
  return found === undefined ? 'no condition' : `${found.status} ${found.reason}: ${found.message}`;
}

/** Waits until both the condition Degraded and a warning Event report the problem. */
async function expectProblem(handle: ClusterHandle, reason: string, message: RegExp): Promise<void> {
  await expect.poll(() => conditionOf(handle, 'Degraded'), SOON).toMatch(message);
  expect(await conditionOf(handle, 'Degraded')).toMatch(new RegExp(`^True ${reason}: `));
  const events = (): Promise<string> =>
    plane.kubectl([
      ...['get', 'events', '--namespace', NAMESPACE, '--field-selector', `involvedObject.name=${handle.name}`],
    ]);
  await expect.poll(events, SOON).toMatch(new RegExp(`Warning +${reason} `));
}

/** Grants what the chart's value rbac.secrets grants. */
async function grantSecrets(): Promise<void> {
  const roles = `/apis/rbac.authorization.k8s.io/v1/namespaces/${NAMESPACE}`;
  const rules = [{ apiGroups: [''], resources: ['secrets'], verbs: ['get'] }];
  await plane.api.create(`${roles}/roles`, { metadata: { name: 'secrets' }, rules });
  await plane.api.create(`${roles}/rolebindings`, {
    metadata: { name: 'secrets' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'secrets' },
    subjects: [{ kind: 'ServiceAccount', name: 'keeper', namespace: NAMESPACE }],
  });
}

describe('the status of a cluster reports', () => {
  it('that the operator has no right to read the Secret of the members', { timeout: TEST_MILLIS }, async () => {
    const secure = await create('secure', { tls: { client: { secretName: 'server' } } });
    await expectProblem(secure, 'SecretUnreadable', /Secret shop\/server .*is forbidden.*rbac\.secrets/);
    expect(await conditionOf(secure, 'Progressing')).toContain('secure-1 to report the content of its volume');
    expect(await conditionOf(secure, 'Progressing')).not.toContain('it has no pod');
    expect(await secure.names('/api/v1', 'pods')).toEqual(['secure-1-0']);

    await grantSecrets();
    await expectProblem(secure, 'SecretUnreadable', /Secret shop\/server .*not found/);
    const data = { 'ca.crt': Buffer.from(testTls.cert).toString('base64') };
    await plane.api.create(`/api/v1/namespaces/${NAMESPACE}/secrets`, { metadata: { name: 'server' }, data });
    await expect.poll(() => conditionOf(secure, 'Degraded'), SOON).toMatch(/^False /);
  });

  it('a name conflict of a Service, while all other objects are created', { timeout: TEST_MILLIS }, async () => {
    const services = `/api/v1/namespaces/${NAMESPACE}/services`;
    await plane.api.create(services, { metadata: { name: 'foreign-rw' }, spec: { ports: [{ port: 80 }] } });
    const foreign = await create('foreign', {});
    await expectProblem(
      foreign,
      'ObjectsNotApplied',
      /Service foreign-rw already exists and does not belong to foreign/,
    );
    expect(await foreign.names('/apis/policy/v1', 'poddisruptionbudgets')).toEqual(['foreign']);
    await plane.api.delete(`${services}/foreign-rw`);
    await expect.poll(() => conditionOf(foreign, 'Degraded'), SOON).toMatch(/^False /);
    expect(await foreign.names('/api/v1', 'services')).toEqual(['foreign-peers', 'foreign-r', 'foreign-rw']);
  });

  it('a storage class that does not exist, which can be corrected', { timeout: TEST_MILLIS }, async () => {
    const misspelt = await create('misspelt', { storage: { size: '1Gi', storageClassName: 'fastt' } });
    await expectProblem(misspelt, 'PodsNotRunning', /storage class "fastt" gets no volume: .*not found/);
    await misspelt.change({ storage: { storageClassName: 'fast' } });
    const claim = `/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims/data-misspelt-1-0`;
    await expect.poll(() => plane.api.find(claim), SOON).toMatchObject({ spec: { storageClassName: 'fast' } });
  });

  it('why a pod cannot be created', { timeout: TEST_MILLIS }, async () => {
    const typo = await create('typo', { scheduling: { priorityClassName: 'no-such' } });
    await expectProblem(typo, 'PodsNotRunning', /typo-1: its StatefulSet cannot create a pod: .*no-such/);
    expect(await conditionOf(typo, 'Progressing')).toContain('no-such');
  });

  it(
    'that a new cluster is not bootstrapped yet, instead of that it is healthy',
    { timeout: TEST_MILLIS },
    async () => {
      const young = await create('young', {});
      await expect.poll(() => conditionOf(young, 'Degraded'), SOON).toMatch(/^False NotBootstrapped: /);
    },
  );
});
