// Changes of the spec that do not affect the pod template: retention and size of volumes,
// annotations of Services, and the pause. With a real API server, the controllers of Kubernetes and
// expandable storage. The tests share a cluster of one member, and each continues where the last
// one ended.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PAUSED_ANNOTATION } from '../../../operator/api/graveyar-cluster.ts';
import type { KubernetesObject } from '../../tooling/kubernetes/kubernetes-api.ts';
import { startOperatedCluster } from '../../support/operator/operated-cluster.ts';
import type { OperatedCluster } from '../../support/operator/operated-cluster.ts';

/** The first run also builds the programs. */
const START_MILLIS = 45 * 60_000;
const PHASE_MILLIS = 2 * 60_000;
const TEST_MILLIS = 4 * PHASE_MILLIS;
const NAMESPACE = 'changes';
const soon = { timeout: PHASE_MILLIS, interval: 100 } as const;

/** The fields that are read here. */
interface Thing extends KubernetesObject {
  readonly metadata: KubernetesObject['metadata'] & {
    readonly generation?: number;
    readonly resourceVersion?: string;
    readonly ownerReferences?: readonly { readonly kind: string; readonly uid: string }[];
  };
  readonly spec: {
    readonly resources?: { readonly requests: { readonly storage: string } };
    readonly persistentVolumeClaimRetentionPolicy?: { readonly whenDeleted: string };
    readonly volumeClaimTemplates?: readonly { readonly spec: Thing['spec'] }[];
  };
  readonly status?: unknown;
}

