// The charts as Helm releases in a real API server with its controllers: installing, upgrading,
// rolling back, uninstalling and reinstalling. Every object must pass strict validation and
// restricted pod security, and the operator's account must have the right permissions.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseGraveyarCluster } from '../../../operator/api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../../../operator/api/graveyar-cluster.ts';
import { memberRole } from '../../../operator/resources/member-account.ts';
import { memberStatefulSet } from '../../../operator/resources/member-stateful-set.ts';
import { sharedObjects } from '../../../operator/resources/shared-objects.ts';
import { BUILD } from '../../../src/lib/build-info.ts';
import { FULL_CLUSTER_VALUES, FULL_OPERATOR_VALUES, FULL_SPEC } from '../../tooling/charts/chart-values.ts';
import { CHART, Helm } from '../../tooling/charts/helm.ts';
import type { Rendered } from '../../tooling/charts/helm.ts';
import { clusterWith, MINIMAL_SPEC } from '../../support/operator/cluster-specs.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';

/** The first run also builds the programs. */
const BUILD_MILLIS = 45 * 60_000;
const SOON = { timeout: 60_000, interval: 200 };
const CLUSTER = '/apis/graveyar.dev/v1alpha1/namespaces/shop/graveyarclusters/store';
const DEFINITION = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/graveyarclusters.graveyar.dev';
const OPERATOR_NAMESPACE = 'graveyar-system';
const OPERATOR = `/apis/apps/v1/namespaces/${OPERATOR_NAMESPACE}/deployments/graveyar-db-operator`;
const ACCOUNT = `system:serviceaccount:${OPERATOR_NAMESPACE}:graveyar-db-operator`;

let plane: ControlPlane;
let helm: Helm;

beforeAll(async () => {
  plane = await startControlPlane({ controllers: true });
  helm = await Helm.find(plane.kubeconfig);
  const restricted = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  for (const name of ['shop', 'stage'])
    await plane.api.create('/api/v1/namespaces', { metadata: { name, labels: restricted } });
  await installOperator();
}, BUILD_MILLIS);

afterAll(async () => {
  helm.close();
  await plane.stop();
});

async function installOperator(...args: readonly string[]): Promise<string> {
  const place = ['--namespace', OPERATOR_NAMESPACE, '--create-namespace'];
  const notes = await helm.run('install', 'graveyar-db-operator', CHART.operator, ...place, ...args);
  await plane.established('graveyarclusters.graveyar.dev');
  return notes;
}

function ofOperator(verb: string, ...args: readonly string[]): Promise<string> {
  const chart = verb === 'upgrade' ? [CHART.operator] : [];
  return helm.run(verb, 'graveyar-db-operator', ...chart, '--namespace', OPERATOR_NAMESPACE, ...args);
}

function ofCluster(verb: string, ...args: readonly string[]): Promise<string> {
  const chart = verb === 'install' || verb === 'upgrade' ? [CHART.cluster] : [];
  return helm.run(verb, 'store', ...chart, '--namespace', 'shop', ...args);
}

async function specOf(path: string): Promise<Record<string, unknown>> {
  return ((await plane.api.find(path)) as unknown as { spec: Record<string, unknown> }).spec;
}

/** Server-side apply under strict validation. */
function apply(objects: readonly object[], ...args: readonly string[]): Promise<string> {
  const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects });
  return plane.kubectl(['apply', '--server-side', '--force-conflicts', '--validate=strict', ...args, '-f', '-'], list);
}

/** The same as a dry run. */
function dryRun(objects: readonly object[], ...args: readonly string[]): Promise<string> {
  return apply(objects, '--dry-run=server', ...args);
}

/** Creates a pod with this spec, as a dry run, in a namespace with restricted pod security. */
async function wouldRun(spec: object, labels: object = {}): Promise<void> {
  const metadata = { name: 'tried', namespace: 'shop', labels };
  // Accounts and priority classes do not exist here, and do not matter for pod security.
  const rest = { ...spec, serviceAccountName: undefined, priorityClassName: undefined };
  await plane.api.create('/api/v1/namespaces/shop/pods?dryRun=All', {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    spec: rest,
  });
}

