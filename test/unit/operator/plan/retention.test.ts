// What happens to volumes when their cluster is deleted: observed, planned and applied.
import { describe, expect, it } from 'vitest';
import { setClaimOwner, untieVolume } from '../../../../operator/apply/retention-actions.ts';
import type { KubernetesTarget } from '../../../../operator/apply/kubernetes-actions.ts';
import { ApiError } from '../../../../operator/kubernetes/api-error.ts';
import type { OwnerReference } from '../../../../operator/kubernetes/object.ts';
import type { ClusterObjects } from '../../../../operator/observe/cluster-objects.ts';
import type { StatefulSet } from '../../../../operator/observe/kinds.ts';
import { observeCluster } from '../../../../operator/observe/observe-cluster.ts';
import { claimName } from '../../../../operator/resources/names.ts';
import { memberStatefulSet } from '../../../../operator/resources/member-stateful-set.ts';
import { clusterWith } from '../../../support/operator/cluster-specs.ts';
import { ScriptedApi } from '../../../support/operator/scripted-api.ts';
import { NO_ANSWERS } from '../../../support/operator/no-answers.ts';
import { member, planned, silent, three } from '../../../stress/simulation/operator/plan-rows.ts';
import type { Scene, SceneMember } from '../../../stress/simulation/operator/scene.ts';

const toDelete = { resource: { whenDeleted: 'Delete' } } as const;
const goes = { claim: { ownedByCluster: true } } as const;
const kept = { claim: { kept: true } } as const;
/** As earlier versions left it with `Delete`. */
const tied = { statefulSet: { deletesVolume: true }, claim: { ownedByStatefulSet: true } } as const;

/** The planned maintenance, as short texts. */
const maintenanceOf = (scene: Scene): string[] =>
  planned(scene).maintenance.map((one) =>
    one.kind === 'set-claim-owner' ? `${one.owned ? 'own' : 'release'} ${one.claimUid}` : one.kind,
  );
const progressOf = (scene: Scene): string => {
  const found = planned(scene).status.conditions?.find(({ type }) => type === 'Progressing');
  return `${found?.status} ${found?.reason}: ${found?.message}`;
};

describe('the GraveyarCluster', () => {
  const all = ['own claim-foo-1', 'own claim-foo-2', 'own claim-foo-3'];
  const old = { statefulSet: { templateHash: 'old' }, pod: { templateHash: 'old' } };
  const mute = three.map((one): SceneMember => ({ ...one, ...silent }));
  const foreign = member(4, { ...kept, role: 'none', answers: 'foreign' });

  it.each<readonly [string, Scene, readonly string[]]>([
    ['owns all claims with Delete', { members: three, ...toDelete }, all],
    ['owns no claim with Retain', { members: [member(1), member(2, goes), member(3)] }, ['release claim-foo-2']],
    ['becomes the owner only once', { members: [member(1, goes), member(2)], ...toDelete }, [all[1] ?? '']],
    ['becomes the owner without a leader', { members: mute, leader: null, ...toDelete }, all],
    ['becomes the owner during an update', { members: three.map((one) => ({ ...one, ...old })), ...toDelete }, all],
    [
      'becomes the owner before the bootstrap',
      { members: [member(1, silent)], status: {}, ...toDelete },
      [all[0] ?? ''],
    ],
    ['owns adopted claims', { members: [member(1, kept)], ...toDelete }, [all[0] ?? '']],
    ['owns no claim before its adoption', { members: [member(1, kept)], status: {}, ...toDelete }, []],
    ['owns no kept claim of unknown content', { members: [member(1, { ...kept, ...silent })], ...toDelete }, []],
    ['owns no claim of another cluster', { members: [member(1, goes), foreign], ...toDelete }, []],
    ['owns no claim that is being deleted', { members: [member(1, { claim: { deleting: true } })], ...toDelete }, []],
    ['changes nothing while it is paused', { members: three, resource: { whenDeleted: 'Delete', paused: true } }, []],
    [
      'changes nothing while it is being deleted',
      { members: three, resource: { whenDeleted: 'Delete', deleting: true } },
      [],
    ],
    [
      'takes the claims over from StatefulSets',
      { members: [member(1, tied)], ...toDelete },
      ['untie-volume', 'own claim-foo-1'],
    ],
  ])('%s', (_, scene, expected) => {
    expect(maintenanceOf(scene).filter((one) => !/^(label|flag)-/.test(one))).toEqual(expected);
  });

  it('is Progressing until all claims have the right owners', () => {
    const message = (names: string, policy = 'Delete'): string =>
      `True UpdatingRetention: applying storage.whenDeleted ${policy} to the volumes of ${names}`;
    expect(progressOf({ members: three, ...toDelete })).toBe(message('foo-1, foo-2, foo-3'));
    expect(progressOf({ members: [member(1, goes), member(2, goes), member(3)], ...toDelete })).toBe(message('foo-3'));
    expect(progressOf({ members: three.map((one) => ({ ...one, ...goes })), ...toDelete })).toMatch(/^False Settled/);
    expect(progressOf({ members: [member(1), member(2, tied), member(3)] })).toBe(message('foo-2', 'Retain'));
    const followed = member(2, { claim: tied.claim });
    expect(progressOf({ members: [member(1), followed, member(3)] })).toBe(message('foo-2', 'Retain'));
    expect(progressOf({ members: three })).toMatch(/^False Settled/);
  });

  it('reports the change as pending while it is paused', () => {
    const scene: Scene = { members: three, resource: { whenDeleted: 'Delete', paused: true } };
    expect(progressOf(scene)).toMatch(/^False Paused: .*; pending: applying storage.whenDeleted Delete/);
  });
});

