// The operator cannot use an object, a Secret or the store's users: the status says why. And it
// takes no step on the word of its caches alone.
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { ClusterSpecInput } from '../../../../operator/api/cluster-spec.ts';
import type { ClusterStatus } from '../../../../operator/api/cluster-status.ts';
import { API_GROUP_VERSION, KIND, PAUSED_ANNOTATION } from '../../../../operator/api/graveyar-cluster.ts';
import { Reconciler } from '../../../../operator/controller/reconciler.ts';
import type { AppliedAccess, ReconcileResult } from '../../../../operator/controller/reconciler.ts';
import { EventRecorder } from '../../../../operator/kubernetes/event-recorder.ts';
import type { Kind } from '../../../../operator/kubernetes/kind.ts';
import type { KubernetesObject, ObjectRef } from '../../../../operator/kubernetes/object.ts';
import { ClusterCaches } from '../../../../operator/observe/cluster-caches.ts';
import { ClusterSecrets } from '../../../../operator/observe/cluster-secrets.ts';
import { clusterKind } from '../../../../operator/observe/kinds.ts';
import { MemberPool } from '../../../../operator/observe/members/member-pool.ts';
import { MemberTlsSource } from '../../../../operator/observe/members/member-tls.ts';
import { MissingPods } from '../../../../operator/observe/missing-pods.ts';
import { OptionalSecrets } from '../../../../operator/observe/optional-secrets.ts';
import { podAddress } from '../../../../operator/observe/members/query-members.ts';
import { validCluster } from '../../../../operator/resources/additions/valid-spec.ts';
import { silentLogger as logger } from '../../../../src/runtime/telemetry/logger.ts';
import { MINIMAL_CQL, MINIMAL_SPEC } from '../../../support/operator/cluster-specs.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { ScriptedApi } from '../../../support/operator/scripted-api.ts';

const ref = { namespace: 'shop', name: 'orders' };
const { signal } = new AbortController();
const BEFORE = { clusterId: 'c1', formed: true, replicas: 3 };

/** It keeps only the cluster and its Secrets, because other objects share their names. */
class Api extends ScriptedApi {
  readonly applied: KubernetesObject[] = [];

  override apply<T extends KubernetesObject>(kind: Kind<T>, object: T): Promise<T> {
    this.applied.push(object);
    return kind.kind === KIND || kind.kind === 'Secret' ? super.apply(kind, object) : Promise.resolve(object);
  }

  override get<T extends KubernetesObject>(kind: Kind<T>, at: ObjectRef): Promise<T> {
    return super.get(kind, kind.kind === 'Secret' ? at : { ...at, name: 'none' });
  }
}

let api: Api;
let access: AppliedAccess;
let change: (spec: Partial<ClusterSpecInput>, status?: ClusterStatus) => Promise<void>;
let reconcile: () => Promise<ReconcileResult>;

const statusNow = (): ClusterStatus => api.objects.get('shop/orders')?.status ?? {};

beforeEach(async () => {
  api = new Api();
  access = { hash: null, overdue: null };
  const clock = new ManualClock();
  const world = { api, clock, random: () => 0.5, logger };
  const caches = new ClusterCaches({ ...world, namespaces: null, relistMillis: 1000, changed: () => undefined });
  let generation = 7;
  change = async (spec, status = statusNow()) => {
    const object = await api.apply<KubernetesObject>(clusterKind, {
      apiVersion: API_GROUP_VERSION,
      kind: KIND,
      metadata: { ...ref, uid: 'u1', generation: generation++ },
      spec: { ...MINIMAL_SPEC, ...spec },
      status,
    });
    caches.put({ cluster: object });
  };
  await change({ resources: { requests: { cpu: -1 } } }, BEFORE);
  const reconciler = new Reconciler({
    ...world,
    caches,
    pool: new MemberPool(1000),
    tls: new MemberTlsSource(api, clock),
    secrets: new ClusterSecrets(api, clock),
    optionalSecrets: new OptionalSecrets(api, clock),
    accessOf: () => access,
    missingPods: new MissingPods(api, clock),
    recorder: new EventRecorder({ ...world, component: 'operator', instance: 'test' }, signal),
    observer: { acted: () => undefined },
    assertLeading: () => undefined,
    addressOf: podAddress,
    statusMillis: 1000,
    changeMillis: 1000,
  });
  reconcile = () => reconciler.reconcile('shop/orders', ref, { signal, stopping: signal });
});

it('an invalid object gets conditions that name the field, and keeps the rest of its status', async () => {
  expect(await reconcile()).toMatchObject({ kind: 'done', stepped: false });
  const status = api.objects.get('shop/orders')?.status;
  expect(status).toMatchObject({
    ...BEFORE,
    observedGeneration: 7,
    conditions: [
      { type: 'Available', status: 'Unknown', reason: 'InvalidObject' },
      { type: 'Progressing', status: 'False', reason: 'InvalidObject' },
      { type: 'Degraded', status: 'True', reason: 'InvalidObject' },
      { type: 'Ready', status: 'False', reason: 'InvalidObject' },
      { type: 'Reconciling', status: 'False', reason: 'InvalidObject' },
      { type: 'Stalled', status: 'True', reason: 'InvalidObject' },
    ],
  });
  expect(JSON.stringify(status)).toContain('spec.resources.requests.cpu');
});

