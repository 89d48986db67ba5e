// GraveyarUsers on a real API server, with an operator that has only the rights of its chart. The
// cluster has no security, so it needs no members. test/integration/operator has the rest.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { OBJECT_RESOURCES, objectDefinition } from '../../../operator/api/users/object-definitions.ts';
import { USER_NAME_MAX } from '../../../operator/api/users/user-definition.ts';
import type { Secret } from '../../../operator/observe/kinds.ts';
import { ClusterHandle, installDefinition } from '../../support/operator/cluster-objects.ts';
import { OperatorProcess } from '../../support/operator/operator-process.ts';
import { operatorKubeconfig } from '../../tooling/charts/operator-rights.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';

/** The first run also builds the API server. */
const BUILD_MILLIS = 45 * 60_000;
const SOON = { timeout: 180_000, interval: 200 };
const USERS = '/apis/graveyar.dev/v1alpha1/namespaces/billing/graveyarusers';
const SECRETS = '/api/v1/namespaces/billing/secrets';
const grants = [{ actions: ['append'], streams: 'invoices-*' }];

let plane: ControlPlane;
let operator: OperatorProcess;

beforeAll(async () => {
  plane = await startControlPlane({ controllers: true });
  await installDefinition(plane.api);
  for (const name of ['shop', 'billing']) await plane.api.create('/api/v1/namespaces', { metadata: { name } });
  const kubeconfig = await operatorKubeconfig(plane, [], { secretNames: ['app'] });
  operator = new OperatorProcess(kubeconfig, ['--lease-namespace', 'shop', '--lease-name', 'keeper']);
}, BUILD_MILLIS);

afterAll(async () => {
  await operator.end('SIGTERM');
  await plane.stop();
});

function create(name: string, spec: object = {}, query = ''): Promise<unknown> {
  return plane.api.create(USERS + query, {
    apiVersion: 'graveyar.dev/v1alpha1',
    kind: 'GraveyarUser',
    metadata: { name },
    spec: { cluster: { name: 'foo', namespace: 'shop' }, grants, ...spec },
  });
}

const table = (name: string) => (): Promise<string> => plane.kubectl(['get', 'gyu', name, '--namespace', 'billing']);

it('are checked by the API server', async () => {
  const check = (name: string, spec?: object): Promise<unknown> => create(name, spec, '?dryRun=All');
  await check('a'.repeat(USER_NAME_MAX), { tokenLifetimeSeconds: 300 });
  await expect(check('a'.repeat(USER_NAME_MAX + 1))).rejects.toThrow(/metadata.name.*55/);
  await expect(check('a', { tokenLifetimeSeconds: 299 })).rejects.toThrow(/tokenLifetimeSeconds.*300/);
  await expect(check('a', { grants: [{ actions: ['users'], streams: '*' }] })).rejects.toThrow('Unsupported value');
  await expect(check('a', { grants: [{ actions: ['read'], streams: '*-1' }] })).rejects.toThrow('streams');
});

it('wait for their cluster and its consent, and then get a Secret', async () => {
  await create('app');
  await expect.poll(table('app'), SOON).toMatch(/foo +False +ClusterNotFound/);
  const cluster = new ClusterHandle(plane.api, 'shop', 'foo');
  await cluster.create(1);
  await expect.poll(table('app'), SOON).toMatch(/False +NamespaceNotAllowed/);
  await cluster.change({ access: [{ namespaces: ['billing'], grants }] });
  await expect.poll(table('app'), SOON).toMatch(/True +SecurityDisabled +app/);
  expect(await plane.api.find(`${SECRETS}/app`)).toMatchObject({ data: { address: btoa('foo-rw.shop.svc:4000') } });
  for (const spec of [{ cluster: { name: 'bar' } }, { secretName: 'other' }]) {
    await expect(plane.api.patch(`${USERS}/app`, { spec })).rejects.toThrow('immutable');
  }
});

it('have their Secret repaired, and keep the keys of others', async () => {
  await plane.api.patch(`${SECRETS}/app`, { stringData: { address: 'elsewhere', token: 'mine', note: 'hello' } });
  await plane.api.patch(`${USERS}/app`, { spec: { grants: [] } });
  const data = async (): Promise<unknown> => ((await plane.api.find(`${SECRETS}/app`)) as Secret | null)?.data;
  await expect.poll(data, SOON).toEqual({ address: btoa('foo-rw.shop.svc:4000'), note: btoa('hello') });
});

it('say which right the operator lacks', async () => {
  await create('other');
  await expect.poll(table('other'), SOON).toMatch(/False +Failed/);
  expect(JSON.stringify(await plane.api.find(`${USERS}/other`))).toContain('rbac.secretNames');
});

it('may be managed by whoever edits the namespace', async () => {
  await plane.kubectl(['create', 'rolebinding', 'ann', '--clusterrole=edit', '--user=ann', '--namespace=billing']);
  const may = (what: string): Promise<string> =>
    plane.kubectl(['auth', 'can-i', 'create', what, '--as=ann', '--namespace=billing']).catch(() => 'no');
  await expect.poll(() => may('graveyarusers'), SOON).toContain('yes');
  expect(await may('graveyarclusters')).toBe('no');
});

it('get objects once their definitions are added, and a deletion that waits says how to end it', async () => {
  for (const resource of OBJECT_RESOURCES) {
    await plane.api.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', objectDefinition(resource));
  }
  const groups = USERS.replace('users', 'consumergroups');
  await expect.poll(() => plane.api.healthy(groups), SOON).toBe(true);
  const declare = (source: object): Promise<unknown> =>
    plane.api.create(groups, {
      apiVersion: 'graveyar.dev/v1alpha1',
      kind: 'GraveyarConsumerGroup',
      metadata: { name: 'mail' },
      spec: { cluster: { name: 'foo', namespace: 'shop' }, user: 'app', source, deletionPolicy: 'Delete' },
    });
  for (const source of [{ misspelt: 'a' }, { all: false }, { all: true, stream: 'a' }]) {
    await expect(declare(source)).rejects.toThrow('spec.source');
  }
  await declare({ all: true });
  const group = async (): Promise<string> => JSON.stringify(await plane.api.find(`${groups}/mail`));
  await expect.poll(group, SOON).toContain('no member is ready');
  await expect(plane.api.patch(`${groups}/mail`, { spec: { name: 'other' } })).rejects.toThrow('immutable');
  await plane.api.delete(`${groups}/mail`);
  await expect.poll(group, SOON).toContain('set spec.deletionPolicy to Retain');
  await plane.api.patch(`${groups}/mail`, { spec: { deletionPolicy: 'Retain' } });
  await expect.poll(group, SOON).toBe('null');
});

it('go at once, also without a cluster and an operator', async () => {
  await plane.api.delete('/apis/graveyar.dev/v1alpha1/namespaces/shop/graveyarclusters/foo');
  await expect.poll(table('app'), SOON).toContain('ClusterNotFound');
  await operator.end('SIGTERM');
  await plane.api.delete(`${USERS}/app`);
  expect(await plane.api.find(`${USERS}/app`)).toBeNull();
  await expect.poll(() => plane.api.find(`${SECRETS}/app`), SOON).toBeNull();
});
