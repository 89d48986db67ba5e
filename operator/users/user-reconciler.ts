/**
 * Reconciles all GraveyarUsers of one cluster, and writes their status. It remembers only what it
 * saw last, which affects when it compares the store again.
 */
import { isDeepStrictEqual } from 'node:util';
import { UnauthenticatedError } from '../../src/client/errors.ts';
import { InvariantViolation } from '../../src/lib/assert.ts';
import { errorMessage } from '../../src/lib/error-message.ts';
import { isPaused } from '../api/graveyar-cluster.ts';
import type { Outcome, ReconcilerOptions, ReconcileSignals } from '../controller/reconciler.ts';
import type { CallLimits } from '../kubernetes/kubernetes-api.ts';
import { time } from '../kubernetes/micro-time.ts';
import type { ObjectRef } from '../kubernetes/object.ts';
import type { ClusterObjects } from '../observe/cluster-objects.ts';
import { usesTls } from '../observe/members/query-members.ts';
import { validCluster } from '../resources/additions/valid-spec.ts';
import { isSecured } from '../resources/security.ts';
import { openStore, readyPods } from './open-store.ts';
import type { StoreAccess } from './open-store.ts';
import { StoreUsers } from './store-users.ts';
import { syncUsers } from './sync-users.ts';
import { userKind } from './user-caches.ts';
import type { UserCaches, UserObject } from './user-caches.ts';
import { userStatusOf } from './user-status.ts';
import type { UserResult } from './user-status.ts';

/** The parts that it shares with the reconciler of clusters. */
export type UserReconcilerOptions = StoreAccess &
  Pick<ReconcilerOptions, 'caches' | 'tls' | 'recorder' | 'clock' | 'logger' | 'observer' | 'assertLeading'>;

/** How soon a new authority is copied. Applications must have it before members use it. */
const POLL_MILLIS = 10_000;
/** How soon changes in the store and of users' Secrets are noticed. */
const SYNC_MILLIS = 60_000;
const DONE: Outcome = { kind: 'done', stepped: false, requeueAfterMillis: POLL_MILLIS };

/** Reconciles the users of clusters, each cluster by one call at a time. */
export class UserReconciler {
  readonly #options: UserReconcilerOptions;
  readonly #users: UserCaches;
  /** By cluster. `dueAt` is in milliseconds since the epoch. */
  readonly #synced = new Map<string, { readonly inputs: string; readonly dueAt: number }>();

  constructor(options: UserReconcilerOptions, users: UserCaches) {
    this.#users = users;
    this.#options = options;
  }

  /** Rejects if a status cannot be written, with LeaseLost, and with the signal's reason. */
  async reconcile(key: string, ref: ObjectRef, { signal }: ReconcileSignals): Promise<Outcome> {
    const { caches, assertLeading, logger, observer } = this.#options;
    if (!this.#users.isSynced) return DONE;
    const limits = (): CallLimits => {
      assertLeading();
      signal.throwIfAborted();
      return { signal };
    };
    const [objects, own] = [caches.objectsOf(ref), this.#users.usersOf(key)];
    const results = new Map<UserObject, UserResult>();
    if (objects === null) {
      this.#synced.delete(key);
      const message = `there is no GraveyarCluster ${key} in the namespaces that this operator manages`;
      for (const user of own) await this.#report(user, { reason: 'ClusterNotFound', message }, limits());
      return { kind: 'gone' };
    }
    try {
      await this.#sync(key, objects, own, results, limits);
    } catch (error) {
      limits();
      if (error instanceof InvariantViolation) throw error;
      if (own.length > 0) observer.acted('sync-users', 'failed');
      logger[own.length > 0 ? 'warn' : 'debug']('cannot reconcile the users of the cluster', { cluster: key, error });
      const message = `nothing is issued, renewed or revoked in GraveyarCluster ${key} now: ${errorMessage(error)}`;
      for (const user of own) if (!results.has(user)) results.set(user, { reason: 'ClusterUnavailable', message });
    }
    for (const [user, result] of results) {
      await this.#report(user, result, limits()).catch((error: unknown) => {
        this.#synced.delete(key);
        throw error;
      });
    }
    return DONE;
  }

  /** Leaves `results` empty if nothing has changed and nothing is due. */
  async #sync(
    key: string,
    { cluster: object, pods }: ClusterObjects,
    own: readonly UserObject[],
    results: Map<UserObject, UserResult>,
    limits: () => CallLimits,
  ): Promise<void> {
    const { api, tls: source, clock, observer } = this.#options;
    const last = this.#synced.get(key);
    // After a failure, the next reconciliation starts over.
    this.#synced.delete(key);
    const { cluster } = validCluster(object);
    if (isPaused(cluster)) throw new Error('it is paused');
    if (own.length > 0) source.distrust(cluster);
    // While TLS is turned on, clients must do without it until the last member has restarted.
    const isMixed = cluster.spec.security.mode === 'Preferred' && !readyPods(pods).every(usesTls);
    const tls = isMixed ? null : await source.of(cluster, limits());
    const authority = tls?.tls.ca === undefined ? null : Buffer.from(tls.tls.ca).toString();
    const versions = [cluster, ...own].map(({ metadata }) => [metadata?.uid, metadata?.generation].join()).sort();
    const inputs = JSON.stringify([versions, cluster.status?.clusterId, authority]);
    const now = clock.nowMicros() / 1000;
    if (last?.inputs === inputs && now < last.dueAt) {
      this.#synced.set(key, last);
      return;
    }
    const hasUsers = tls !== null && isSecured(cluster);
    const client = hasUsers ? await openStore(this.#options, cluster, pods, tls, limits()) : null;
    try {
      const store = client === null ? null : await StoreUsers.list(client.access, cluster, limits);
      await syncUsers({ api, cluster, authority, store, now, limits }, own, results);
    } catch (error) {
      // Members slow down an address that keeps sending a wrong password.
      if (error instanceof UnauthenticatedError) this.#synced.set(key, { inputs, dueAt: now + SYNC_MILLIS });
      throw error;
    } finally {
      client?.close();
    }
    if (own.length > 0) observer.acted('sync-users', 'done');
    const dues = [...results.values()].map(({ dueAt = Infinity }) => Math.min(dueAt, now + SYNC_MILLIS));
    this.#synced.set(key, { inputs, dueAt: Math.min(...dues) });
  }

  async #report(user: UserObject, result: UserResult, limits: CallLimits): Promise<void> {
    const { api, recorder, clock } = this.#options;
    const status = userStatusOf(user, result, time(clock.nowMicros()));
    if (isDeepStrictEqual(status, user.status)) return;
    this.#users.put(await api.replace(userKind, { ...user, status }, { ...limits, subresource: 'status' }));
    const { reason, message } = result;
    if (user.status?.conditions?.[0]?.reason === reason) return;
    recorder.record(user, { type: status.conditions?.[0]?.status === 'True' ? 'Normal' : 'Warning', reason, message });
  }
}