it('an invalid object is not written again while nothing changes', async () => {
  await reconcile();
  const writes = (): number => api.calls.filter((call) => call === 'replace').length;
  expect(writes()).toBe(1);
  expect(await reconcile()).toMatchObject({ kind: 'done' });
  expect(writes()).toBe(1);
});

describe.each([
  ['volumes', { size: '1Gi' }],
  ['a database', { cql: MINIMAL_CQL }],
])('an invalid setting of a cluster over %s', (_, storage) => {
  const valid = { storage, security: { mode: 'Required' }, config: { audit: 'appends' } } as const;
  const degraded = (): unknown => statusNow().conditions?.find(({ type }) => type === 'Degraded');

  it.each<Partial<ClusterSpecInput>>([{ config: { audit: 'apends' } }, { security: { mode: 'Preferred' } }])(
    'is reported and not rolled out, while certificates and objects are repaired: %j',
    async (mistake) => {
      await change(valid);
      await reconcile();
      await change({ ...valid, ...mistake, image: { reference: 'graveyar_db:2' } });
      api.objects.delete('shop/orders-tls');
      api.applied.length = 0;
      await reconcile();
      await reconcile();
      expect(degraded()).toMatchObject({ status: 'True', reason: 'InvalidObject', observedGeneration: 9 });
      expect(JSON.stringify(degraded())).toContain('audit');
      expect(api.objects.has('shop/orders-tls')).toBe(true);
      expect(api.applied.map(({ kind }) => kind)).toContain('Service');
      expect(JSON.stringify(api.applied)).not.toMatch(/apends|tls-optional|graveyar_db:2/);
      await change(valid);
      await reconcile();
      expect(degraded()).not.toMatchObject({ reason: 'InvalidObject' });
    },
  );

  it('does not hold back the number of members, access, or the policy for volumes', async () => {
    await change({ ...valid, access: [{ namespaces: ['billing'], grants: [] }] });
    await reconcile();
    await change({
      ...valid,
      config: { audit: 'apends' },
      replicas: 5,
      storage: { ...storage, whenDeleted: 'Delete' },
    });
    const { spec } = validCluster(api.objects.get('shop/orders')).cluster;
    expect(spec).toMatchObject({ config: valid.config, replicas: 5, storage: { whenDeleted: 'Delete' } });
    expect(spec.access).toBeUndefined();
  });

  it('keeps a new cluster from starting', async () => {
    api.lists = [{ items: [], resourceVersion: '1', continueToken: null }];
    await change(valid, {});
    await reconcile();
    await change({ ...valid, config: { audit: 'apends' } });
    api.applied.length = 0;
    await reconcile();
    expect([degraded(), api.applied]).toMatchObject([{ reason: 'InvalidObject' }, []]);
  });
});

describe.each([{ size: '1Gi' }, { cql: MINIMAL_CQL }])('the status of a cluster over %j', (storage) => {
  const message = (type: string): string | undefined =>
    statusNow().conditions?.find((one) => one.type === type)?.message;

  it('names missing Secrets, and those of the backup only in Archiving', async () => {
    const backup = { target: 's3://b', credentialsSecretName: 's3' };
    await change({ storage, backup, envFrom: [{ secretRef: { name: 'proxy' } }] });
    await reconcile();
    expect(message('Archiving')).toContain('Secret s3 (backup.credentialsSecretName) does not exist');
    expect(message('Degraded')).toContain('Secret proxy (envFrom) does not exist');
    expect(message('Degraded')).not.toContain('Secret s3');
    expect(statusNow().optionalSecrets?.awaited).toEqual(['s3', 'proxy']);
  });

  it('shows an overdue revocation until it is done', async () => {
    await change({ storage });
    access = { hash: 'a', overdue: 'wrong password' };
    await reconcile();
    expect(message('Ready')).toMatch(/may still be valid.*wrong password/);
    expect(statusNow().accessHash).toBe('a');
    access = { hash: null, overdue: null };
    await reconcile();
    expect(JSON.stringify(statusNow())).not.toMatch(/wrong password|accessHash/);
  });
});

it.each([
  { paused: 'false', created: 1 },
  { paused: 'true', created: 0 },
])('a step is planned again from live objects, where paused is $paused', async ({ paused, created }) => {
  api.lists = [{ items: [], resourceVersion: '1', continueToken: null }];
  await change({ storage: { size: '1Gi' }, security: { mode: 'Disabled' } }, {});
  const cached = api.objects.get('shop/orders');
  const live = { ...cached, metadata: { ...cached?.metadata, annotations: { [PAUSED_ANNOTATION]: paused } } };
  const get = api.get.bind(api);
  vi.spyOn(api, 'get').mockImplementation((kind, at) => (kind.kind === KIND ? Promise.resolve(live) : get(kind, at)));
  expect(await reconcile()).toMatchObject({ kind: 'done' });
  expect(api.applied.filter(({ kind }) => kind === 'StatefulSet')).toHaveLength(created);
});
