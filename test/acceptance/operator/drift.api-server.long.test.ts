// Edits of the operator's own fields are reverted within seconds, on a real API server with the
// controllers of Kubernetes. The tests share a cluster of one member.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { startOperatedCluster } from '../../support/operator/operated-cluster.ts';
import type { OperatedCluster } from '../../support/operator/operated-cluster.ts';
import type { KubernetesObject } from '../../tooling/kubernetes/kubernetes-api.ts';

/** The first run also builds the programs. */
const START_MILLIS = 45 * 60_000;
const SETTLE_MILLIS = 2 * 60_000;
const TEST_MILLIS = 2 * SETTLE_MILLIS;
/** Deadline for a revert. Machines may be busy. */
const soon = { timeout: 60_000, interval: 100 } as const;
const NAMESPACE = 'drift';
const STATEFUL_SET = `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/foo-1`;
const POD = `/api/v1/namespaces/${NAMESPACE}/pods/foo-1-0`;
const CLAIM = `/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims/data-foo-1-0`;
const SERVICES = `/api/v1/namespaces/${NAMESPACE}/services`;
const BUDGET = `/apis/policy/v1/namespaces/${NAMESPACE}/poddisruptionbudgets/foo`;
const ROLES = `/apis/rbac.authorization.k8s.io/v1/namespaces/${NAMESPACE}`;

interface Thing extends KubernetesObject {
  readonly spec?: Record<string, unknown>;
  readonly status?: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] };
}

describe('a manual edit', () => {
  let operated: OperatedCluster | undefined;
  let { plane, cluster, actions } = {} as OperatedCluster;

  beforeAll(async () => {
    operated = await startOperatedCluster(NAMESPACE, '127.77.4');
    ({ plane, cluster, actions } = operated);
    // With Delete, Kubernetes deletes the volume together with its StatefulSet.
    await cluster.create(1, { storage: { size: '1Gi', whenDeleted: 'Retain' } });
    await settle();
  }, START_MILLIS);

  afterAll(() => operated?.stop());

  // expect.poll works only in tests.
  const settle = (): Promise<void> =>
    eventually('the cluster to settle', async () => (await cluster.unsettled()) === null, SETTLE_MILLIS);
  const find = (path: string): Promise<Thing | null> => plane.api.find(path);
  const specOf = async (path: string): Promise<Record<string, unknown>> => (await find(path))?.spec ?? {};
  const uidOf = async (path: string): Promise<string | undefined> => (await find(path))?.metadata.uid;
  const isReady = async (): Promise<boolean> =>
    (await find(POD))?.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true;
  const kubectl = (...command: string[]): Promise<string> => plane.kubectl([...command, '--namespace', NAMESPACE]);

  it.each([
    ...['foo-rw', 'foo-r', 'foo-peers'].map((name) => `${SERVICES}/${name}`),
    BUDGET,
    `/api/v1/namespaces/${NAMESPACE}/serviceaccounts/foo-members`,
    `${ROLES}/roles/foo-members`,
    `${ROLES}/rolebindings/foo-members`,
    STATEFUL_SET,
  ])('that deletes %s is reverted', { timeout: TEST_MILLIS }, async (path) => {
    const uid = await uidOf(path);
    await plane.api.delete(path);
    await expect.poll(async () => (await uidOf(path)) ?? uid, soon).not.toBe(uid);
    await settle();
  });

  it.each<readonly [string, string, object]>([
    ['the selector of a Service', `${SERVICES}/foo-rw`, { selector: { foo: 'bar' } }],
    ['the ports of a Service', `${SERVICES}/foo-r`, { ports: [{ port: 80, protocol: 'TCP', name: 'grpc' }] }],
    ['the disruption budget', BUDGET, { minAvailable: 1 }],
    ['the kind of disruption budget', BUDGET, { minAvailable: null, maxUnavailable: 0 }],
    ['the update strategy', STATEFUL_SET, { updateStrategy: { type: 'RollingUpdate' } }],
    ['the pod template', STATEFUL_SET, { template: { spec: { enableServiceLinks: true } } }],
    ['a field that is removed', STATEFUL_SET, { template: { spec: { securityContext: { runAsUser: null } } } }],
  ])('of %s is reverted', { timeout: TEST_MILLIS }, async (_, path, spec) => {
    const before = await specOf(path);
    // A read could come after the revert.
    const edited: Thing = await plane.api.patch(path, { spec });
    expect(edited.spec).not.toEqual(before);
    await expect.poll(() => specOf(path), soon).toEqual(before);
  });

  it('with kubectl scale is reverted, and the member returns', { timeout: TEST_MILLIS }, async () => {
    for (const replicas of [0, 2]) {
      await kubectl('scale', 'statefulset/foo-1', `--replicas=${replicas}`);
      await expect.poll(async () => (await specOf(STATEFUL_SET))['replicas'], soon).toBe(1);
    }
    await expect.poll(isReady, soon).toBe(true);
    await settle();
    // The second replica had a volume of its own.
    await expect.poll(() => cluster.names('/api/v1', 'persistentvolumeclaims'), soon).toEqual(['data-foo-1-0']);
  });

  it('with kubectl set image never reaches a pod', { timeout: TEST_MILLIS }, async () => {
    const uid = await uidOf(POD);
    await kubectl('set', 'image', 'statefulset/foo-1', 'graveyar=wrong:latest');
    await expect.poll(async () => JSON.stringify(await specOf(STATEFUL_SET)), soon).not.toContain('wrong:latest');
    await settle();
    expect(await uidOf(POD)).toBe(uid);
  });

  it.each([POD, CLAIM])('that removes labels of %s is reverted', { timeout: TEST_MILLIS }, async (path) => {
    const before = (await find(path))?.metadata;
    for (const label of ['graveyar.dev/cluster', 'graveyar.dev/member', 'app.kubernetes.io/name']) {
      await plane.api.patch(path, { metadata: { labels: { [label]: null } } });
      await expect.poll(async () => (await find(path))?.metadata.labels?.[label], soon).toBe(before?.labels?.[label]);
    }
    expect(await uidOf(path)).toBe(before?.uid);
    await settle();
  });

  it('with kubectl rollout restart restarts the member', { timeout: TEST_MILLIS }, async () => {
    const uid = await uidOf(POD);
    await kubectl('rollout', 'restart', 'statefulset/foo-1');
    await expect.poll(async () => (await uidOf(POD)) ?? uid, soon).not.toBe(uid);
    await expect.poll(isReady, soon).toBe(true);
    await settle();
  });

  it('is reverted only once', { timeout: TEST_MILLIS }, async () => {
    await settle();
    const done = actions.length;
    // The operator has seen the second change only after it has finished with the first.
    for (const value of ['1', '2']) {
      await cluster.change({ service: { annotations: { 'a.example/seen': value } } });
      await settle();
    }
    const later = actions.slice(done);
    expect(later).toContain('apply-shared-objects');
    expect(later.filter((kind) => /^(?:restore|delete)-/.test(kind))).toEqual([]);
  });
});
