/**
 * Reconciles all GraveyarUsers of one cluster, and writes their status. It remembers only what it
 * saw last, which affects when it compares the store again, and when a revocation is overdue.
 */
import { isDeepStrictEqual } from 'node:util';
import { UnauthenticatedError } from '../../src/client/errors.ts';
import { InvariantViolation } from '../../src/lib/assert.ts';
import { errorMessage } from '../../src/lib/error-message.ts';
import { isPaused } from '../api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { AppliedAccess, Outcome, ReconcilerOptions, ReconcileSignals } from '../controller/reconciler.ts';
import type { CallLimits } from '../kubernetes/kubernetes-api.ts';
import { time } from '../kubernetes/micro-time.ts';
import type { ObjectRef } from '../kubernetes/object.ts';
import type { ClusterObjects } from '../observe/cluster-objects.ts';
import { usesTls } from '../observe/members/query-members.ts';
import { validCluster } from '../resources/additions/valid-spec.ts';
import { isSecured } from '../resources/security.ts';
import { accessHash, afterSync, readTokenIds } from './issued-access.ts';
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

/** How soon a deleted Secret is noticed, and a new authority is copied. */
const POLL_MILLIS = 5_000;
/** A cluster with many users is polled less often, because each costs a request. */
const POLL_MILLIS_PER_USER = 50;
/** A change of the leader takes less than this time, so it makes no revocation overdue. */
const OVERDUE_MILLIS = 30_000;
/** How soon changes in the store are noticed. */
const SYNC_MILLIS = 60_000;
const DONE = { kind: 'done', stepped: false, requeueAfterMillis: POLL_MILLIS } as const;

/** How far the store of a cluster follows its GraveyarUsers. */
interface Progress {
  readonly clusterUid: string;
  /** The access hash of the last sync that has succeeded. */
  readonly hash: string | null;
  /**
   * Since when another hash is wanted, in milliseconds since the epoch. It is null if no other hash
   * is wanted.
   */
  pendingSince: number | null;
  /** Why the last sync has failed. */
  error: string | null;
}

/** Reconciles the users of clusters, each cluster by one call at a time. */
export class UserReconciler {
  readonly #options: UserReconcilerOptions;
  readonly #users: UserCaches;
  /** The last sync, by cluster. `dueAt` is in milliseconds since the epoch. */
  readonly #synced = new Map<string, { readonly inputs: string; readonly dueAt: number }>();
  /** By cluster. */
  readonly #progress = new Map<string, Progress>();

  constructor(options: UserReconcilerOptions, users: UserCaches) {
    this.#users = users;
    this.#options = options;
  }

  /** Returns what the status of the cluster says about its users. */
  accessOf(key: string, cluster: GraveyarCluster): AppliedAccess {
    const { hash, pendingSince, error } = this.#progressOf(key, cluster);
    const isOverdue = pendingSince !== null && this.#options.clock.nowMicros() / 1000 - pendingSince >= OVERDUE_MILLIS;
    return { hash, overdue: isOverdue ? (error ?? 'the store has not answered yet') : null };
  }

  /** A new operator continues from the status, because a deleted GraveyarUser leaves no trace. */
  #progressOf(key: string, { metadata, status }: GraveyarCluster): Progress {
    const known = this.#progress.get(key);
    if (known?.clusterUid === metadata.uid) return known;
    return { clusterUid: metadata.uid, hash: status?.accessHash ?? null, pendingSince: null, error: null };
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
    const objects = caches.objectsOf(ref);
    const own = this.#users.usersOf(key);
    const results = new Map<UserObject, UserResult>();
    if (objects === null) {
      this.#synced.delete(key);
      this.#progress.delete(key);
      const message = `there is no GraveyarCluster ${key} in the namespaces that this operator manages`;
      for (const user of own) await this.#report(user, { reason: 'ClusterNotFound', message }, limits());
      return { kind: 'gone' };
    }
    try {
      await this.#sync(key, objects, own, results, limits);
    } catch (error) {
      limits();
      if (error instanceof InvariantViolation) throw error;
      const progress = this.#progress.get(key);
      if (progress !== undefined) progress.error = errorMessage(error);
      const hasUsers = own.length > 0 || typeof progress?.hash === 'string';
      if (hasUsers) observer.acted('sync-users', 'failed');
      logger[hasUsers ? 'warn' : 'debug']('cannot reconcile the users of the cluster', { cluster: key, error });
      const message = `nothing is issued, renewed or revoked in GraveyarCluster ${key} now: ${errorMessage(error)}`;
      for (const user of own) if (!results.has(user)) results.set(user, { reason: 'ClusterUnavailable', message });
    }
    for (const [user, result] of results) {
      await this.#report(user, result, limits()).catch((error: unknown) => {
        this.#synced.delete(key);
        throw error;
      });
    }
    return { ...DONE, requeueAfterMillis: Math.max(POLL_MILLIS, own.length * POLL_MILLIS_PER_USER) };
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
    const tokenIds = await readTokenIds(api, own, limits);
    const wanted = accessHash(cluster, tokenIds);
    const now = clock.nowMicros() / 1000;
    const progress = this.#progressOf(key, cluster);
    progress.pendingSince = progress.hash === null || progress.hash === wanted ? null : (progress.pendingSince ?? now);
    this.#progress.set(key, progress);
    if (isPaused(cluster)) throw new Error('it is paused');
    if (own.length > 0) source.distrust(cluster);
    // While TLS is turned on, clients must do without it until the last member has restarted.
    const isMixed = cluster.spec.security.mode === 'Preferred' && !readyPods(pods).every(usesTls);
    const tls = isMixed ? null : await source.of(cluster, limits());
    const authority = tls?.tls.ca === undefined ? null : Buffer.from(tls.tls.ca).toString();
    const versions = [cluster, ...own].map(({ metadata }) => [metadata?.uid, metadata?.generation].join()).sort();
    const inputsWith = (hash: string | null): string =>
      JSON.stringify([versions, cluster.status?.clusterId, authority, hash]);
    const inputs = inputsWith(wanted);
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
    const hash = accessHash(cluster, afterSync(tokenIds, results));
    this.#progress.set(key, { ...progress, hash, pendingSince: null, error: null });
    this.#synced.set(key, { inputs: inputsWith(hash), dueAt: Math.min(...dues) });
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