describe('a change that does not affect the pod template:', () => {
  let operated: OperatedCluster;
  let { plane, node, cluster, actions } = {} as OperatedCluster;
  /** The id of the cluster whose volume was kept. */
  let keptCluster: string | undefined;

  beforeAll(async () => {
    operated = await startOperatedCluster(NAMESPACE, '127.77.3');
    ({ plane, node, cluster, actions } = operated);
  }, START_MILLIS);

  afterAll(() => operated.stop());

  const find = async (group: string, plural: string, name: string): Promise<Thing | null> =>
    (await plane.api.find(`${group}/namespaces/${NAMESPACE}/${plural}/${name}`)) as Thing | null;
  const get = async (...where: Parameters<typeof find>): Promise<Thing> => {
    const found = await find(...where);
    if (found === null) throw new Error(`there is no ${where.join(' ')}`);
    return found;
  };
  const statefulSet = (): Promise<Thing> => get('/apis/apps/v1', 'statefulsets', 'foo-1');
  const pod = (): Promise<Thing> => get('/api/v1', 'pods', 'foo-1-0');
  const claim = (): Promise<Thing> => get('/api/v1', 'persistentvolumeclaims', 'data-foo-1-0');
  const service = (): Promise<Thing> => get('/api/v1', 'services', 'foo-rw');
  const annotations = async (): Promise<Readonly<Record<string, string>>> =>
    (await service()).metadata.annotations ?? {};
  const settle = (): Promise<void> => expect.poll(() => cluster.unsettled(), soon).toBeNull();
  const createCluster = async (whenDeleted: 'Retain' | 'Delete'): Promise<void> => {
    await cluster.create(1, {
      storage: { size: '1Gi', storageClassName: 'elastic', whenDeleted },
      service: { annotations: { 'a.example/one': '1', 'a.example/two': '2' } },
    });
    await settle();
  };
  /** The kinds of the owners of the claim. */
  const owners = async (): Promise<string[]> =>
    ((await claim()).metadata.ownerReferences ?? []).map(({ kind }) => kind);

  it('a removed annotation disappears from the Service; those of others stay', { timeout: TEST_MILLIS }, async () => {
    await createCluster('Delete');
    const path = `/api/v1/namespaces/${NAMESPACE}/services/foo-rw`;
    await plane.api.patch(path, { metadata: { annotations: { 'cloud.example/address': 'there' } } });
    const { spec, metadata } = await service();
    await cluster.change({ service: { annotations: { 'a.example/one': null } } });
    await settle();
    expect(await annotations()).toMatchObject({ 'a.example/two': '2', 'cloud.example/address': 'there' });
    expect(await annotations()).not.toHaveProperty(['a.example/one']);
    await cluster.change({ service: { annotations: null, type: 'NodePort' } });
    await settle();
    expect(await annotations()).toHaveProperty(['cloud.example/address'], 'there');
    expect(await annotations()).not.toHaveProperty(['a.example/two']);
    expect((await service()).spec).toMatchObject({ type: 'NodePort' });
    await cluster.change({ service: { type: 'ClusterIP' } });
    await settle();
    expect(await service()).toMatchObject({ spec, metadata: { uid: metadata.uid } });
  });

  it('volumes grow while their pod runs', { timeout: TEST_MILLIS }, async () => {
    const before = { set: await statefulSet(), pod: await pod(), claim: await claim() };
    expect(await owners()).toEqual(['GraveyarCluster']);
    await cluster.change({ storage: { size: '2Gi' } });
    await settle();
    const after = { set: await statefulSet(), pod: await pod(), claim: await claim() };
    expect(after.pod.metadata.uid).toBe(before.pod.metadata.uid);
    expect(after.claim.metadata.uid).toBe(before.claim.metadata.uid);
    expect(after.claim).toMatchObject({ status: { phase: 'Bound', capacity: { storage: '2Gi' } } });
    expect(after.claim.metadata).not.toHaveProperty('deletionTimestamp');
    expect(after.set.metadata.uid).toBe(before.set.metadata.uid);
    expect((await cluster.get())?.status?.volumeSize).toBe('2Gi');
    await expect(cluster.change({ storage: { size: '1Gi' } })).rejects.toThrow(/a volume has reached 2Gi/);
  });

  it('a quota that would stop the growth is a warning in advance', { timeout: TEST_MILLIS }, async () => {
    const quotas = `/api/v1/namespaces/${NAMESPACE}/resourcequotas`;
    await plane.api.create(quotas, { metadata: { name: 'tight' }, spec: { hard: { 'requests.storage': '2500Mi' } } });
    await expect.poll(() => get('/api/v1', 'resourcequotas', 'tight'), soon).toHaveProperty('status.used');
    const warningWith = async (sizeMax: string | null): Promise<string | undefined> => {
      await cluster.change({ storage: { sizeMax } });
      await settle();
      return (await cluster.get())?.status?.conditions?.find(({ type }) => type === 'Warning')?.message;
    };
    expect(await warningWith('2500Mi')).toBe('there is no warning');
    expect(await warningWith('2501Mi')).toContain('exceeded quota: tight');
    expect((await claim()).spec.resources?.requests.storage).toBe('2Gi');
    expect(await warningWith(null)).toBe('there is no warning');
    await plane.api.delete(`${quotas}/tight`);
  });

  it('an impossible size blocks no other change and can be reverted', { timeout: TEST_MILLIS }, async () => {
    node.largestVolume = '3Gi';
    const messageOf = async (type: string): Promise<string | undefined> =>
      (await cluster.get())?.status?.conditions?.find((one) => one.type === type)?.message;
    const { uid } = (await pod()).metadata;
    await cluster.change({ storage: { size: '10Ti' } });
    await expect.poll(() => messageOf('Degraded'), soon).toMatch(/volume expansion is stuck.*set back to 2Gi/);
    await cluster.change({ settings: { logLevel: 'warn' } });
    await expect.poll(async () => (await pod()).metadata.uid, soon).not.toBe(uid);
    await cluster.change({ storage: { size: '2Gi' } });
    // The cluster settles once its volume is large enough, and warns until the request is lowered.
    await settle();
    await expect.poll(() => messageOf('Warning'), soon).toBe('there is no warning');
    // Kubernetes allows lowering a request only to more than the capacity of the volume.
    expect((await claim()).spec.resources?.requests.storage).toBe(String(2 * 1024 ** 3 + 1));
  });

  it('a paused cluster does not change, and catches up afterwards', { timeout: TEST_MILLIS }, async () => {
    const pause = (value: 'true' | null): Promise<unknown> =>
      plane.api.patch(`${cluster.path}/foo`, { metadata: { annotations: { [PAUSED_ANNOTATION]: value } } });
    const seen = async (): Promise<string> => {
      const { metadata, status } = (await cluster.get()) ?? {};
      const progress = status?.conditions?.find(({ type }) => type === 'Progressing');
      return `${progress?.reason} ${Number(metadata?.generation) - Number(status?.observedGeneration)}`;
    };
    const state = async (): Promise<unknown[]> => [
      (await statefulSet()).metadata.generation,
      (await service()).metadata.resourceVersion,
      (await pod()).metadata.uid,
      await owners(),
    ];
    await pause('true');
    await expect.poll(seen, soon).toBe('Paused 0');
    const [before, done] = [await state(), actions.length];
    await cluster.change({ storage: { whenDeleted: 'Retain' }, service: { annotations: { 'a.example/one': '1' } } });
    await expect.poll(seen, soon).toBe('Paused 0');
    // When the operator has observed the next change, it has finished reacting to the first one.
    await cluster.change({ settings: { logLevel: 'debug' } });
    await expect.poll(seen, soon).toBe('Paused 0');
    expect(await state()).toEqual(before);
    expect(new Set(actions.slice(done))).toEqual(new Set(['status']));

    await pause(null);
    await expect.poll(seen, soon).toBe('Settled 0');
    await settle();
    expect((await pod()).metadata.uid).not.toBe(before[2]);
    expect(await annotations()).toHaveProperty(['a.example/one'], '1');
    expect(await owners()).toEqual([]);
  });

  it('volumes stay when their StatefulSet is deleted by hand with Delete', { timeout: TEST_MILLIS }, async () => {
    await cluster.change({ storage: { whenDeleted: 'Delete' } });
    await settle();
    const before = { set: await statefulSet(), pod: await pod(), claim: await claim() };
    const { members } = (await cluster.get())?.status ?? {};
    await plane.api.delete(`/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/foo-1`);
    // The member returns with its data, and the garbage collector has had its turn.
    const uid = async (): Promise<string | undefined> => (await find('/api/v1', 'pods', 'foo-1-0'))?.metadata.uid;
    await expect.poll(async () => (await uid()) ?? before.pod.metadata.uid, soon).not.toBe(before.pod.metadata.uid);
    await settle();
    expect((await statefulSet()).metadata.uid).not.toBe(before.set.metadata.uid);
    expect((await claim()).metadata.uid).toBe(before.claim.metadata.uid);
    expect((await claim()).metadata).not.toHaveProperty('deletionTimestamp');
    expect((await cluster.get())?.status?.members?.map(({ id }) => id)).toEqual(members?.map(({ id }) => id));
  });

  it('a StatefulSet that an earlier version tied to its volume is untied', { timeout: TEST_MILLIS }, async () => {
    const path = `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/foo-1`;
    await plane.api.patch(path, { spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' } } });
    const policy = async (): Promise<string | undefined> =>
      (await statefulSet()).spec.persistentVolumeClaimRetentionPolicy?.whenDeleted;
    await expect.poll(policy, soon).toBe('Retain');
    await settle();
    await expect.poll(owners, soon).toEqual(['GraveyarCluster']);
  });

  it('volumes stay after the deletion with Retain', { timeout: TEST_MILLIS }, async () => {
    await cluster.change({ storage: { whenDeleted: 'Delete' } });
    await settle();
    expect(await owners()).toEqual(['GraveyarCluster']);
    await cluster.change({ storage: { whenDeleted: 'Retain' } });
    await settle();
    expect(await owners()).toEqual([]);
    const { uid } = (await claim()).metadata;
    keptCluster = (await cluster.get())?.status?.clusterId;
    await deleted();
    const kept = await claim();
    expect(kept.metadata.uid).toBe(uid);
    expect(kept.metadata).not.toHaveProperty('deletionTimestamp');
    // It has no owner with which Kubernetes could delete it.
    expect(kept.metadata.ownerReferences ?? []).toEqual([]);
  });

  it(
    'a new cluster continues with kept volumes, even if they have lost their labels',
    { timeout: TEST_MILLIS },
    async () => {
      const { uid, labels } = (await claim()).metadata;
      const none = Object.fromEntries(Object.keys(labels ?? {}).map((label) => [label, null]));
      await plane.api.patch(`/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims/data-foo-1-0`, {
        metadata: { labels: none },
      });
      const done = actions.length;
      await createCluster('Retain');
      expect((await claim()).metadata).toMatchObject({ uid, labels });
      expect((await cluster.get())?.status).toMatchObject({ clusterId: keptCluster, formed: true });
      expect(actions.slice(done)).not.toContain('bootstrap');
      expect(await owners()).toEqual([]);
    },
  );

  it('volumes are deleted with the cluster with Delete', { timeout: TEST_MILLIS }, async () => {
    await cluster.change({ storage: { whenDeleted: 'Delete' } });
    await settle();
    expect(await owners()).toEqual(['GraveyarCluster']);
    await deleted();
    await expect.poll(() => cluster.names('/api/v1', 'persistentvolumeclaims'), soon).toEqual([]);
    expect(actions.filter((kind) => kind === 'delete-claim')).toEqual([]);
  });

  /** Deletes the cluster, and waits until its members are gone. */
  async function deleted(): Promise<void> {
    await plane.api.delete(`${cluster.path}/foo`);
    const left = async (): Promise<string[]> => [
      ...(await cluster.names('/apis/apps/v1', 'statefulsets')),
      ...(await cluster.names('/api/v1', 'pods')),
    ];
    await expect.poll(left, soon).toEqual([]);
  }
});
