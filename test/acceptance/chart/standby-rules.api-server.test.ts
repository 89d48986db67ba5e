// Which changes of spec.standby a real API server accepts, at each stage of a promotion.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { installDefinition } from '../../support/operator/cluster-objects.ts';
import { MINIMAL_CQL, MINIMAL_SPEC } from '../../support/operator/cluster-specs.ts';
import { startControlPlane } from '../../tooling/kubernetes/control-plane.ts';
import type { ControlPlane } from '../../tooling/kubernetes/control-plane.ts';

/** The first run also builds the API server. */
const BUILD_MILLIS = 45 * 60_000;
const CLUSTERS = '/apis/graveyar.dev/v1alpha1/namespaces/default/graveyarclusters';
const FOLLOWS = { standby: { primaryDomain: 'east.example.com' } };
const PROMOTES = { standby: { ...FOLLOWS.standby, promote: 'PrimaryIsStoppedOrCutOff' } };
const REVERT = { standby: { promote: null } };
const REMOVE = { standby: null };
const FORKING = { forkMember: 'foo-1' };
const EXISTS = { clusterId: 'c-1' };
const CQL = { storage: { cql: MINIMAL_CQL } };

let plane: ControlPlane;

beforeAll(async () => {
  plane = await startControlPlane();
  await installDefinition(plane.api);
}, BUILD_MILLIS);

afterAll(() => plane.stop());

it.each<[what: string, spec: object, status: object, patch: object, outcome: string]>([
  ['a promotion', FOLLOWS, {}, PROMOTES, 'accepted'],
  ['a promotion without the statement', FOLLOWS, {}, { standby: { promote: 'yes' } }, 'PrimaryIsStoppedOrCutOff'],
  ['a revert before the promotion', PROMOTES, {}, REVERT, 'accepted'],
  ['a revert during the promotion', PROMOTES, FORKING, REVERT, 'cannot be undone'],
  ['a revert after the promotion', PROMOTES, EXISTS, REVERT, 'cannot be undone'],
  ['a removal before the promotion', FOLLOWS, {}, REMOVE, 'cannot be removed'],
  ['a removal during the promotion', PROMOTES, FORKING, REMOVE, 'cannot be removed'],
  ['a removal after the promotion', PROMOTES, EXISTS, REMOVE, 'accepted'],
  ['a revert of that removal', {}, EXISTS, PROMOTES, 'accepted'],
  ['a cluster that becomes a standby', {}, EXISTS, FOLLOWS, 'cannot become a standby'],
  ['a new cluster that becomes a standby', {}, {}, FOLLOWS, 'cannot become a standby'],
  ['a standby with bootstrap', FOLLOWS, {}, { bootstrap: { fromVolumes: ['a'] } }, 'combined with bootstrap'],
  ['the host of a standby', {}, EXISTS, { standbyHost: 'foo-0-0.west.example.com' }, 'accepted'],
  ['the host of a voter', {}, EXISTS, { standbyHost: 'foo-1-0.west.example.com' }, 'spec.standbyHost'],
  ['a standby of a database', CQL, {}, { standbyHost: 'foo-0-0.a.b' }, 'combined with storage.cql'],
])('judges %s', async (_, spec, status, patch, outcome) => {
  const { api } = plane;
  const object = { apiVersion: 'graveyar.dev/v1alpha1', kind: 'GraveyarCluster', metadata: { name: 'foo' } };
  await api.delete(`${CLUSTERS}/foo`);
  await api.create(CLUSTERS, { ...object, spec: { ...MINIMAL_SPEC, ...spec } });
  await api.patch(`${CLUSTERS}/foo/status`, { status });
  expect(await api.patch(`${CLUSTERS}/foo`, { spec: patch }).then(() => 'accepted', String)).toContain(outcome);
});
