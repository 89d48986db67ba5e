// A member of 0.6.0 cannot open a target on Azure. The API server and the member are real.
import { expect, it, onTestFinished } from 'vitest';
import { customResourceDefinition } from '../../operator/api/custom-resource-definition.ts';
import { ClusterHandle } from '../support/operator/cluster-objects.ts';
import { OperatorProcess } from '../support/operator/operator-process.ts';
import { PlayedNode } from '../support/operator/played-node.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { startControlPlane } from '../tooling/kubernetes/control-plane.ts';

const NAMESPACE = 'older';
const PHASE = { timeout: 5 * 60_000, interval: 500 };

it('holds a target on Azure back until the image changes', { timeout: 45 * 60_000 }, async () => {
  const programs = { 'graveyar-db:old': checkOutRelease('24eac4b2').main };
  const directory = await temporaryDirectory();
  onTestFinished(directory.remove);
  const plane = await startControlPlane({ controllers: true });
  onTestFinished(() => plane.stop());
  const { api } = plane;
  const cluster = new ClusterHandle(api, NAMESPACE, 'foo');
  await api.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', customResourceDefinition());
  await api.create('/api/v1/namespaces', { metadata: { name: NAMESPACE } });
  await expect.poll(() => api.healthy(cluster.path), PHASE).toBe(true);
  const node = new PlayedNode({
    api,
    namespace: NAMESPACE,
    directory: directory.path,
    network: '127.77.141',
    programs,
  });
  onTestFinished(() => node.stop());
  await node.start();
  const flags = [
    '--namespaces',
    NAMESPACE,
    '--resync',
    '1s',
    '--lease-namespace',
    NAMESPACE,
    '--lease-duration',
    '60s',
  ];
  const operator = new OperatorProcess(plane.kubeconfig, flags);
  onTestFinished(async () => {
    await operator.end('SIGKILL');
  });
  const message = async (wanted: string) =>
    (await cluster.get())?.status?.conditions?.find(({ type }) => type === wanted)?.message;

  await cluster.create(1, { image: { reference: 'graveyar-db:old' } });
  await expect.poll(() => cluster.unsettled(), PHASE).toBeNull();
  // Without credentials, the member sends no request.
  await cluster.change({ backup: { target: 'azure://shop/backups', endpoint: 'https://127.0.0.1:1' } });
  await expect.poll(() => message('Degraded'), PHASE).toContain('members run a release before 0.7.0');
  expect(JSON.stringify(await api.list(`/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets`))).not.toContain('azure');

  await cluster.change({ image: { reference: 'graveyar-db:test' } });
  await expect
    .poll(() => message('Archiving'), PHASE)
    .toMatch(/no credentials for Azure.*backup.credentialsSecretName/);
  expect(await message('Degraded')).not.toContain('0.7.0');
});
