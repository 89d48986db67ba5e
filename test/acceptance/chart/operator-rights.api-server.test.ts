// The operator process with only the rights of its chart. It must create the objects of a cluster,
// write its status and Events and hold its lease, without a forbidden request.
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { customResourceDefinition } from '../../../operator/api/custom-resource-definition.ts';
import { operatorKubeconfig } from '../../tooling/charts/operator-rights.ts';
import { clusterWith, MINIMAL_SPEC } from '../../support/operator/cluster-specs.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';

/** The first run also builds the programs. */
const BUILD_MILLIS = 45 * 60_000;
const MAIN = fileURLToPath(new URL('../../../operator/main.ts', import.meta.url));
const SOON = { timeout: 180_000, interval: 500 };
const TEST_MILLIS = 10 * 60_000;

let plane: ControlPlane;
let operator: ChildProcess | null = null;
let log = '';

beforeAll(async () => {
  plane = await startControlPlane({ controllers: true });
  await plane.api.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', customResourceDefinition());
  await plane.established('graveyarclusters.graveyar.dev');
  for (const name of ['shop', 'stage']) await plane.api.create('/api/v1/namespaces', { metadata: { name } });
}, BUILD_MILLIS);

afterAll(async () => {
  await stopOperator();
  await plane.stop();
});

function startOperator(kubeconfig: string, ...flags: readonly string[]): void {
  log = '';
  const places = ['--lease-namespace', 'shop', '--lease-name', 'keeper', '--metrics-port', '0', '--resync', '1s'];
  const args = [MAIN, '--kubeconfig', kubeconfig, ...places, '--log-level', 'debug', ...flags];
  operator = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  operator.stderr?.on('data', (chunk: Buffer) => (log += chunk.toString()));
}

async function stopOperator(): Promise<void> {
  if (operator === null || operator.exitCode !== null) return;
  const ended = once(operator, 'exit');
  operator.kill('SIGTERM');
  await ended;
}

async function names(api: string, plural: string, namespace: string): Promise<string[]> {
  const objects = await plane.api.list(`${api}/namespaces/${namespace}/${plural}?labelSelector=graveyar.dev/cluster`);
  return objects.map(({ metadata }) => metadata.name).sort();
}

function createCluster(namespace: string, name: string): Promise<unknown> {
  const { apiVersion, kind } = clusterWith();
  const path = `/apis/graveyar.dev/v1alpha1/namespaces/${namespace}/graveyarclusters`;
  const spec = { ...MINIMAL_SPEC, replicas: 1, security: { mode: 'Required' } };
  return plane.api.create(path, { apiVersion, kind, metadata: { name }, spec });
}

describe.each([
  ['everywhere', 'stage', [] as readonly string[]],
  ['in one namespace', 'shop', ['shop'] as readonly string[]],
])('an operator with rights %s', (_, namespace, watched) => {
  it('works without a forbidden request', { timeout: TEST_MILLIS }, async () => {
    const kubeconfig = await operatorKubeconfig(plane, watched);
    startOperator(kubeconfig, ...(watched.length === 0 ? [] : ['--namespaces', watched.join()]));
    const name = `of-${namespace}`;
    await createCluster(namespace, name);
    try {
      await expect.poll(() => names('/apis/apps/v1', 'statefulsets', namespace), SOON).toEqual([`${name}-1`]);
      expect(await names('/api/v1', 'services', namespace)).toEqual([`${name}-peers`, `${name}-r`, `${name}-rw`]);
      expect(await names('/apis/rbac.authorization.k8s.io/v1', 'rolebindings', namespace)).toEqual([`${name}-members`]);
      const secrets = ['admin', 'authority', 'operator', 'tls'].map((which) => `${name}-${which}`);
      expect(await names('/api/v1', 'secrets', namespace)).toEqual(secrets);
      expect(await names('/apis/policy/v1', 'poddisruptionbudgets', namespace)).toEqual([name]);
      const path = `/apis/graveyar.dev/v1alpha1/namespaces/${namespace}/graveyarclusters/${name}`;
      await expect
        .poll(() => plane.api.find(path), SOON)
        .toMatchObject({ status: { conditions: expect.anything() as unknown } });
      await expect
        .poll(() => plane.kubectl(['get', 'events', '--namespace', namespace]), SOON)
        .toContain(`graveyarcluster/${name}`);
      expect(await plane.api.find('/apis/coordination.k8s.io/v1/namespaces/shop/leases/keeper')).not.toBeNull();
      const core = `/api/v1/namespaces/${namespace}`;
      await plane.api.patch(`${core}/services/${name}-r`, { metadata: { ownerReferences: null } });
      await plane.api.patch(path, { spec: { storage: { whenDeleted: 'Delete' } } });
      for (const adopted of [`secrets/${name}-tls`, `services/${name}-r`]) {
        await expect
          .poll(() => plane.api.find(`${core}/${adopted}`), SOON)
          .toMatchObject({ metadata: { ownerReferences: [{ name }] } });
      }
    } catch (error) {
      throw new Error(`the operator's log:\n${log}`, { cause: error });
    } finally {
      await stopOperator();
    }
    expect(log).toContain(name);
    expect(log).not.toMatch(/forbidden|\b403\b/i);
  });
});
