// What the chart of the operator renders: its rights, its configuration and its pods.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { memberRole } from '../../../operator/resources/member-account.ts';
import { loadOperatorSettings } from '../../../operator/settings.ts';
import { defined } from '../../../src/lib/assert.ts';
import { FULL_OPERATOR_VALUES } from '../../tooling/charts/chart-values.ts';
import { CHART, Helm } from '../../tooling/charts/helm.ts';
import type { Rendered } from '../../tooling/charts/helm.ts';
import { clusterWith } from '../../support/operator/cluster-specs.ts';
import { kinds, one } from '../../support/operator/rendered-objects.ts';

/** The first run also builds Helm. */
const BUILD_MILLIS = 45 * 60_000;

interface Rule {
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
  readonly verbs: readonly string[];
  readonly resourceNames?: readonly string[];
}

let helm: Helm;

beforeAll(async () => {
  helm = await Helm.find();
}, BUILD_MILLIS);

afterAll(() => helm.close());

/** Every right as `group/resource verb`, sorted. */
function rights(rules: readonly Rule[]): string[] {
  return rules
    .flatMap(({ apiGroups, resources, verbs, resourceNames }) =>
      apiGroups.flatMap((group) =>
        resources.flatMap((resource) =>
          verbs.map(
            (verb) => `${group}/${resource} ${verb}${resourceNames === undefined ? '' : ` ${resourceNames.join()}`}`,
          ),
        ),
      ),
    )
    .sort();
}

/** The rules of the roles for managed namespaces. */
function operatorRules(objects: readonly Rendered[]): Rule[] {
  const own = objects.filter(({ metadata }) => metadata.name === 'store-graveyar-db-operator');
  return own.flatMap((object) => (object['rules'] ?? []) as Rule[]);
}

/** All rights of the operator in a managed namespace. */
const OBJECTS = ['graveyarconsumergroups', 'graveyarprojections', 'graveyarindexes'];
const DEFINITIONS = Array<string>(2 + OBJECTS.length).fill('CustomResourceDefinition');
const RIGHTS = [
  '/nodes get',
  ...['get', 'list', 'watch'].map((verb) => `graveyar.dev/graveyarclusters ${verb}`),
  'graveyar.dev/graveyarclusters/status update',
  ...['get', 'list', 'watch'].map((verb) => `graveyar.dev/graveyarusers ${verb}`),
  'graveyar.dev/graveyarusers/status update',
  ...OBJECTS.flatMap((plural) =>
    [' get', ' list', ' watch', ' patch', '/status update'].map((right) => `graveyar.dev/${plural}${right}`),
  ),
  ...['create', 'delete', 'get', 'list', 'patch', 'watch'].map((verb) => `apps/statefulsets ${verb}`),
  ...[
    'apps/deployments',
    '/services',
    '/serviceaccounts',
    'policy/poddisruptionbudgets',
    'rbac.authorization.k8s.io/roles',
    'rbac.authorization.k8s.io/rolebindings',
  ].flatMap((resource) => ['create', 'delete', 'get', 'list', 'patch', 'watch'].map((verb) => `${resource} ${verb}`)),
  ...['delete', 'get', 'list', 'patch', 'watch'].map((verb) => `/pods ${verb}`),
  ...['delete', 'list', 'patch', 'watch'].map((verb) => `/persistentvolumeclaims ${verb}`),
  ...['create', 'list', 'patch'].map((verb) => `/events ${verb}`),
  ...['create', 'delete', 'get', 'patch'].map((verb) => `/secrets ${verb}`),
].sort();

