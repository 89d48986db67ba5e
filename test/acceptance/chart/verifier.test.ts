// What `verifier.enabled` renders.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parseGraveyarCluster } from '../../../operator/api/graveyar-cluster.ts';
import { memberStatefulSet } from '../../../operator/resources/member-stateful-set.ts';
import { one } from '../../support/operator/rendered-objects.ts';
import { STANDBY_VALUES } from '../../tooling/charts/chart-values.ts';
import { CHART, Helm } from '../../tooling/charts/helm.ts';

type Labels = Record<string, string>;
type Workload = { spec: { replicas: number; template: { metadata: { labels: Labels } } } };

let helm: Helm;
beforeAll(async () => {
  helm = await Helm.find();
}, 45 * 60_000);
afterAll(() => helm.close());

const render = (values: object) =>
  helm.template(CHART.cluster, { verifier: { enabled: true }, ...values }, '--no-hooks');

it('has rights only on its prefix, and the namespace may grant them', async () => {
  const objects = await render({});
  const grants = [
    { actions: ['read', 'append', 'delete'], streams: 'graveyar-verify-*' },
    { actions: ['cluster-read'], streams: '*' },
  ];
  expect(one(objects, 'GraveyarUser')).toMatchObject({ metadata: { name: 'store-verifier' }, spec: { grants } });
  expect(one(objects, 'GraveyarCluster')).toMatchObject({ spec: { access: [{ namespaces: ['shop'], grants }] } });
});

it('shares no label with a member, but passes the network policy', async () => {
  const clients = [{ podSelector: { matchLabels: { app: 'shop' } } }];
  const objects = await render({ commonLabels: { team: 'a' }, podLabels: { tier: 'db' }, networkPolicy: { clients } });
  const made = one(objects, 'GraveyarCluster');
  const cluster = parseGraveyarCluster({
    ...made,
    metadata: { ...made.metadata, uid: 'u', resourceVersion: '1', generation: 1 },
  });
  const labelsOf = (object: unknown) => (object as Workload).spec.template.metadata.labels;
  const own = labelsOf(one(objects, 'Deployment'));
  const ofMember = labelsOf(memberStatefulSet(cluster, 'store-1'));
  expect(ofMember).toMatchObject({ team: 'a', tier: 'db' });
  expect(Object.keys(own).filter((key) => own[key] === ofMember[key])).toEqual([]);
  expect(JSON.stringify(one(objects, 'NetworkPolicy'))).toContain('"graveyar.dev/verifier-of":"store"');
});

it.each([false, true])('runs unless the store hibernates (%s)', async (hibernate) => {
  expect(one(await render({ hibernate }), 'Deployment')).toMatchObject({ spec: { replicas: hibernate ? 0 : 1 } });
});

it.each([
  ['a primary', {}, true],
  ['a store that hibernates', { hibernate: true }, true],
  ['a standby', STANDBY_VALUES, false],
  [
    'a promoted standby',
    { ...STANDBY_VALUES, standby: { ...STANDBY_VALUES.standby, promote: 'PrimaryIsStoppedOrCutOff' } },
    true,
  ],
])('without an API server, renders the claim for %s only if it may hold a run', async (_, values, hasClaim) => {
  expect((await render(values)).some(({ kind }) => kind === 'PersistentVolumeClaim')).toBe(hasClaim);
});
