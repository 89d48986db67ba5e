// A cluster beside a mutating policy and other controllers, on a real API server with the
// controllers of Kubernetes. The tests share a cluster of three members.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { API_GROUP_VERSION, KIND } from '../../../operator/api/graveyar-cluster.ts';
import { RESERVED_SETTINGS } from '../../../operator/api/server-config.ts';
import { SETTING_KEYS } from '../../../src/runtime/config/settings.ts';
import { eventually } from '../../support/eventually.ts';
import { MINIMAL_CQL, MINIMAL_SPEC } from '../../support/operator/cluster-specs.ts';
import { MIRRORED_IMAGE, startMutatingPolicy } from '../../tooling/kubernetes/mutating-policy.ts';
import { startOperatedCluster } from '../../support/operator/operated-cluster.ts';
import type { OperatedCluster } from '../../support/operator/operated-cluster.ts';

/** The first run also builds the programs. */
const START_MILLIS = 45 * 60_000;
const SETTLE_MILLIS = 3 * 60_000;
const slow = { timeout: 2 * SETTLE_MILLIS };
const soon = { timeout: SETTLE_MILLIS, interval: 100 };
const NAMESPACE = 'platform';
const CORE = `/api/v1/namespaces/${NAMESPACE}`;
const SERVICE = `${CORE}/services/foo-rw`;
const CLAIM = `${CORE}/persistentvolumeclaims/data-foo-1-0`;
const RANGES = { loadBalancerSourceRanges: ['192.0.2.0/24'] };

let { plane, cluster, actions } = {} as OperatedCluster;
const stops: (() => Promise<void>)[] = [];

const settle = (): Promise<void> =>
  eventually('the cluster to settle', async () => (await cluster.unsettled()) === null, SETTLE_MILLIS);
const textOf = async (path: string): Promise<string> => JSON.stringify(await plane.api.find(path));
const podUids = async (): Promise<unknown[]> =>
  (await plane.api.list(`${CORE}/pods?labelSelector=graveyar.dev/member`)).map(({ metadata }) => metadata.uid);

beforeAll(async () => {
  const operated = await startOperatedCluster(NAMESPACE, '127.77.21');
  ({ plane, cluster, actions } = operated);
  stops.push(() => operated.stop(), await startMutatingPolicy(plane.api));
  await cluster.create(3, { service: { type: 'LoadBalancer' } });
  await settle();
}, START_MILLIS);

afterAll(async () => {
  for (const stop of stops) await stop();
});

it('keeps the changes of a policy, and does not write again', slow, async () => {
  expect(await textOf(`${CORE}/pods/foo-3-0`)).toContain(MIRRORED_IMAGE);
  expect(actions).not.toContain('restore-stateful-set');
});

it('keeps what the platform sets on a Service, even while it cannot be applied', slow, async () => {
  const spec = { ...RANGES, externalTrafficPolicy: 'Local', loadBalancerIP: '192.0.2.7' };
  await plane.api.patch(SERVICE, { spec });
  await cluster.change({ service: { annotations: { 'not a key': '1' } } });
  await expect.poll(() => textOf(`${cluster.path}/foo`), soon).toContain('metadata.annotations: Invalid value');
  await cluster.change({ service: { annotations: { 'not a key': null, seen: '1' } } });
  await settle();
  expect(await plane.api.find(SERVICE)).toMatchObject({ metadata: { annotations: { seen: '1' } }, spec });
});

it('drops those source ranges with the load balancer, and sets its own', slow, async () => {
  const own = { loadBalancerSourceRanges: ['198.51.100.0/24'] };
  await cluster.change({ service: { ...own, type: 'ClusterIP', r: { type: 'LoadBalancer' } } });
  await settle();
  expect(await plane.api.find(SERVICE)).not.toHaveProperty('spec.loadBalancerSourceRanges');
  expect(await plane.api.find(`${CORE}/services/foo-r`)).toMatchObject({ spec: own });
});

it('changes existing claims, and restarts no member for it', slow, async () => {
  const before = await podUids();
  await cluster.change({ storage: { claimTemplate: { labels: { backup: 'daily' } } } });
  await settle();
  expect((await plane.api.find(CLAIM))?.metadata.labels).toMatchObject({ backup: 'daily', policy: 'seen' });
  await cluster.change({ storage: { claimTemplate: null } });
  await settle();
  expect((await plane.api.find(CLAIM))?.metadata.labels).not.toHaveProperty('backup');
  expect(await podUids()).toEqual(before);
});