describe('the operator', () => {
  it('has exactly these rights in all namespaces by default', async () => {
    const objects = await helm.template(CHART.operator);
    expect(kinds(objects)).toEqual([
      'ClusterRole',
      'ClusterRole',
      'ClusterRoleBinding',
      ...DEFINITIONS,
      'Deployment',
      'Role',
      'RoleBinding',
      'Service',
      'ServiceAccount',
    ]);
    expect(rights(operatorRules(objects))).toEqual(RIGHTS);
    expect(rights(one(objects, 'Role')['rules'] as Rule[])).toEqual([
      'coordination.k8s.io/leases create',
      'coordination.k8s.io/leases get store-graveyar-db-operator',
      'coordination.k8s.io/leases update store-graveyar-db-operator',
    ]);
  });

  it('has them only in the watched namespaces, if some are set', async () => {
    const objects = await helm.template(CHART.operator, { watchNamespaces: ['a', 'b', 'a'] });
    expect(kinds(objects).filter((kind) => kind.startsWith('Cluster'))).toEqual([]);
    const roles = objects.filter(({ kind }) => kind === 'Role');
    expect(roles.map(({ metadata }) => metadata.namespace).sort()).toEqual(['a', 'b', 'shop']);
    for (const role of roles.filter(({ metadata }) => metadata.namespace !== 'shop')) {
      expect(rights(role['rules'] as Rule[])).toEqual(RIGHTS.filter((right) => right !== '/nodes get'));
    }
    for (const binding of objects.filter(({ kind }) => kind === 'RoleBinding')) {
      expect(binding['subjects']).toEqual([
        { kind: 'ServiceAccount', name: 'store-graveyar-db-operator', namespace: 'shop' },
      ]);
    }
    const container = containerOf(one(objects, 'Deployment'));
    expect(container.env).toContainEqual({ name: 'OPERATOR_NAMESPACES', value: 'a,b' });
  });

  it('is configured with valid environment variables', async () => {
    const values = { watchNamespaces: ['a', 'b'], logLevel: 'debug' };
    const { env } = containerOf(one(await helm.template(CHART.operator, values), 'Deployment'));
    const environment = Object.fromEntries(env.map(({ name, value }) => [name, value ?? 'of-the-pod']));
    expect(loadOperatorSettings({}, environment)).toMatchObject({
      namespaces: ['a', 'b'],
      identity: 'of-the-pod',
      leaseNamespace: 'of-the-pod',
      leaseName: 'store-graveyar-db-operator',
      logLevel: 'debug',
      metricsHost: '::',
      metricsPort: 8080,
    });
    const everywhere = containerOf(one(await helm.template(CHART.operator), 'Deployment')).env;
    expect(everywhere.map(({ name }) => name)).not.toContain('OPERATOR_NAMESPACES');
  });

  it('has every right that it grants to members', async () => {
    const own = new Set(rights(operatorRules(await helm.template(CHART.operator))));
    const granted = defined(memberRole(clusterWith()).rules, 'rules').map(
      ({ apiGroups, resources, verbs }) => ({ apiGroups, resources, verbs }) as Rule,
    );
    expect(rights(granted).filter((right) => !own.has(right))).toEqual([]);
  });

  it('has no right to Secrets if that is disabled', async () => {
    const rules = operatorRules(await helm.template(CHART.operator, { rbac: { secrets: false } }));
    const others = RIGHTS.filter((right) => !right.startsWith('/secrets '));
    expect(rights(rules)).toEqual(others);
  });

  it('can use only the named Secrets, if some are named', async () => {
    for (const watchNamespaces of [[], ['a']]) {
      const values = { watchNamespaces, rbac: { secretNames: ['server', 'own', 'server'] } };
      const objects = await helm.template(CHART.operator, values);
      const rules = operatorRules(objects);
      expect(rights(rules).filter((right) => !RIGHTS.includes(right))).toEqual(
        ['create', 'delete', 'get', 'patch'].map((verb) => `/secrets ${verb} server,own`),
      );
    }
  });

  it('grants no rights to the default account of the namespace', async () => {
    const noAccount = { serviceAccount: { create: false } };
    for (const watchNamespaces of [[], ['a']])
      await expect(helm.template(CHART.operator, { ...noAccount, watchNamespaces })).rejects.toThrow(
        /requires serviceAccount\.name: .* account "default" of the namespace shop/,
      );
    const named = await helm.template(CHART.operator, { serviceAccount: { create: false, name: 'mine' } });
    expect(one(named, 'ClusterRoleBinding')['subjects']).toMatchObject([{ name: 'mine' }]);
    const without = await helm.template(CHART.operator, { ...noAccount, rbac: { create: false } });
    expect(one(without, 'Deployment')['spec']).toMatchObject({ template: { spec: { serviceAccountName: 'default' } } });
  });

  it('is spread over nodes and evicted one at a time if there are several', async () => {
    const specOf = (deployment: Rendered) => (deployment['spec'] as { template: { spec: object } }).template.spec;
    const alone = await helm.template(CHART.operator);
    expect(kinds(alone)).not.toContain('PodDisruptionBudget');
    expect(specOf(one(alone, 'Deployment'))).not.toHaveProperty('topologySpreadConstraints');
    const two = await helm.template(CHART.operator, { replicas: 2 });
    const { selector, template } = one(two, 'Deployment')['spec'] as {
      selector: { matchLabels: object };
      template: { metadata: { labels: object } };
    };
    const { matchLabels } = selector;
    expect(template.metadata.labels).toMatchObject(matchLabels);
    expect(one(two, 'PodDisruptionBudget')['spec']).toMatchObject({ maxUnavailable: 1, selector: { matchLabels } });
    expect(specOf(one(two, 'Deployment'))).toMatchObject({
      topologySpreadConstraints: ['kubernetes.io/hostname', 'topology.kubernetes.io/zone'].map((topologyKey) => ({
        topologyKey,
        whenUnsatisfiable: 'ScheduleAnyway',
        labelSelector: { matchLabels },
      })),
    });
    const mine = { maxSkew: 2, topologyKey: 'rack', whenUnsatisfiable: 'DoNotSchedule' };
    for (const given of [[], [mine]]) {
      const values = { replicas: 2, topologySpreadConstraints: given };
      const spec = specOf(one(await helm.template(CHART.operator, values), 'Deployment'));
      if (given.length === 0) expect(spec).not.toHaveProperty('topologySpreadConstraints');
      else expect(spec).toMatchObject({ topologySpreadConstraints: [{ ...mine, labelSelector: { matchLabels } }] });
    }
    const selecting = { ...mine, labelSelector: { matchLabels: { app: 'x' } } };
    const chosen = await helm.template(CHART.operator, { replicas: 2, topologySpreadConstraints: [selecting] });
    expect(specOf(one(chosen, 'Deployment'))).toHaveProperty('topologySpreadConstraints', [selecting]);
  });

  it('creates no roles if that is disabled', async () => {
    const objects = await helm.template(CHART.operator, {
      rbac: { create: false },
      serviceAccount: { create: false, name: 'mine' },
    });
    expect(kinds(objects)).toEqual([...DEFINITIONS, 'Deployment', 'Service']);
    expect(one(objects, 'Deployment')['spec']).toMatchObject({ template: { spec: { serviceAccountName: 'mine' } } });
  });

  it('includes, keeps or omits the definitions as configured', async () => {
    const definitions = async (values = {}): Promise<Rendered['metadata'][]> => {
      const objects = await helm.template(CHART.operator, values);
      return objects.filter(({ kind }) => kind === 'CustomResourceDefinition').map(({ metadata }) => metadata);
    };
    const annotations = { 'helm.sh/resource-policy': 'keep' };
    expect(await definitions()).toMatchObject([
      { name: 'graveyarclusters.graveyar.dev', annotations },
      { name: 'graveyarusers.graveyar.dev', annotations },
      ...OBJECTS.map((plural) => ({ name: `${plural}.graveyar.dev`, annotations })),
    ]);
    const left = await definitions({ crds: { keep: false } });
    expect(left.map((metadata) => metadata.annotations)).toEqual(DEFINITIONS.map(() => undefined));
    expect(kinds(await helm.template(CHART.operator, { crds: { enabled: false } }))).not.toContain(
      'CustomResourceDefinition',
    );
  });

  it('uses all values', async () => {
    const objects = await helm.template(CHART.operator, FULL_OPERATOR_VALUES);
    expect(
      new Set(objects.filter(({ kind }) => kind !== 'CustomResourceDefinition').map(({ metadata }) => metadata.name)),
    ).toEqual(new Set(['keeper', 'keeper-account', 'keeper-election', 'keeper-metrics']));
    const { nodeSelector, affinity, tolerations, priorityClassName } = FULL_OPERATOR_VALUES;
    const deployment = one(objects, 'Deployment')['spec'] as {
      replicas: number;
      template: { metadata: object; spec: object };
    };
    expect(deployment.replicas).toBe(2);
    expect(deployment.template.spec).toMatchObject({
      nodeSelector,
      affinity,
      tolerations,
      priorityClassName,
      imagePullSecrets: [{ name: 'pull' }],
      serviceAccountName: 'keeper-account',
    });
    expect(deployment.template.metadata).toMatchObject({
      labels: { team: 'shop' },
      annotations: { 'example.com/note': 'here' },
    });
    const container = containerOf(one(objects, 'Deployment'));
    expect(container).toMatchObject({
      image: `images.example/graveyar@sha256:${'b'.repeat(64)}`,
      imagePullPolicy: 'Always',
      resources: { limits: { memory: '1Gi' } },
    });
    expect(container.env).toContainEqual({ name: 'OPERATOR_LOG_LEVEL', value: 'debug' });
    expect(one(objects, 'ServiceMonitor')['spec']).toMatchObject({ endpoints: [{ port: 'metrics', interval: '15s' }] });
    expect(one(objects, 'NetworkPolicy')['spec']).toMatchObject({
      policyTypes: ['Ingress'],
      ingress: [{ from: FULL_OPERATOR_VALUES.networkPolicy.metrics }],
    });
  });

  it.each([
    ['no replica', { replicas: 0 }, /replicas.*minimum: got 0, want 1/s],
    ['an invalid namespace name', { watchNamespaces: ['Shop'] }, /watchNamespaces\/0.*does not match pattern/s],
    ['an unknown value', { crd: { enabled: true } }, /additional properties 'crd' not allowed/],
    ['an unknown log level', { logLevel: 'loud' }, /logLevel.*value must be one of/s],
  ])('rejects %s', async (_, values, message) => {
    await expect(helm.template(CHART.operator, values)).rejects.toThrow(message);
  });
});

interface Container {
  readonly env: readonly { readonly name: string; readonly value?: string }[];
}

function containerOf(deployment: Rendered): Container {
  const { template } = deployment['spec'] as { template: { spec: { containers: Container[] } } };
  return defined(template.spec.containers[0], 'a container');
}
