// Which volume claims of a namespace may hold the data of a cluster that is not formed yet.
import { describe, expect, it } from 'vitest';
import type { ObjectMeta } from '../../../../operator/kubernetes/object.ts';
import { findClaims, classifyClaims } from '../../../../operator/observe/find-claims.ts';
import type { FoundClaims } from '../../../../operator/observe/find-claims.ts';
import { findUnlabelled } from '../../../../operator/observe/find-unlabelled.ts';
import type { Claim, StatefulSet } from '../../../../operator/observe/kinds.ts';
import { memberStatefulSet } from '../../../../operator/resources/member-stateful-set.ts';
import { memberSelector } from '../../../../operator/resources/names.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';
import { ScriptedApi } from '../../../support/operator/scripted-api.ts';

const cluster = clusterWith();
const claim = (name: string, metadata: ObjectMeta = {}): Claim => ({ metadata: { name, uid: name, ...metadata } });
const labels = memberSelector('orders', 'orders-2');
const owner = (kind: string, name: string, controller = true) => ({
  ownerReferences: [{ apiVersion: 'v1', kind, name, uid: 'u', controller }],
});
const found = (one: Claim, of = cluster, sets: readonly StatefulSet[] = []): FoundClaims =>
  classifyClaims(of, sets, [one]);
/** `other`: the claim is a member's, or does not belong to the cluster. */
const kindOf = (...args: Parameters<typeof found>): string => {
  const { unlabelled, stray } = found(...args);
  return unlabelled.length > 0 ? 'unlabelled' : stray.length > 0 ? 'stray' : 'other';
};

describe('a volume claim', () => {
  it.each<readonly [string, Claim, string]>([
    ['of a member', claim('data-orders-2-0', { labels }), 'other'],
    ['without any label', claim('data-orders-2-0'), 'unlabelled'],
    [
      'without one of the labels',
      claim('data-orders-2-0', { labels: { 'graveyar.dev/cluster': 'orders' } }),
      'unlabelled',
    ],
    [
      'that is owned by a deleted StatefulSet',
      claim('data-orders-2-0', owner('StatefulSet', 'orders-2')),
      'unlabelled',
    ],
    ['that is being deleted', claim('data-orders-2-0', { deletionTimestamp: '2026-05-04T03:02:01Z' }), 'stray'],
    ['of another replica', claim('data-orders-2-1'), 'stray'],
    ['of a member with a large number', claim('data-orders-12-0'), 'stray'],
    ['with another name and the label', claim('restored', { labels }), 'stray'],
    ['with the annotation', claim('restored', { annotations: { 'graveyar.dev/cluster': 'orders' } }), 'stray'],
    ['that the cluster owned', claim('restored', owner('GraveyarCluster', 'orders', false)), 'stray'],
    ['of another cluster', claim('data-orders-2-1-0'), 'other'],
    ['of another program', claim('data-postgres-0'), 'other'],
    ['that another object controls', claim('data-orders-2-0', owner('Backup', 'daily')), 'other'],
  ])('%s', (_, one, expected) => {
    expect(kindOf(one)).toBe(expected);
  });

  it('that is a copy for a new cluster does not count', () => {
    const forked = clusterWith({ bootstrap: { fromVolumes: ['data-orders-2-0'] } });
    expect(kindOf(claim('data-orders-2-0'), forked)).toBe('other');
  });

  it('that an existing StatefulSet made for another replica does not count', () => {
    const set = memberStatefulSet(cluster, 'orders-2') as unknown as StatefulSet;
    expect(kindOf(claim('data-orders-2-1', { labels }), cluster, [set])).toBe('other');
    expect(kindOf(claim('data-orders-2-1', { labels }))).toBe('stray');
  });

  it('is found on any page of the list', async () => {
    const api = new ScriptedApi();
    const page = (items: readonly Claim[], continueToken: string | null) => ({
      items,
      resourceVersion: '1',
      continueToken,
    });
    const member = claim('data-orders-1-0', { labels: memberSelector('orders', 'orders-1') });
    api.lists = [page([member], 'more'), page([claim('data-orders-2-0'), claim('data-orders-3-1')], null)];
    const limits = { signal: new AbortController().signal };
    expect(await findClaims(api, cluster, [], limits)).toEqual({
      labelled: [member],
      unlabelled: [{ object: 'claim', member: 'orders-2', uid: 'data-orders-2-0' }],
      stray: ['data-orders-3-1'],
    });
  });
});

it('finds the unlabelled claim of a hibernating member, which has no StatefulSet', async () => {
  const api = new ScriptedApi();
  api.lists = [{ items: [claim('data-orders-2-0')], resourceVersion: '1', continueToken: null }];
  const members = [{ name: 'orders-2', id: '2', role: 'voter', healthy: false } as const];
  const asleep = { ...clusterWith({ hibernate: true }), status: { members } };
  const known = { cluster: {}, statefulSets: [], pods: [], claims: [], shared: [] };
  const { unlabelled } = await findUnlabelled(api, asleep, known, { signal: new AbortController().signal });
  expect(unlabelled).toMatchObject([{ object: 'claim', member: 'orders-2' }]);
});
