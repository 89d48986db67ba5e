// The whole life of a cluster with a real API server, the controllers of Kubernetes and real
// servers as members. The operator is killed after every action and starts again without any state.
// A client appends throughout.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createPinoLogger } from '../../../src/runtime/telemetry/pino-logger.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import { ClusterHandle, installDefinition } from '../../support/operator/cluster-objects.ts';
import { KilledOperator } from '../../support/operator/killed-operator.ts';
import { PlayedNode } from '../../support/operator/played-node.ts';
import { AppendingClient } from '../../support/client/appending-client.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

/** The first run also builds the programs. */
const START_MILLIS = 45 * 60_000;
const PHASE_MILLIS = 5 * 60_000;
const TEST_MILLIS = PHASE_MILLIS + 60_000;
const NAMESPACE = 'life';
const APPEND_REST_MILLIS = 20;
const LOG = process.env['OPERATOR_TEST_LOG'] === undefined ? 'silent' : 'info';

describe('an operator that is killed after every action', () => {
  let plane: ControlPlane;
  let directory: TemporaryDirectory;
  let node: PlayedNode;
  let operator: KilledOperator;
  let cluster: ClusterHandle;
  const appender = new AppendingClient(
    [1, 2, 3, 4, 5, 6].map((last) => `127.77.1.${last}:4000`),
    APPEND_REST_MILLIS,
  );

  beforeAll(async () => {
    plane = await startControlPlane({ controllers: true });
    directory = await temporaryDirectory();
    await installDefinition(plane.api);
    await plane.api.create('/api/v1/namespaces', { metadata: { name: NAMESPACE } });
    node = new PlayedNode({ api: plane.api, namespace: NAMESPACE, directory: directory.path, network: '127.77.1' });
    await node.start();
    const logger = createPinoLogger({ level: LOG, format: 'pretty' });
    operator = new KilledOperator({ kubeconfig: plane.kubeconfig, namespace: NAMESPACE, logger });
    cluster = new ClusterHandle(plane.api, NAMESPACE, 'foo');
  }, START_MILLIS);

  afterAll(async () => {
    await node.stop();
    await plane.stop();
    await directory.remove();
  });

  const settle = async (): Promise<void> => {
    await operator.liveUntil(() => cluster.unsettled(), PHASE_MILLIS);
    expect(operator.troubles).toEqual([]);
  };
  const membersById = async (): Promise<Map<string, string>> =>
    new Map(((await cluster.get())?.status?.members ?? []).map(({ name, id }) => [name, id]));
  const leader = async (): Promise<string> => (await cluster.get())?.status?.leader ?? '';

  it('bootstraps a cluster of one member exactly once', { timeout: TEST_MILLIS }, async () => {
    await cluster.create(1);
    await settle();
    const status = (await cluster.get())?.status;
    expect(status?.bootstrapMember).toMatchObject({ name: 'foo-1', id: status?.members?.[0]?.id });
    expect(operator.actions.filter((action) => action === 'bootstrap')).toHaveLength(1);
    appender.start();
    expect(await cluster.names('/api/v1', 'services')).toEqual(['foo-peers', 'foo-r', 'foo-rw']);
    await expect.poll(() => appender.acknowledged, { timeout: 30_000 }).toBeGreaterThan(10);
  });

  it(
    'scales it to three and five members, although the API server is killed twice',
    { timeout: 2 * TEST_MILLIS },
    async () => {
      const { clusterId } = (await cluster.get())?.status ?? {};
      for (const replicas of [3, 5]) {
        await cluster.change({ replicas });
        const from = operator.actions.length;
        const settled = settle();
        await expect.poll(() => operator.actions.length - from, { timeout: PHASE_MILLIS }).toBeGreaterThan(3);
        await plane.stopApiServer('SIGKILL');
        await plane.startApiServer();
        await settled;
        expect(await cluster.names('/apis/apps/v1', 'statefulsets')).toHaveLength(replicas);
      }
      expect((await cluster.get())?.status).toMatchObject({ clusterId, replicas: 5, readyReplicas: 5 });
      const pods = await plane.api.list(`/api/v1/namespaces/${NAMESPACE}/pods?labelSelector=graveyar.dev/role=leader`);
      expect(pods.map(({ metadata }) => metadata.labels?.['graveyar.dev/member'])).toEqual([await leader()]);
    },
  );

  it('scales it to three members and deletes the other volumes', { timeout: TEST_MILLIS }, async () => {
    await cluster.change({ replicas: 3 });
    await settle();
    await operator.liveUntil(async () => {
      const claims = await cluster.names('/api/v1', 'persistentvolumeclaims');
      return claims.length === 3 ? null : `there are claims ${claims.join(', ')}`;
    }, PHASE_MILLIS);
    expect(await cluster.names('/apis/apps/v1', 'statefulsets')).toHaveLength(3);
  });

  it('replaces a member that lost its volume', { timeout: TEST_MILLIS }, async () => {
    const before = await membersById();
    const [victim = ''] = [...before.keys()].filter((name) => name !== cluster.name);
    const path = `/api/v1/namespaces/${NAMESPACE}`;
    await plane.api.delete(`${path}/persistentvolumeclaims/data-${victim}-0`);
    await plane.api.delete(`${path}/pods/${victim}-0`);
    await operator.liveUntil(async () => {
      const id = (await membersById()).get(victim);
      if (id === undefined || id === before.get(victim)) return `${victim} is ${id ?? 'gone'}`;
      return cluster.unsettled();
    }, PHASE_MILLIS);
    const after = await membersById();
    expect([...after.keys()].sort()).toEqual([...before.keys()].sort());
    for (const [name, id] of after) expect(id === before.get(name)).toBe(name !== victim);
  });

  it('updates all members, the leader last', { timeout: TEST_MILLIS }, async () => {
    const hashes = async (): Promise<Set<string>> => {
      const pods = await plane.api.list(`/api/v1/namespaces/${NAMESPACE}/pods`);
      return new Set(pods.map(({ metadata }) => metadata.annotations?.['graveyar.dev/template-hash'] ?? ''));
    };
    const before = await hashes();
    const led = await leader();
    const from = operator.actions.length;
    await cluster.change({ settings: { logLevel: 'debug' } });
    await settle();
    const after = await hashes();
    expect([...before, ...after]).toHaveLength(2);
    expect([...after]).not.toEqual([...before]);
    const actions = operator.actions.slice(from);
    expect(actions.filter((action) => action === 'delete-pod')).toHaveLength(3);
    expect(actions.lastIndexOf('transfer-leadership')).toBeGreaterThan(actions.indexOf('delete-pod'));
    expect(await leader()).not.toBe(led);
  });

  it('has neither lost nor duplicated an acknowledged event', { timeout: TEST_MILLIS }, async () => {
    const { acknowledged, longestGapMillis } = appender.take();
    await appender.stop();
    const verdict = await appender.judge();
    console.log({
      lives: operator.lives,
      actions: operator.actions.length,
      acknowledged,
      longestGapMillis,
      ...verdict,
    });
    expect(appender.failure).toBeNull();
    expect(verdict).toEqual({ lost: 0, duplicated: 0, first: '' });
    expect(acknowledged).toBeGreaterThan(100);
  });

  it('leaves no objects when the cluster is deleted', { timeout: TEST_MILLIS }, async () => {
    await plane.api.delete(`${cluster.path}/${cluster.name}`);
    await operator.liveUntil(async () => {
      const kinds = [
        ['/apis/apps/v1', 'statefulsets'],
        ['/api/v1', 'pods'],
        ['/api/v1', 'services'],
        ['/api/v1', 'persistentvolumeclaims'],
        ['/apis/rbac.authorization.k8s.io/v1', 'roles'],
        ['/apis/policy/v1', 'poddisruptionbudgets'],
      ] as const;
      const left = await Promise.all(kinds.map(([group, plural]) => cluster.names(group, plural)));
      return left.flat().length === 0 ? null : `there are ${left.flat().join(', ')}`;
    }, PHASE_MILLIS);
    expect(await cluster.get()).toBeNull();
  });
});
