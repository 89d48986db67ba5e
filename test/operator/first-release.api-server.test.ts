// The operator of the first release creates a cluster of its own servers, and this operator takes
// it over: with a real API server, the controllers of Kubernetes, and real servers as members.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { customResourceDefinition } from '../../operator/api/custom-resource-definition.ts';
import { FULL_STOP_ANNOTATION } from '../../operator/api/graveyar-cluster.ts';
import { GraveyarClient } from '../../src/client/index.ts';
import { BUILD_VERSION } from '../../src/lib/build-info.ts';
import { ClusterHandle } from '../support/operator/cluster-objects.ts';
import { OperatorProcess } from '../support/operator/operator-process.ts';
import { PlayedNode } from '../support/operator/played-node.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { startControlPlane } from '../tooling/kubernetes/control-plane.ts';

const NAMESPACE = 'first';
const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const PHASE = { timeout: 5 * 60_000, interval: 500 };

it(
  'upgrades a cluster of the first release only when the steps in its status are done',
  { timeout: 45 * 60_000 },
  async () => {
    const release = checkOutRelease('5c81a1b');
    const plane = await startControlPlane({ controllers: true });
    const { api } = plane;
    const directory = await temporaryDirectory();
    const programs = { 'graveyar-db:first': release.main };
    const node = new PlayedNode({
      api,
      namespace: NAMESPACE,
      directory: directory.path,
      network: '127.77.41',
      programs,
    });
    const operators: OperatorProcess[] = [];
    onTestFinished(async () => {
      await Promise.all(operators.map((one) => one.end('SIGKILL')));
      await node.stop();
      await plane.stop();
      await directory.remove();
    });
    const operate = (lease: string, root?: string): void => {
      const flags = [
        '--namespaces',
        NAMESPACE,
        '--resync',
        '1s',
        '--lease-namespace',
        NAMESPACE,
        '--lease-name',
        lease,
      ];
      operators.push(new OperatorProcess(plane.kubeconfig, [...flags, '--lease-duration', '60s'], root));
    };
    const cluster = new ClusterHandle(api, NAMESPACE, 'foo');
    const degraded = async (): Promise<string> => {
      const found = (await cluster.get())?.status?.conditions?.find(({ type }) => type === 'Degraded');
      return `${found?.reason ?? ''}: ${found?.message ?? ''}`;
    };
    const podUids = async (): Promise<unknown[]> =>
      (await api.list(`/api/v1/namespaces/${NAMESPACE}/pods`)).map(({ metadata }) => metadata.uid);

    const definition = readFileSync(
      join(release.root, 'charts/graveyar-db-operator/files/graveyarclusters.json'),
      'utf8',
    );
    const { metadata } = await api.create(DEFINITIONS, JSON.parse(definition) as object);
    await api.create('/api/v1/namespaces', { metadata: { name: NAMESPACE } });
    await expect.poll(() => api.healthy(cluster.path), PHASE).toBe(true);
    await node.start();
    operate('old', release.root);
    await cluster.create(3, { image: { reference: 'graveyar-db:first' } });
    await expect.poll(() => cluster.unsettled(), PHASE).toBeNull();
    using client = new GraveyarClient(
      [1, 2, 3].map((number) => `${node.addressOf(`foo-${number}-0`)}:4000`),
      { discover: false },
    );
    const append = (type: string): Promise<unknown> => client.append('life', [{ type, data: {} }]);
    await append('Created');
    const [before, pods] = [(await cluster.get())?.status, await podUids()];

    await operators[0]?.end('SIGTERM');
    await api.patch(`${DEFINITIONS}/${metadata.name}`, customResourceDefinition());
    operate('new');
    await expect
      .poll(degraded, PHASE)
      .toMatch(/^FullStopRequired: .*5c81a1b.*spec\.image\.reference.*kubectl annotate/);
    await cluster.change({ image: { reference: 'graveyar-db:test' } });
    await expect.poll(degraded, PHASE).toMatch(/^FullStopRequired: .*keep all data: run "kubectl annotate/);
    await append('Refused');
    expect(await podUids()).toEqual(pods);

    await api.patch(`${cluster.path}/foo`, { metadata: { annotations: { [FULL_STOP_ANNOTATION]: 'true' } } });
    await expect.poll(() => cluster.unsettled(), PHASE).toBeNull();
    await append('Upgraded');
    const events = await Array.fromAsync(client.readStream('life', { consistency: 'linearizable' }));
    expect(events.map(({ type }) => type)).toEqual(['Created', 'Refused', 'Upgraded']);
    const versions = async (): Promise<unknown[]> => (await client.cluster.members()).map(({ version }) => version);
    await expect.poll(versions).toEqual([BUILD_VERSION, BUILD_VERSION, BUILD_VERSION]);
    const { clusterId, founder } = before ?? {};
    expect(founder?.name).toBe('foo-1');
    expect((await cluster.get())?.status).toMatchObject({ clusterId, founder, bootstrapMember: founder });
  },
);