describe('a cluster', () => {
  it('is installed, upgraded, rolled back and uninstalled', async () => {
    const notes = await ofCluster('install');
    expect(notes).toContain('store-rw.shop.svc:4000');
    expect(notes).toContain('helm test store --namespace shop');
    expect(await specOf(CLUSTER)).toMatchObject({
      replicas: 3,
      image: { reference: `graveyar_db:${BUILD.version}` },
      settings: { logLevel: 'info' },
    });

    await ofCluster('upgrade', '--set', `replicas=5,settings.logLevel=debug,image.tag=${BUILD.version}`);
    expect(await specOf(CLUSTER)).toMatchObject({
      replicas: 5,
      image: { reference: `graveyar_db:${BUILD.version}` },
      settings: { logLevel: 'debug' },
    });

    await ofCluster('rollback', '1');
    expect(await specOf(CLUSTER)).toMatchObject({
      replicas: 3,
      image: { reference: `graveyar_db:${BUILD.version}` },
      settings: { logLevel: 'info' },
    });

    await ofCluster('upgrade', '--set', 'paused=true');
    expect((await plane.api.find(CLUSTER))?.metadata.annotations).toMatchObject({ 'graveyar.dev/paused': 'true' });
    await ofCluster('upgrade', '--set', 'paused=false');
    expect((await plane.api.find(CLUSTER))?.metadata.annotations ?? {}).not.toHaveProperty(['graveyar.dev/paused']);

    await ofCluster('uninstall', '--wait');
    expect(await plane.api.find(CLUSTER)).toBeNull();
  });

  it('is awaited until it is ready, and fails as soon as it stalls', async () => {
    const report = async (type: string, message: string): Promise<void> => {
      const conditions = [{ type, status: 'True', reason: 'Any', message, lastTransitionTime: '2026-01-01T00:00:00Z' }];
      const observedGeneration = parseGraveyarCluster(await plane.api.find(CLUSTER)).metadata.generation;
      await plane.api.patch(`${CLUSTER}/status`, { status: { observedGeneration, conditions } });
    };
    const upgrade = (millis: number): Promise<string> => ofCluster('upgrade', '--wait', `--timeout=${millis}ms`);
    await ofCluster('install');
    // No operator has seen it.
    await expect(upgrade(1000)).rejects.toThrow(/deadline exceeded/);
    await report('Stalled', 'the image is missing');
    await expect(upgrade(SOON.timeout)).rejects.toThrow(/Failed, message: the image is missing/);
    await report('Ready', '');
    await expect(upgrade(SOON.timeout)).resolves.toContain('deployed');
    await ofCluster('uninstall', '--wait');
  });

  it('takes a field back from kubectl only by force', async () => {
    await ofCluster('install');
    await plane.kubectl(['scale', 'graveyarcluster/store', '--replicas=5', '--namespace', 'shop']);
    await expect(ofCluster('upgrade')).rejects.toThrow(/conflict.*\.spec\.replicas/s);
    await ofCluster('upgrade', '--force-conflicts');
    expect(await specOf(CLUSTER)).toMatchObject({ replicas: 3 });
    await ofCluster('uninstall', '--wait');
  });

  it('can drop bootstrap from reused values', async () => {
    await ofCluster('install', '--set', 'bootstrap.fromVolumes={copy}');
    await ofCluster('upgrade', '--reset-then-reuse-values', '--set', 'bootstrap=null');
    expect(await specOf(CLUSTER)).not.toHaveProperty('bootstrap');
    await ofCluster('uninstall', '--wait');
  });

  it('keeps the status on upgrades', async () => {
    await ofCluster('install');
    await plane.api.patch(`${CLUSTER}/status`, { status: { clusterId: 'c-1', replicas: 3 } });
    await ofCluster('upgrade', '--set', 'replicas=5');
    expect(await plane.api.find(CLUSTER)).toMatchObject({ status: { clusterId: 'c-1', replicas: 3 } });
    await ofCluster('uninstall', '--wait');
  });

  it('can grow in storage but not shrink, not even by a rollback', async () => {
    await ofCluster('install');
    await ofCluster('upgrade', '--set', 'storage.size=20Gi');
    // The operator sets it once a volume has this size.
    await plane.api.patch(`${CLUSTER}/status`, { status: { volumeSize: '20Gi' } });
    await expect(ofCluster('upgrade', '--set', 'storage.size=5Gi')).rejects.toThrow(
      /cannot become 5Gi: a volume has reached 20Gi/,
    );
    await expect(ofCluster('rollback', '1')).rejects.toThrow(/cannot become 10Gi: a volume has reached 20Gi/);
    expect(await specOf(CLUSTER)).toMatchObject({ storage: { size: '20Gi' } });
    await ofCluster('uninstall', '--wait');
  });

  it('has a test pod that is deleted on success and kept on failure', async () => {
    await ofCluster('install');
    const pod = '/api/v1/namespaces/shop/pods/store-test';
    // Pods need this account, which a controller creates in a new namespace.
    await expect.poll(() => plane.api.find('/api/v1/namespaces/shop/serviceaccounts/default'), SOON).not.toBeNull();
    const ended = async (phase: string): Promise<string> => {
      let end: string | null = null;
      const test = ofCluster('test', '--timeout', '60s', '--logs').then(
        () => (end = 'passed'),
        (error: unknown) => (end = String(error)),
      );
      await expect.poll(async () => end !== null || (await plane.api.find(pod)) !== null, SOON).toBe(true);
      expect(end).toBeNull();
      // There is no kubelet, so the test sets the phase.
      await plane.api.patch(`${pod}/status`, { status: { phase } });
      return test;
    };
    expect(await ended('Failed')).toMatch(/store-test/);
    expect(await plane.api.find(pod)).not.toBeNull();
    await plane.kubectl(['delete', 'pod', 'store-test', '--namespace', 'shop', '--force', '--grace-period=0']);
    expect(await ended('Succeeded')).toBe('passed');
    await expect.poll(() => plane.api.find(pod), SOON).toBeNull();
    await ofCluster('uninstall', '--wait');
  });

  it('is rejected with the message of the API server', async () => {
    await expect(ofCluster('install', '--set', 'settings.electionTimeoutMillis=100')).rejects.toThrow(
      /electionTimeoutMillis must be at least 5 times/,
    );
    await ofCluster('uninstall', '--ignore-not-found');
  });
});

