// The names and notations of values that other charts have, and user ids.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clusterWith } from '../../support/operator/cluster-specs.ts';
import { settingsOf } from '../../support/operator/every-cluster.ts';
import { one } from '../../support/operator/rendered-objects.ts';
import { CHART, Helm } from '../../tooling/charts/helm.ts';

/** The first run also builds Helm. */
const BUILD_MILLIS = 45 * 60_000;
const OPENSHIFT = ['--api-versions', 'security.openshift.io/v1'];

let helm: Helm;

beforeAll(async () => {
  helm = await Helm.find();
}, BUILD_MILLIS);

afterAll(() => helm.close());

describe('the cluster', () => {
  const specOf = async (values: object, ...args: string[]): Promise<unknown> =>
    one(await helm.template(CHART.cluster, values, ...args), 'GraveyarCluster')['spec'];

  it('is the same with the usual names of values as with ours', async () => {
    const scheduling = {
      nodeSelector: { disk: 'fast' },
      tolerations: [{ key: 'a' }],
      affinity: { podAffinity: {} },
      topologySpreadConstraints: [{ maxSkew: 1, topologyKey: 'zone', whenUnsatisfiable: 'DoNotSchedule' }],
      priorityClassName: 'high',
    };
    const env = [{ name: 'TZ', value: 'UTC' }];
    const envFrom = [{ secretRef: { name: 'a' } }];
    const volumes = [{ name: 'a', emptyDir: {} }];
    const volumeMounts = [{ name: 'a', mountPath: '/a' }];
    const pod = { labels: { a: '1' }, annotations: { b: '2' }, securityContext: { runAsUser: 1_000_650_000 } };
    const pullSecrets = [{ name: 'pull' }];
    const ours = { replicas: 5, scheduling, env, envFrom, volumes, volumeMounts, pod, image: { pullSecrets } };
    const usual = {
      ...scheduling,
      replicaCount: 5,
      imagePullSecrets: pullSecrets,
      podLabels: pod.labels,
      podAnnotations: pod.annotations,
      podSecurityContext: pod.securityContext,
      extraEnv: env,
      extraEnvFrom: envFrom,
      extraVolumes: volumes,
      extraVolumeMounts: volumeMounts,
    };
    expect(await specOf(usual)).toMatchObject(ours);
    expect(await helm.template(CHART.cluster, usual)).toEqual(await helm.template(CHART.cluster, ours));
  });

  it('loses nothing if both names are set', async () => {
    const values = {
      pod: { labels: { a: '1' } },
      podLabels: { b: '2' },
      env: [{ name: 'A' }],
      extraEnv: [{ name: 'B' }],
    };
    expect(await specOf(values)).toMatchObject({
      pod: { labels: { a: '1', b: '2' } },
      env: [{ name: 'A' }, { name: 'B' }],
    });
  });

  it('takes numbers, lists and maps where the resource takes text', async () => {
    const config = { userAppendRate: 1_000_000, webHosts: ['a', 'b'], jwtRoles: { 'a, b': 'admin' } };
    expect(await specOf({ config, resources: { requests: { cpu: 0.5 } }, image: { tag: 20_260_301 } })).toMatchObject({
      config: { userAppendRate: '1000000', webHosts: 'a,b', jwtRoles: '{"a, b":"admin"}' },
      resources: { requests: { cpu: '0.5' } },
      image: { reference: 'graveyar_db:20260301' },
    });
  });

  it('takes what YAML makes of on, off, 0 and an empty list', async () => {
    const config = { web: true, logLevel: false, webHosts: [], auditRetention: 0 };
    const spec = await specOf({ config, settings: { reclaimRate: 0, diskReserve: '1Gi' } });
    expect(settingsOf(clusterWith(spec as object), 'orders-1')).toMatchObject({
      web: 'on',
      logLevel: 'silent',
      webHosts: null,
      auditRetention: 0,
      reclaimRate: 0,
      diskReserve: 1024 ** 3,
    });
  });

  it('passes common labels and the platform on to the operator', async () => {
    const spec = await specOf({ commonLabels: { team: 'shop' } }, ...OPENSHIFT);
    expect(spec).toMatchObject({ inheritedMetadata: { labels: { team: 'shop' } }, pod: { platformIds: true } });
  });

  it('has its domain in the certificate of cert-manager, and its further ports in the network policy', async () => {
    const values = {
      clusterDomain: 'corp',
      certManager: { issuer: { name: 'a' } },
      config: { kurrentPort: 2113, webPort: 4003 },
    };
    const objects = await helm.template(CHART.cluster, values);
    expect(JSON.stringify(one(objects, 'Certificate'))).toContain('"store-rw.shop.svc.corp"');
    expect(JSON.stringify(one(objects, 'NetworkPolicy'))).toContain('"kurrent","protocol":"TCP"},{"port":"web"');
  });
});

describe.each([
  ['cluster', CHART.cluster, 'Pod', (platformIds: boolean) => ({ pod: { platformIds } })],
  ['operator', CHART.operator, 'Deployment', (platformIds: boolean) => ({ platformIds })],
])('the chart of the %s', (_, chart, kind, withPlatformIds) => {
  const idsOf = async (values: object, ...args: string[]): Promise<string[]> => {
    const text = JSON.stringify(one(await helm.template(chart, values, ...args), kind));
    return [...new Set(text.match(/(?<="(runAsUser|runAsGroup|fsGroup)":)\d+/g))];
  };

  it('names no ids on OpenShift or when it is told so, and otherwise those of the values', async () => {
    expect(await idsOf({})).toEqual(['65532']);
    expect(await idsOf({}, ...OPENSHIFT)).toEqual([]);
    expect(await idsOf(withPlatformIds(true))).toEqual([]);
    expect(await idsOf(withPlatformIds(false), ...OPENSHIFT)).toEqual(['65532']);
    expect(await idsOf({ podSecurityContext: { runAsUser: 1_000_650_000 } })).toEqual(['1000650000']);
  });

  it('puts common labels on every object, and into no selector', async () => {
    const values = { enabled: true, commonLabels: { team: 'shop' }, resources: { requests: { cpu: 0.5 } } };
    const objects = await helm.template(chart, values);
    expect(objects.filter(({ metadata }) => metadata.labels?.['team'] !== 'shop')).toEqual([]);
    expect(JSON.stringify(objects)).not.toMatch(/"(matchLabels|selector)":\{[^{}]*"team"/);
  });

  it('keeps names as text that YAML would read as another type', async () => {
    const values = { fullnameOverride: 'null', serviceMonitor: { enabled: true } };
    const objects = await helm.template(chart, values, '--namespace', '2026');
    const text = JSON.stringify(objects.filter((object) => object.kind !== 'CustomResourceDefinition'));
    expect(text).toContain('"name":"null","namespace":"2026"');
    expect(text).not.toMatch(/[:[](2026|null)\b/);
  });

  it('does not ignore that it is disabled', async () => {
    await expect(helm.template(chart, { enabled: false })).rejects.toThrow(/condition of a dependency/);
  });
});