const cluster = clusterWith();
const owner = (kind: string, name: string, uid = 'u'): OwnerReference => ({ apiVersion: 'v1', kind, name, uid });
const own = owner('GraveyarCluster', 'orders', cluster.metadata.uid);

/** The API objects of one member. */
function objectsOf(ownerReferences: readonly OwnerReference[] = [], whenDeleted = 'Retain'): ClusterObjects {
  const set = memberStatefulSet(cluster, 'orders-1');
  const { metadata } = set;
  const named = { name: claimName('orders-1'), namespace: 'shop', labels: metadata.labels };
  const statefulSet = {
    ...set,
    metadata: { ...metadata, uid: 's', resourceVersion: '7' },
    spec: { ...set.spec, persistentVolumeClaimRetentionPolicy: { whenDeleted } },
  } as unknown as StatefulSet;
  const claim = { metadata: { ...named, uid: 'c', resourceVersion: '8', ownerReferences } };
  return { cluster, statefulSets: [statefulSet], pods: [], claims: [claim], shared: [] };
}

describe('an observed', () => {
  it('StatefulSet deletes its volume only with that policy', () => {
    expect(
      memberStatefulSet(clusterWith({ storage: { size: '1Gi', whenDeleted: 'Delete' } }), 'orders-1'),
    ).toMatchObject({
      spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain', whenScaled: 'Retain' } },
    });
    for (const policy of ['Retain', 'Delete']) {
      const { statefulSets } = observeCluster(cluster, objectsOf([], policy), NO_ANSWERS);
      expect(statefulSets[0]?.deletesVolume).toBe(policy === 'Delete');
    }
  });

  it.each([
    ['without an owner', [], false, false],
    ['of the cluster', [own], false, true],
    ['of an earlier cluster of the same name', [{ ...own, uid: 'earlier' }], false, false],
    ['of its StatefulSet', [owner('StatefulSet', 'orders-1')], true, false],
    ['of both', [owner('StatefulSet', 'orders-1'), own], true, true],
    ['of something else', [owner('Backup', 'daily')], false, false],
  ] as const)('claim depends on its owners: %s', (_, owners, ownedByStatefulSet, ownedByCluster) => {
    const [claim] = observeCluster(cluster, objectsOf(owners), NO_ANSWERS).claims;
    expect(claim).toMatchObject({ ownedByStatefulSet, ownedByCluster });
  });
});

describe('the retention of a volume is applied', () => {
  const targetOf = (api: ScriptedApi, objects: ClusterObjects): KubernetesTarget => {
    for (const one of [...objects.statefulSets, ...objects.claims]) {
      api.objects.set(`shop/${one.metadata?.name ?? ''}`, one);
    }
    const limits = { signal: new AbortController().signal };
    return { api, cluster, objects, limits, updateCache: () => undefined };
  };
  const untie = (api: ScriptedApi, statefulSetUid = 's'): Promise<void> =>
    untieVolume(targetOf(api, objectsOf()), { kind: 'untie-volume', member: 'orders-1', statefulSetUid });
  const setOwner = (api: ScriptedApi, owned: boolean, owners: readonly OwnerReference[] = []): Promise<void> =>
    setClaimOwner(targetOf(api, objectsOf(owners)), {
      ...{ kind: 'set-claim-owner', member: 'orders-1', claimUid: 'c', owned },
    });

  it('to one field of the observed StatefulSet', async () => {
    const api = new ScriptedApi();
    await untie(api);
    const spec = { persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain' } };
    expect(api.calls).toEqual([`patch ${JSON.stringify({ metadata: { uid: 's', resourceVersion: '7' }, spec })}`]);
  });

  it('to the owners of the observed claim, without changing other owners', async () => {
    const backup = owner('Backup', 'daily');
    const earlier = { ...own, uid: 'earlier' };
    for (const owned of [true, false]) {
      const api = new ScriptedApi();
      await setOwner(api, owned, [backup, earlier]);
      const added = { ...own, apiVersion: 'graveyar.dev/v1alpha1', controller: false, blockOwnerDeletion: false };
      const metadata = { uid: 'c', resourceVersion: '8', ownerReferences: owned ? [backup, added] : [backup] };
      expect(api.calls).toHaveLength(1);
      expect(JSON.parse(api.calls[0]?.replace('patch ', '') ?? '')).toEqual({ metadata });
    }
  });

  it('not to objects that were deleted or changed', async () => {
    const api = new ScriptedApi();
    await untie(api, 'another');
    expect(api.calls).toEqual([]);
    for (const code of ['NOT_FOUND', 'CONFLICT'] as const) {
      api.failure = new ApiError(code, 'so it is');
      await untie(api);
      await setOwner(api, true);
    }
    api.failure = new ApiError('FORBIDDEN', 'so it is');
    await expect(untie(api)).rejects.toThrow('so it is');
    await expect(setOwner(api, true)).rejects.toThrow('so it is');
  });
});
