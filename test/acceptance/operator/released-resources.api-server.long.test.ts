// The charts and the operator of each release write their custom resources. The definitions and the
// operator of this checkout take them over whole, and a hibernation upgrades the member.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { ClusterStatus } from '../../../operator/api/cluster-status.ts';
import { API_GROUP_VERSION, KIND, parseGraveyarCluster, PLURAL } from '../../../operator/api/graveyar-cluster.ts';
import { USER_KIND, USER_PLURAL } from '../../../operator/api/users/graveyar-user.ts';
import { OBJECT_RESOURCES } from '../../../operator/api/users/object-definitions.ts';
import { validCluster } from '../../../operator/resources/additions/valid-spec.ts';
import { NAMESPACE, ReleasedCluster, STEP } from '../../support/operator/released-cluster.ts';
import { checkOutRelease, LAST_RELEASE, RELEASES } from '../../support/releases/checkout.ts';
import type { ReleaseName } from '../../support/releases/checkout.ts';
import { ROOT } from '../../tooling/source-tree.ts';

interface Resource {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: { readonly grants?: readonly object[] };
  readonly status?: Pick<ClusterStatus, 'conditions'>;
}

const PLURALS = new Map([
  [KIND, PLURAL],
  [USER_KIND, USER_PLURAL],
  ...OBJECT_RESOURCES.map(({ kind, plural }) => [kind, plural] as const),
]);
const pathOf = ({ kind }: Resource, namespace = NAMESPACE): string =>
  `/apis/${API_GROUP_VERSION}/namespaces/${namespace}/${String(PLURALS.get(kind))}`;

/** Returns the values with which the release's own tests turned on every feature. They pause. */
async function fullValues(release: ReleaseName): Promise<object> {
  const file = `test/${release === RELEASES[0] ? 'support' : 'tooling'}/charts/chart-values.ts`;
  const source = execFileSync('git', ['show', `${release}:${file}`], { cwd: ROOT, encoding: 'utf8' });
  const module = `data:text/javascript,${encodeURIComponent(stripTypeScriptTypes(source))}`;
  return ((await import(module)) as { FULL_CLUSTER_VALUES: object }).FULL_CLUSTER_VALUES;
}

/** Returns a cluster with every feature, and one resource of each other kind of the release. */
async function resourcesOf(release: ReleaseName, { helm, name }: ReleasedCluster): Promise<Resource[]> {
  const chart = (path: string): string => join(checkOutRelease(release).root, 'charts', path);
  const objects: object[] = await helm.template(chart('graveyar-db'), await fullValues(release));
  if (existsSync(chart('example-application'))) {
    const values = { cluster: { name, namespace: NAMESPACE }, image: { tag: 'old' } };
    objects.push(...(await helm.template(chart('example-application'), values)));
  } else if (existsSync(chart('graveyar-db-operator/files/graveyarusers.json'))) {
    const spec = { cluster: { name }, grants: [{ actions: ['read', 'append'], streams: 'invoices-*' }] };
    objects.push({ apiVersion: API_GROUP_VERSION, kind: USER_KIND, metadata: { name: 'invoicer' }, spec });
  }
  return (objects as Resource[]).filter(({ apiVersion }) => apiVersion === API_GROUP_VERSION);
}

it.each(RELEASES)('the custom resources of %s are taken over whole', { timeout: 45 * 60_000 }, async (release) => {
  const cluster = await ReleasedCluster.start(release, '127.77.141', { replicas: 1 });
  const { api } = cluster;
  const read = async (one: Resource): Promise<Resource> =>
    (await api.find(`${pathOf(one)}/${one.metadata.name}`)) as unknown as Resource;
  const created = await resourcesOf(release, cluster);
  // The example's webhook lacks its Secret, and the cluster with every feature is paused.
  const working = created.filter(({ kind }) => kind !== KIND && kind !== 'GraveyarConsumerGroup');
  const allWork = async (): Promise<void> => {
    for (const one of working) {
      const ready = async (): Promise<string> => JSON.stringify((await read(one)).status?.conditions ?? []);
      await expect.poll(ready, STEP).toMatch(/"status":"True","type":"Ready"/);
    }
  };
  const grants = created.flatMap(({ spec }) => spec.grants ?? []);
  const indexes = created.some(({ kind }) => kind === 'GraveyarIndex') ? { indexes: ['*'] } : {};
  if (grants.length > 0) await cluster.change({ access: [{ namespaces: [NAMESPACE], grants, ...indexes }] });
  for (const one of created) await api.create(pathOf(one), one);
  for (const one of created) await expect.poll(async () => (await read(one)).status?.conditions, STEP).toBeDefined();
  await allWork();
  await cluster.settled();
  await cluster.stopOperator();
  const before = await cluster.get();
  const stored = [before as unknown as Resource, ...(await Promise.all(created.map(read)))];
  const pods = await cluster.uids('pods');
  const claims = await cluster.uids('persistentvolumeclaims');
  const secrets = await cluster.uids('secrets');

  await cluster.upgradeOperator();
  if (release === LAST_RELEASE) {
    await cluster.settled();
    expect(await cluster.uids('pods'), 'the new operator restarts no member').toEqual(pods);
  }
  await cluster.upgradeWithFullStop();

  const { clusterId, founder, bootstrapMember = founder, members = [] } = before?.status ?? {};
  expect(bootstrapMember?.name).toBe('store-1');
  const { status } = (await cluster.get()) ?? {};
  expect(status).toMatchObject({ clusterId, bootstrapMember, members: members.map(({ id }) => ({ id })) });
  expect(status).not.toHaveProperty('founder');
  expect(claims).toHaveLength(1);
  expect(await cluster.uids('persistentvolumeclaims')).toEqual(claims);
  expect(status?.security).toBe(before?.status?.security);
  // The first release had no Secrets. Until it hibernates, its cluster has the default mode, for
  // which the operator issues some.
  if (release !== RELEASES[0]) expect(await cluster.uids('secrets')).toEqual(secrets);
  // Without their conditions, only the new operator can report that the resources work.
  for (const one of working) {
    await api.patch(`${pathOf(one)}/${one.metadata.name}/status`, { status: { conditions: null } });
  }
  await allWork();
  for (const one of stored.slice(1)) expect((await read(one)).spec).toMatchObject(one.spec);

  // The API server spares the unchanged fields of a stored object, so copies are the harder case.
  await api.create('/api/v1/namespaces', { metadata: { name: 'copies' } });
  for (const one of stored) {
    const { apiVersion, kind, metadata, spec, status: written } = one;
    const [path, { name }] = [pathOf(one, 'copies'), metadata];
    await api.create(`${path}?fieldValidation=Strict`, { apiVersion, kind, metadata: { name }, spec });
    const copy = await api.patch(`${path}/${name}/status?fieldValidation=Strict`, { status: written });
    expect(copy).toMatchObject({ spec, status: written });
    if (kind !== KIND) continue;
    expect(parseGraveyarCluster(copy)).toMatchObject({ spec, status: written });
    expect(validCluster(copy).specError).toBeNull();
  }
});
