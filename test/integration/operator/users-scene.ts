/**
 * The reconciler of users between an in-memory API server and a real server with TLS and users.
 * Both share a clock that tests can advance.
 */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { onTestFinished } from 'vitest';
import type { ClusterSpecInput } from '../../../operator/api/cluster-spec.ts';
import type { GraveyarCluster } from '../../../operator/api/graveyar-cluster.ts';
import { USER_KIND } from '../../../operator/api/users/graveyar-user.ts';
import { ApiError } from '../../../operator/kubernetes/api-error.ts';
import { EventRecorder } from '../../../operator/kubernetes/event-recorder.ts';
import type { Kind } from '../../../operator/kubernetes/kind.ts';
import { keyOf } from '../../../operator/kubernetes/object.ts';
import type { KubernetesObject, ObjectRef } from '../../../operator/kubernetes/object.ts';
import { ClusterCaches } from '../../../operator/observe/cluster-caches.ts';
import type { Pod, Secret } from '../../../operator/observe/kinds.ts';
import { MemberTlsSource } from '../../../operator/observe/members/member-tls.ts';
import { textIn } from '../../../operator/observe/read-secret.ts';
import { clusterLabels, LABEL } from '../../../operator/resources/names.ts';
import { adminSecret, certificateSecret, operatorSecret } from '../../../operator/resources/secrets.ts';
import { UserCaches } from '../../../operator/declared/user-caches.ts';
import type { UserObject } from '../../../operator/declared/user-caches.ts';
import { UserReconciler } from '../../../operator/declared/user-reconciler.ts';
import { createAuthority, issueCertificate } from '../../../src/runtime/certificates/issue-certificate.ts';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { Credentials } from '../../../src/client/index.ts';
import { readKeys } from '../../../src/jobs/webhooks/secrets.ts';
import { Webhooks } from '../../../src/jobs/webhooks/webhooks.ts';
import { defined } from '../../../src/lib/assert.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { parseDestination } from '../../../src/runtime/net/destinations.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { createWebhookMetrics } from '../../../src/runtime/telemetry/metrics/consumer-group-metrics.ts';
import { MetricsRegistry } from '../../../src/runtime/telemetry/metrics/metrics-registry.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/eventually.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { clusterWith } from '../../support/operator/cluster-specs.ts';
import { ScriptedApi } from '../../support/operator/scripted-api.ts';

const PERIOD = { from: new Date(Date.now() - 3_600_000), until: new Date(Date.now() + 90 * 24 * 3_600_000) };

/** A new authority. */
export const newAuthority = (): ReturnType<typeof createAuthority> =>
  createAuthority({ name: randomUUID(), ...PERIOD });

const AUTHORITY = newAuthority();
const HOSTS = ['localhost', '*.orders-peers.shop.svc', '*.orders-peers.mall.svc'];
const PAIR = issueCertificate(AUTHORITY, { name: 'orders', hosts: HOSTS, purposes: ['server'], ...PERIOD });

/** Follows RFC 7386 in patches. */
class MergingApi extends ScriptedApi {
  override async patch<T extends KubernetesObject>(kind: Kind<T>, ref: ObjectRef, patch: unknown): Promise<T> {
    return this.replace(kind, merged(await this.get(kind, ref), patch) as T);
  }
}

function merged(target: unknown, patch: unknown): unknown {
  if (typeof patch !== 'object' || patch === null || Array.isArray(patch)) return patch;
  const before = (target ?? {}) as Record<string, unknown>;
  const changed = Object.entries(patch).map(([key, value]) => [key, merged(before[key], value)] as const);
  const all = Object.entries({ ...before, ...Object.fromEntries(changed) });
  return Object.fromEntries(all.filter(([, value]) => value !== null));
}

