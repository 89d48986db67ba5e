// The value `users` of the cluster's chart, and the image of the example chart.
import { afterAll, expect, it } from 'vitest';
import { BUILD } from '../../../src/lib/build-info.ts';
import { one } from '../../support/operator/rendered-objects.ts';
import { CHART, Helm } from '../../tooling/charts/helm.ts';
import { ROOT } from '../../tooling/source-tree.ts';

const helm = await Helm.find();
const orders = [{ actions: ['read', 'append'], streams: 'orders-*' }];
const invoices = [{ actions: ['read'], streams: 'invoices-*' }];

afterAll(() => helm.close());

it('makes each user, and allows its namespace only its grants, after the rules of access', async () => {
  const rule = { namespaces: ['team-*'], grants: invoices };
  const users = [
    { name: '123', grants: orders },
    { name: '123', namespace: 'billing', grants: invoices, password: true, tokenLifetimeSeconds: 31_536_000 },
  ];
  const objects = await helm.template(CHART.cluster, { users, access: [rule], fullnameOverride: 'events' });
  expect(one(objects, 'GraveyarCluster')).toHaveProperty('spec.access', [
    rule,
    { namespaces: ['shop'], grants: orders },
    { namespaces: ['billing'], grants: invoices },
  ]);
  const made = objects.filter(({ kind }) => kind === 'GraveyarUser');
  const cluster = { name: 'events', namespace: 'shop' };
  expect(made.map(({ metadata, spec }) => [metadata.namespace, metadata.name, spec])).toEqual([
    ['shop', '123', { cluster, grants: orders }],
    ['billing', '123', { cluster, grants: invoices, password: true, tokenLifetimeSeconds: 31_536_000 }],
  ]);
});

it('limits a name as the API server does', async () => {
  const render = (length: number) =>
    helm.template(CHART.cluster, { users: [{ name: 'a'.repeat(length), grants: orders }] });
  await render(55);
  await expect(render(56)).rejects.toThrow('/users/0/name');
});

it('opens no access by default', async () => {
  expect(one(await helm.template(CHART.cluster), 'GraveyarCluster')).not.toHaveProperty('spec.access');
});

it.each([
  [{ name: 'app', namespace: 'shop', grants: invoices }, 'shop/app is listed twice'],
  [{ name: 'other', namespace: '*', grants: orders }, '/users/1/namespace'],
  [{ name: 'other' }, "missing property 'grants'"],
])('refuses the second user %j', async (second, message) => {
  const users = [{ name: 'app', grants: orders }, second];
  await expect(helm.template(CHART.cluster, { users })).rejects.toThrow(message);
});

it.each([
  [{}, `graveyar_db:${BUILD.version}`],
  [{ repository: 'mine', tag: 7 }, 'mine:7'],
])('gives the example with the image %j, and no cluster to ask, %s', async (image, reference) => {
  const objects = await helm.template(`${ROOT}/charts/example-application`, { image });
  expect(one(objects, 'Deployment')).toHaveProperty('spec.template.spec.containers.0.image', reference);
});