describe('the operator', () => {
  it('is upgraded with its definition, and rolled back', async () => {
    const image = async (): Promise<string> =>
      JSON.stringify(await specOf(OPERATOR)).match(/"image":"([^"]*)"/)?.[1] ?? '';
    expect(await image()).toBe(`graveyar_db:${BUILD.version}`);
    // Simulates the definition of an older release.
    await plane.api.patch(DEFINITION, { spec: { names: { shortNames: null } } });
    await ofOperator('upgrade', '--set', `image.tag=${BUILD.version}`, '--force-conflicts');
    expect(await image()).toBe(`graveyar_db:${BUILD.version}`);
    expect(await specOf(DEFINITION)).toMatchObject({ names: { shortNames: ['gyc'] } });
    await ofOperator('rollback', '1');
    expect(await image()).toBe(`graveyar_db:${BUILD.version}`);
  });

  it('keeps the definition and all clusters when uninstalled, and takes them over when reinstalled', async () => {
    await ofCluster('install');
    expect(await ofOperator('uninstall')).toMatch(/resources were kept.*CustomResourceDefinition/s);
    expect(await plane.api.find(OPERATOR)).toBeNull();
    expect(await plane.api.find(CLUSTER)).not.toBeNull();
    await installOperator();
    expect(await plane.api.find(CLUSTER)).not.toBeNull();
    await ofCluster('uninstall', '--wait');
  });

  it('can create the objects of a cluster, and grant members only their rights', async () => {
    const as = ['--as', ACCOUNT];
    const cluster = await realCluster('granted');
    // Not a dry run, because a binding requires that its role exists.
    await expect(apply(sharedObjects(cluster), ...as)).resolves.toContain('rolebinding');
    await expect(dryRun([memberStatefulSet(cluster, 'granted-1')], ...as)).resolves.toContain(
      'granted-1 serverside-applied',
    );
    const role = memberRole(cluster);
    const secrets = { apiGroups: [''], resources: ['secrets'], verbs: ['list'] };
    await expect(dryRun([{ ...role, rules: [secrets] }], ...as)).rejects.toThrow(
      /attempting to grant RBAC permissions not currently held/,
    );
    for (const what of [
      ['list', 'secrets'],
      ['create', 'pods'],
      ['create', 'pods/exec'],
      ['delete', 'graveyarclusters.graveyar.dev'],
      ['escalate', 'roles'],
      ['deletecollection', 'services'],
      ['delete', 'persistentvolumes'],
    ]) {
      await expect(plane.kubectl(['auth', 'can-i', ...what, '--namespace', 'shop', ...as])).rejects.toThrow(/^no\b/m);
    }
  });

  it('has no rights outside the watched namespaces', async () => {
    await ofOperator('upgrade', '--set', 'watchNamespaces={shop}');
    const may = (namespace: string): Promise<string> =>
      plane.kubectl(['auth', 'can-i', 'create', 'statefulsets.apps', '--namespace', namespace, '--as', ACCOUNT]);
    expect(await may('shop')).toContain('yes');
    await expect(may('stage')).rejects.toThrow(/^no\b/m);
    await ofOperator('upgrade', '--reset-values');
    expect(await may('stage')).toContain('yes');
  });

  it('can get only the listed Secrets, and cannot list any', async () => {
    await ofOperator('upgrade', '--set', 'rbac.secretNames={shown}');
    const may = (verb: string, what: string): Promise<string> =>
      plane.kubectl(['auth', 'can-i', verb, what, '--namespace', 'shop', '--as', ACCOUNT]);
    expect(await may('get', 'secrets/shown')).toContain('yes');
    await expect(may('get', 'secrets/other')).rejects.toThrow(/^no\b/m);
    await expect(may('list', 'secrets')).rejects.toThrow(/^no\b/m);
    await ofOperator('upgrade', '--reset-values');
    expect(await may('get', 'secrets/other')).toContain('yes');
    await expect(may('list', 'secrets')).rejects.toThrow(/^no\b/m);
  });

  it('lets members patch only the pods of their own cluster', async () => {
    await apply(sharedObjects(await realCluster('labelled')));
    const may = (verb: string, pod: string): Promise<string> =>
      plane.kubectl([
        'auth',
        'can-i',
        verb,
        pod,
        '--namespace',
        'shop',
        '--as',
        'system:serviceaccount:shop:labelled-members',
      ]);
    expect(await may('patch', 'pods/labelled-3-0')).toContain('yes');
    expect(await may('list', 'pods')).toContain('yes');
    await expect(may('patch', 'pods/other-1-0')).rejects.toThrow(/^no\b/m);
    await expect(may('delete', 'pods/labelled-3-0')).rejects.toThrow(/^no\b/m);
    await expect(may('get', 'secrets/any')).rejects.toThrow(/^no\b/m);
  });
});

