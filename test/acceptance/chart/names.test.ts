// Names and labels in values. The charts must reject invalid ones before anything is installed,
// because the API server would reject only some of the objects. Valid ones must not get lost.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CHART, Helm } from '../../tooling/charts/helm.ts';
import type { Rendered } from '../../tooling/charts/helm.ts';

/** The first run also builds Helm. */
const BUILD_MILLIS = 45 * 60_000;

let helm: Helm;

beforeAll(async () => {
  helm = await Helm.find();
}, BUILD_MILLIS);

afterAll(() => helm.close());

/** The rendered release with this name. */
function release(name: string, chart: string, values: object = {}): Promise<string> {
  return helm.run('template', name, chart, '--namespace', 'shop', ...helm.values(values));
}

function labelsOf(objects: readonly Rendered[], kind: string): unknown {
  return objects.find((object) => object.kind === kind)?.metadata.labels;
}

describe.each([
  ['cluster', CHART.cluster, 40],
  ['operator', CHART.operator, 53],
])('the name of the %s', (_, chart, longest) => {
  it.each(['Foo_Bar', '1st', 'dot.ted', 'a-', '-a'])('must not be %s', async (fullnameOverride) => {
    await expect(helm.template(chart, { fullnameOverride })).rejects.toThrow(
      /fullnameOverride.*does not match pattern/s,
    );
  });

  it.each(['a', 'a-1', 'store'])('may be %s', async (fullnameOverride) => {
    const objects = await helm.template(chart, { fullnameOverride });
    expect(objects.some(({ metadata }) => metadata.name === fullnameOverride)).toBe(true);
  });

  it(`has at most ${longest} characters`, async () => {
    const name = 'a'.repeat(longest);
    await expect(helm.template(chart, { fullnameOverride: name })).resolves.toBeDefined();
    await expect(helm.template(chart, { fullnameOverride: `${name}a` })).rejects.toThrow(/maxLength/);
  });

  it.each(['1st', 'dot.ted'])('is not derived from the invalid release name %s', async (name) => {
    await expect(release(name, chart)).rejects.toThrow(
      new RegExp(`"${name}[-a-z]*" is not a valid .* Set fullnameOverride`),
    );
    await expect(release(name, chart, { fullnameOverride: 'store' })).resolves.toContain('name: store');
  });
});

describe('a release name that is too long for a cluster', () => {
  it('is rejected', async () => {
    await expect(release('a'.repeat(40), CHART.cluster)).resolves.toContain(`name: ${'a'.repeat(40)}`);
    await expect(release('a'.repeat(41), CHART.cluster)).rejects.toThrow(
      /41 characters; the limit is 40.*fullnameOverride/,
    );
  });
});

describe('other names of the operator', () => {
  it.each([
    ['nameOverride', { nameOverride: 'Foo_Bar' }],
    ['serviceAccount/name', { serviceAccount: { name: 'Foo_Bar' } }],
  ])('%s is checked', async (where, values) => {
    await expect(helm.template(CHART.operator, values)).rejects.toThrow(
      new RegExp(`${where}.*does not match pattern`, 's'),
    );
  });
});

const OWN = [
  'helm.sh/chart',
  ...['name', 'instance', 'version', 'managed-by'].map((key) => `app.kubernetes.io/${key}`),
  'graveyar.dev/component',
];

describe.each([
  ['labels of the cluster', CHART.cluster, 'labels', (labels: object) => ({ labels })],
  [
    'labels of its ServiceMonitor',
    CHART.cluster,
    'serviceMonitor/labels',
    (labels: object) => ({ serviceMonitor: { labels } }),
  ],
  ['labels of the operator', CHART.operator, 'podLabels', (podLabels: object) => ({ podLabels })],
  [
    'labels of its ServiceMonitor',
    CHART.operator,
    'serviceMonitor/labels',
    (labels: object) => ({ serviceMonitor: { labels } }),
  ],
])('%s', (_, chart, where, values) => {
  it('must not be those that the chart sets itself', async () => {
    for (const key of OWN) {
      const place = `${where}/${key.replace('/', '~1')}`;
      await expect(helm.template(chart, values({ [key]: 'mine' }))).rejects.toThrow(`at '/${place}': false schema`);
    }
  });

  it('can be any other label', async () => {
    await expect(helm.template(chart, values({ 'app.kubernetes.io/part-of': 'shop' }))).resolves.toBeDefined();
  });
});

describe('a label that is set for the cluster and for its ServiceMonitor', () => {
  it('has the value of the ServiceMonitor only there', async () => {
    const serviceMonitor = { enabled: true, labels: { team: 'watch' } };
    const objects = await helm.template(CHART.cluster, { labels: { team: 'shop', tier: 'data' }, serviceMonitor });
    expect(labelsOf(objects, 'ServiceMonitor')).toMatchObject({ team: 'watch', tier: 'data' });
    expect(labelsOf(objects, 'GraveyarCluster')).toMatchObject({ team: 'shop', tier: 'data' });
    // Also on the NetworkPolicy and the test pod, and on no object twice.
    const all = await release('store', CHART.cluster, { labels: { team: 'shop' }, serviceMonitor });
    expect(all.match(/team: \w+/g)?.sort()).toEqual(['team: shop', 'team: shop', 'team: shop', 'team: watch']);
  });
});