/** The cluster `shop/orders`, and its users. It ends with the test. */
export class UsersScene {
  readonly api = new MergingApi();
  /** How many seconds the clocks of the operator and of the store are wrong. */
  skew = { operator: 0, store: 0 };
  #aheadMillis = 0;
  #version = 1_000;
  #address = '';
  #status = {};
  #ref = { namespace: 'shop', name: 'orders' };
  #spec: Partial<ClusterSpecInput> = { security: { mode: 'Required' } };
  readonly #ended = new AbortController();
  readonly #clock: Clock = {
    ...this.#clockOf('operator'),
    monotonicMillis: () => systemClock.monotonicMillis() + this.#aheadMillis,
  };
  readonly #world = { api: this.api, clock: this.#clock, logger: silentLogger, random: () => 0 };
  readonly #watching = { ...this.#world, namespaces: null, changed: () => undefined };
  #caches = new ClusterCaches(this.#watching);
  readonly #resources = new Map<string, UserObject>();
  #audit: readonly unknown[] = [];
  #users = new UserCaches(this.#watching);
  #reconciler = this.#newReconciler();

  /** With `beside`, the cluster is `mall/orders`, and has the store of that scene. */
  static async start(spec: Partial<ClusterSpecInput>, beside?: UsersScene): Promise<UsersScene> {
    const scene = new UsersScene();
    onTestFinished(() => {
      scene.#ended.abort(new Error('the test is over'));
    });
    if (beside === undefined) await scene.replaceStore();
    else [scene.#address, scene.#ref] = [beside.#address, { namespace: 'mall', name: 'orders' }];
    scene.changeCluster(spec);
    scene.setPod({});
    const cluster = scene.#cluster();
    scene.put(operatorSecret(cluster, 'unused'));
    scene.setPassword(ADMIN.password);
    scene.trust('');
    await scene.restartOperator();
    return scene;
  }

  /** How many calls the store has audited. */
  get audited(): number {
    return this.#audit.length;
  }

  /** Starts an empty store in place of the current one. */
  async replaceStore(): Promise<void> {
    const current = { cert: Buffer.from(PAIR.certificate), key: Buffer.from(PAIR.key), ca: null };
    const tls = { current, onChange: () => () => undefined };
    const { path, remove } = await temporaryDirectory();
    onTestFinished(remove);
    const keyFile = `${path}/key`;
    writeFileSync(keyFile, 'k'.repeat(32));
    const allowed = [defined(parseDestination('localhost'), 'a destination')];
    const network = { allowed, environment: {}, clock: systemClock, names: { directory: path, servers: [] } };
    const store = { identity: { clusterId: 'c', lineage: 'first' } };
    const parts = {
      network,
      readKeys: () => readKeys(keyFile),
      store,
      observer: createWebhookMetrics(new MetricsRegistry()),
      connectionsMax: 100,
    };
    const service = await startSecured(
      { tls },
      { clock: this.#clockOf('store') },
      {},
      (access) => new Webhooks({ ...parts, access }),
    );
    ({ address: this.#address, audit: this.#audit } = service);
  }

  /** Starts an operator that remembers nothing. `isListed`: whether it can list the resources. */
  async restartOperator(isListed = true): Promise<void> {
    const items = [...this.#resources.values()].filter(({ kind }) => kind === USER_KIND);
    // Only users are listed, as if the other definitions were missing. The scene adds the rest.
    this.api.lists = [{ items, resourceVersion: '1', continueToken: null }, new ApiError('NOT_FOUND', 'no definition')];
    this.#users = new UserCaches(this.#watching);
    this.#reconciler = this.#newReconciler();
    if (!isListed) return;
    void this.#users.run(this.#ended.signal);
    await eventually('the list of users', () => this.#users.isSynced);
    for (const resource of this.#resources.values()) this.#users.put(resource);
  }

  /** Changes top-level fields of the spec. */
  changeCluster(spec: Partial<ClusterSpecInput>, annotations: Record<string, string> = {}): void {
    this.#spec = { ...this.#spec, ...spec };
    const cluster = this.#cluster();
    const changed = { ...cluster, metadata: { ...cluster.metadata, ...this.#next(), annotations } };
    this.put(changed);
    this.#caches.put({ cluster: changed });
  }

  /** Removes the cluster while no operator runs. */
  async uninstall({ keepsClaims }: { keepsClaims: boolean }): Promise<void> {
    this.#caches = new ClusterCaches(this.#watching);
    const metadata = { ...this.#ref, labels: clusterLabels('orders'), ...this.#next() };
    if (keepsClaims) this.#caches.put({ claims: [{ metadata }] });
    await this.restartOperator();
  }

  /** Changes the only pod. */
  setPod({ isReady = true, args = ['--tls-certificate=tls.crt'] }): void {
    const member = this.#spec.storage?.cql === undefined ? { [LABEL.member]: 'orders-1' } : {};
    const pod: Pod = {
      metadata: { ...this.#ref, name: 'pod', labels: { ...clusterLabels('orders'), ...member }, ...this.#next() },
      spec: { containers: [{ name: 'graveyar', args }] },
      status: { conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }] },
    };
    this.#caches.put({ pods: [pod] });
  }

  /** Changes the admin Secret, but not the store. */
  setPassword(password: string): void {
    this.put(adminSecret(this.#cluster(), password));
  }

  /** Adds an authority, in PEM, to the members' bundle. */
  trust(authority: string): void {
    this.put(certificateSecret(this.#cluster(), PAIR, AUTHORITY.certificate + authority));
  }

  /** Stores an object as somebody else would. */
  put(object: Secret): void {
    const { namespace = '', name = '' } = object.metadata ?? {};
    this.api.objects.set(keyOf({ namespace, name }), object);
  }

  /** Creates or changes the GraveyarUser `<namespace>/app`, whose Secret is `store`. */
  ask(namespace: string, spec: object, metadata: object = {}): void {
    this.declare(USER_KIND, namespace, 'app', { secretName: 'store', ...spec }, metadata);
  }

  /** Creates or changes a resource. Its name must be unique among all kinds. */
  declare(kind: string, namespace: string, name: string, spec: object, metadata: object = {}): void {
    const before = this.#resources.get(`${namespace}/${name}`);
    const resource = {
      ...before,
      kind,
      metadata: { namespace, name, uid: randomUUID(), ...before?.metadata, ...metadata, ...this.#next() },
      spec: { cluster: this.#ref, ...spec },
    };
    this.#resources.set(`${namespace}/${name}`, resource);
    this.put(resource);
    this.#users.put(resource);
  }

  /** Deletes a resource while no operator runs. A user's Secret stays. */
  async withdraw(namespace: string, name = 'app'): Promise<void> {
    this.#resources.delete(`${namespace}/${name}`);
    await this.restartOperator();
  }

  /** Reconciles once, after this time. */
  async reconcile(afterSeconds = 0): Promise<void> {
    this.#aheadMillis += afterSeconds * 1000;
    const { signal } = this.#ended;
    await this.#reconciler.reconcile(keyOf(this.#ref), this.#ref, { signal, stopping: signal });
    for (const key of this.#resources.keys()) {
      const stored = defined(this.api.objects.get(key), 'the resource') as UserObject;
      // The API server of this scene counts its versions from 1.
      const user = { ...stored, metadata: { ...stored.metadata, resourceVersion: String(++this.#version) } };
      this.#resources.set(key, user);
      this.put(user);
      this.#users.put(user);
    }
  }

  /** The status, with the fields of its condition Ready. */
  status(namespace: string, name = 'app'): object {
    const { status } = defined(this.#resources.get(`${namespace}/${name}`), 'the resource');
    const isStalled = status?.conditions?.some((one) => one.type === 'Stalled' && one.status === 'True');
    return { ...status, ...status?.conditions?.[0], isStalled };
  }

  /** Why a revocation is overdue. Records the hash in the status, as the other reconciler does. */
  overdue(): string | null {
    const { hash, overdue } = this.#reconciler.accessOf(keyOf(this.#ref), this.#cluster());
    this.#status = hash === null ? {} : { accessHash: hash };
    const { cluster } = defined(this.#caches.objectsOf(this.#ref), 'the cluster');
    const metadata = { ...cluster.metadata, resourceVersion: String(++this.#version) };
    this.#caches.put({ cluster: { ...cluster, metadata, status: this.#status } });
    return overdue;
  }

  /** The keys of the user's Secret; null: there is none. */
  secret(namespace: string): Record<string, string> | null {
    const secret: Secret | undefined = this.api.objects.get(`${namespace}/store`);
    if (secret === undefined) return null;
    return Object.fromEntries(Object.keys(secret.data ?? {}).map((key) => [key, textIn(secret, key)]));
  }

  /** A client with the token that the user's Secret has now. */
  application(namespace: string): GraveyarClient {
    return this.client({ token: defined(this.secret(namespace)?.['token'], 'a token') });
  }

  client(credentials: Credentials = ADMIN): GraveyarClient {
    const tls = { ca: Buffer.from(AUTHORITY.certificate), serverName: 'localhost' };
    const client = new GraveyarClient(this.#address, { tls, credentials, discover: false });
    onTestFinished(() => client.close());
    return client;
  }

  #clockOf(who: keyof UsersScene['skew']): Clock {
    const nowMicros = (): number => systemClock.nowMicros() + this.#aheadMillis * 1000 + this.skew[who] * 1e6;
    return { ...systemClock, nowMicros };
  }

  #cluster(): GraveyarCluster {
    return { ...clusterWith(this.#spec, this.#ref.name, this.#ref.namespace), status: this.#status };
  }

  #next(): { resourceVersion: string; generation: number } {
    return { resourceVersion: String(++this.#version), generation: this.#version };
  }

  #newReconciler(): UserReconciler {
    const options = {
      ...this.#world,
      caches: this.#caches,
      tls: new MemberTlsSource(this.api, this.#clock),
      recorder: new EventRecorder({ ...this.#world, component: 'test', instance: 'test' }, this.#ended.signal),
      observer: { acted: () => undefined },
      assertLeading: () => undefined,
      addressOf: () => this.#address,
      changeMillis: 30_000,
    };
    return new UserReconciler(options, this.#users);
  }
}