/** Creates the cluster, because the garbage collector deletes objects without an owner. */
async function realCluster(name: string): Promise<GraveyarCluster> {
  const clusters = '/apis/graveyar.dev/v1alpha1/namespaces/shop/graveyarclusters';
  const { apiVersion, kind } = clusterWith();
  return parseGraveyarCluster(
    await plane.api.create(clusters, { apiVersion, kind, metadata: { name }, spec: MINIMAL_SPEC }),
  );
}

describe('every object', () => {
  const known = (objects: readonly Rendered[]): Rendered[] => objects.filter(({ kind }) => kind !== 'ServiceMonitor');

  it.each([
    ['of the cluster', CHART.cluster, {}],
    ['of the cluster with all features', CHART.cluster, FULL_CLUSTER_VALUES],
    ['of the operator', CHART.operator, {}],
    ['of the operator with all features', CHART.operator, FULL_OPERATOR_VALUES],
  ])('%s passes strict validation', async (_, chart, values) => {
    const objects = known(await helm.template(chart, values));
    expect((await dryRun(objects)).trim().split('\n')).toHaveLength(objects.length);
  });

  it.each([
    ['the minimal spec', clusterWith({}, 'orders', 'shop')],
    ['the full spec', clusterWith(FULL_SPEC, 'orders', 'shop')],
  ])('that the operator builds from %s passes strict validation', async (_, cluster) => {
    const objects = [...sharedObjects(cluster), memberStatefulSet(cluster, 'orders-1', { memberId: 17 })];
    expect((await dryRun(objects)).trim().split('\n')).toHaveLength(objects.length);
  });

  it('that creates pods meets restricted pod security', async () => {
    const spec = (object: Rendered): { template: { spec: object } } => object['spec'] as { template: { spec: object } };
    const operator = (await helm.template(CHART.operator, FULL_OPERATOR_VALUES)).find(
      ({ kind }) => kind === 'Deployment',
    );
    const test = (await helm.template(CHART.cluster, FULL_CLUSTER_VALUES)).find(({ kind }) => kind === 'Pod');
    if (operator === undefined || test === undefined) throw new Error('a chart lacks its pod');
    await wouldRun(spec(operator).template.spec);
    await wouldRun(test['spec'] as object);
    for (const cluster of [clusterWith(), clusterWith(FULL_SPEC)]) {
      const member = memberStatefulSet(cluster, 'orders-1').spec?.template.spec as { volumes: object[] };
      const data = { name: 'data', persistentVolumeClaim: { claimName: 'data-orders-1-0' } };
      await wouldRun({ ...member, volumes: [...member.volumes, data] });
      await expect(wouldRun({ ...member, volumes: [...member.volumes, data], hostNetwork: true })).rejects.toThrow(
        /violates PodSecurity/,
      );
    }
  });
});