it('restarts no member for a setting that the server would refuse, and goes on repairing', slow, async () => {
  const before = await podUids();
  await cluster.change({ config: { maxClockStep: 'soon' } });
  await expect.poll(() => textOf(`${cluster.path}/foo`), soon).toMatch(/maxClockStep.* must be a duration/);
  await plane.api.delete(`${CORE}/services/foo-r`);
  await expect.poll(() => plane.api.find(`${CORE}/services/foo-r`), soon).not.toBeNull();
  await cluster.change({ config: null });
  await settle();
  expect(await podUids()).toEqual(before);
});

it('restores its own fields in a StatefulSet whose claim template the policy has changed', slow, async () => {
  const path = `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/foo-1`;
  const updateStrategy = { type: 'RollingUpdate', rollingUpdate: { partition: 1 } };
  await plane.api.patch(path, { spec: { updateStrategy } });
  await expect.poll(() => plane.api.find(path), soon).toHaveProperty('spec.updateStrategy', { type: 'OnDelete' });
});

it('has a majority at all times during kubectl rollout restart', slow, async () => {
  const before = await podUids();
  await plane.kubectl(['rollout', 'restart', 'statefulset', '--namespace', NAMESPACE]);
  let fewest = 3;
  const isDone = async (): Promise<boolean> => {
    const pods = await plane.api.list(`${CORE}/pods`);
    const ready = pods.filter(
      (pod) => pod.metadata.deletionTimestamp === undefined && JSON.stringify(pod).includes('"ready":true'),
    );
    fewest = Math.min(fewest, ready.length);
    return ready.filter(({ metadata }) => !before.includes(metadata.uid)).length === 3;
  };
  await expect.poll(isDone, soon).toBe(true);
  expect(fewest).toBe(2);
});

it('settles the objects of a cluster over a database too', slow, async () => {
  const spec = { ...MINIMAL_SPEC, storage: { cql: MINIMAL_CQL }, config: { web: 'on' } };
  const { apiVersion, kind } = (await cluster.get()) ?? {};
  await plane.api.create(cluster.path, { apiVersion, kind, metadata: { name: 'bar' }, spec });
  await expect.poll(() => textOf(`${cluster.path}/bar`), soon).toContain('"reason":"Starting"');
  const deployment = await textOf(`/apis/apps/v1/namespaces/${NAMESPACE}/deployments/bar`);
  expect(deployment).toContain(MIRRORED_IMAGE);
  expect(deployment).toContain('--web=on');
});

describe('the API server', () => {
  const create = (spec: object): Promise<unknown> =>
    plane.api.create(`${cluster.path}?dryRun=All&fieldValidation=Strict`, {
      apiVersion: API_GROUP_VERSION,
      kind: KIND,
      metadata: { name: 'tried' },
      spec: { ...MINIMAL_SPEC, ...spec },
    });

  it('accepts every setting that is not set by the operator, and the descriptive labels', async () => {
    const own = Object.values(RESERVED_SETTINGS).flat();
    const config = Object.fromEntries(SETTING_KEYS.filter((key) => !own.includes(key)).map((key) => [key, 1]));
    const pod = { labels: { 'app.kubernetes.io/part-of': 'shop', 'app.kubernetes.io/version': '1' } };
    await expect(create({ config, pod, service: { loadBalancerSourceRanges: [] } })).resolves.toMatchObject({
      spec: { config },
    });
  });

  it.each<[object, RegExp]>([
    [{ config: { web: 'on', 'jwt-issuer': 'a' } }, /spec.config.*jwt-issuer is not a setting of the server/],
    [{ config: { web: 'on', tlsKey: 'a' } }, /spec.config.*tlsKey is set by the operator: use spec.tls/],
    [{ env: [{ name: 'GRAVEYAR_INSECURE', value: 'true' }] }, /put settings of the server into spec.config/],
    [{ env: [{ name: 'A' }, { name: 'A' }] }, /Duplicate value/],
    [{ volumes: [{ name: 'a' }] }, /must have one of secret/],
    [{ service: RANGES }, /loadBalancerSourceRanges needs the type LoadBalancer/],
    [{ service: { type: 'NodePort', r: { type: 'ClusterIP', nodePort: 30_000 } } }, /nodePort needs the type/],
    [{ inheritedMetadata: { labels: { 'app.kubernetes.io/instance': 'a' } } }, /are set by the operator/],
    [{ storage: { cql: MINIMAL_CQL, claimTemplate: {} } }, /claimTemplate cannot be combined with cql/],
  ])('refuses %j', async (spec, message) => {
    await expect(create(spec)).rejects.toThrow(message);
  });
});
