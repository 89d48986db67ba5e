/**
 * Reconciles all GraveyarUsers of one cluster, and then the objects that are declared for them. It
 * remembers only what it saw last, which affects when it compares the store again, and when a
 * revocation is overdue.
 */
import { UnauthenticatedError } from '../../src/client/errors.ts';
import { InvariantViolation } from '../../src/lib/assert.ts';
import { errorMessage } from '../../src/lib/error-message.ts';
import { isPaused, readOnlyReason } from '../api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { USER_KIND } from '../api/users/graveyar-user.ts';
import type { AppliedAccess, ReconcileResult, ReconcilerOptions, ReconcileSignals } from '../controller/reconciler.ts';
import type { CallLimits } from '../kubernetes/kubernetes-api.ts';
import { refOf } from '../kubernetes/object.ts';
import type { ObjectRef } from '../kubernetes/object.ts';
import type { ClusterObjects } from '../observe/cluster-objects.ts';
import { clusterKind } from '../observe/kinds.ts';
import { usesTls } from '../observe/members/query-members.ts';
import { validCluster } from '../resources/additions/valid-spec.ts';
import { isSecured } from '../resources/security.ts';
import { accessHash, tokenIdsAfterSync, readTokenIds } from './issued-access.ts';
import { syncObjects } from './objects/sync-objects.ts';
import { openStore, readyPods } from './open-store.ts';
import type { OpenStore, StoreAccess } from './open-store.ts';
import { isActive, reportResult } from './report-result.ts';
import { StoreUsers } from './store-users.ts';
import { syncUsers } from './sync-users.ts';
import type { UserCaches, UserObject } from './user-caches.ts';
import type { SyncResult } from './user-status.ts';
import { inactiveResult, notFoundResult } from './without-store.ts';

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
/** The shortest time after which a sync is repeated without a change. */
const RETRY_MILLIS = 1_000;
const DONE = { kind: 'done', stepped: false, requeueAfterMillis: POLL_MILLIS } as const;

/** How far the store of a cluster follows its GraveyarUsers. */
interface SyncProgress {
  readonly clusterUid: string;
  /** The access hash of the last sync that has succeeded. */
  hash: string | null;
  /**
   * Since when another hash is wanted, in milliseconds since the epoch. It is null if no other hash
   * is wanted.
   */
  pendingSince: number | null;
  /** Why the last sync has failed. */
  error: string | null;
  /** How many times in a row the store has refused the administrator's password. */
  refusedSignIns?: number;
  /** The index of the first declared object for which the last sync had no time. */
  nextObject?: number | null;
}

/** Reconciles the users of clusters, each cluster by one call at a time. */
export class UserReconciler {
  readonly #options: UserReconcilerOptions;
  readonly #users: UserCaches;
  /** The last sync, by cluster. `dueAt` is in monotonic milliseconds. */
  readonly #synced = new Map<string, { readonly inputs: string; readonly dueAt: number }>();
  /** The progress of each cluster, by its key. */
  readonly #progress = new Map<string, SyncProgress>();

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
  #progressOf(key: string, { metadata, status }: GraveyarCluster): SyncProgress {
    const known = this.#progress.get(key);
    if (known?.clusterUid === metadata.uid) return known;
    return { clusterUid: metadata.uid, hash: status?.accessHash ?? null, pendingSince: null, error: null };
  }

  /** Rejects if a status cannot be written, with LeaseLost, and with the signal's reason. */
  async reconcile(key: string, ref: ObjectRef, { signal }: ReconcileSignals): Promise<ReconcileResult> {
    const { caches, assertLeading, logger, observer } = this.#options;
    if (!this.#users.isSynced) return DONE;
    const limits = (): CallLimits => {
      assertLeading();
      signal.throwIfAborted();
      return { signal };
    };
    const objects = caches.objectsOf(ref);
    const all = this.#users.resourcesOf(key);
    const own = all.filter(isActive);
    const results = new Map<UserObject, SyncResult>();
    if (objects === null) {
      this.#synced.delete(key);
      this.#progress.delete(key);
      for (const resource of own) results.set(resource, notFoundResult(key, resource, caches.hasClaims(ref)));
      await this.#report(key, all, results, limits);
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
      const message = `the operator cannot save users or objects, or renew or revoke tokens, in GraveyarCluster ${key} now: ${errorMessage(error)}`;
      for (const user of own) if (!results.has(user)) results.set(user, { reason: 'ClusterUnavailable', message });
    }
    const isOutdated = await this.#isPolicyOutdated(objects, results, limits()).catch((error: unknown) => {
      this.#synced.delete(key);
      throw error;
    });
    if (!isOutdated) await this.#report(key, all, results, limits);
    return { ...DONE, requeueAfterMillis: this.#pauseMillis(key, own.filter(isUser).length) };
  }

  /** One deployment may widen `spec.access` and use it, but each kind has its own watch. */
  async #isPolicyOutdated(
    { cluster }: ClusterObjects,
    results: ReadonlyMap<UserObject, SyncResult>,
    limits: CallLimits,
  ): Promise<boolean> {
    if (!results.values().some(({ reason }) => reason.endsWith('NotAllowed'))) return false;
    const live = await this.#options.api.get(clusterKind, refOf(cluster), limits);
    return live.metadata?.generation !== cluster.metadata?.generation;
  }

  #pauseMillis(key: string, users: number): number {
    const untilDue = (this.#synced.get(key)?.dueAt ?? Infinity) - this.#options.clock.monotonicMillis();
    return Math.max(RETRY_MILLIS, Math.min(Math.ceil(untilDue), POLL_MILLIS), users * POLL_MILLIS_PER_USER);
  }

  /** Leaves `results` empty if nothing has changed and nothing is due. */
  async #sync(
    key: string,
    { cluster: object, pods }: ClusterObjects,
    own: readonly UserObject[],
    results: Map<UserObject, SyncResult>,
    limits: () => CallLimits,
  ): Promise<void> {
    const { api, tls: source, clock, observer } = this.#options;
    const last = this.#synced.get(key);
    // After a failure, the next reconciliation starts over.
    this.#synced.delete(key);
    const { cluster } = validCluster(object);
    const readOnly = readOnlyReason(cluster);
    const [now, began] = [clock.nowMicros() / 1000, clock.monotonicMillis()];
    if (readOnly !== null) {
      this.#progressOf(key, cluster).pendingSince = null;
      const authority = await this.#authorityFor(cluster, own, limits());
      const sync = { api, cluster, authority, store: null, now, limits };
      for (const resource of own) results.set(resource, await inactiveResult(sync, resource, readOnly));
      return;
    }
    const tokenIds = await readTokenIds(api, own, limits);
    const wanted = accessHash(cluster, tokenIds);
    const progress = this.#progressOf(key, cluster);
    progress.pendingSince = pendingSince(progress, wanted, now);
    this.#progress.set(key, progress);
    if (isPaused(cluster)) throw new Error('the cluster is paused');
    if (own.length > 0) source.invalidate(cluster);
    const { tls, authority } = await this.#clientTls(cluster, pods, limits());
    const versions = [cluster, ...own].map(({ metadata }) => [metadata?.uid, metadata?.generation].join()).sort();
    const inputsWith = (hash: string | null): string =>
      JSON.stringify([versions, cluster.status?.clusterId, authority, hash]);
    const inputs = inputsWith(wanted);
    if (last?.inputs === inputs && began < last.dueAt) {
      this.#synced.set(key, last);
      return;
    }
    const open = (): Promise<OpenStore> => openStore(this.#options, cluster, pods, tls, limits());
    let clients = tls !== null && isSecured(cluster) ? await open() : null;
    try {
      const store = clients === null ? null : await StoreUsers.list(clients.admin.access, cluster, limits);
      const sync = { api, cluster, authority, store, now, limits };
      await syncUsers(sync, own.filter(isUser), results);
      progress.hash = accessHash(cluster, tokenIdsAfterSync(tokenIds, results));
      progress.pendingSince = null;
      progress.error = null;
      progress.refusedSignIns = 0;
      const declared = own.filter((one) => !isUser(one));
      if (declared.length > 0) clients ??= await open();
      progress.nextObject =
        clients && (await syncObjects({ ...sync, ...clients, clock }, declared, progress.nextObject ?? 0, results));
    } catch (error) {
      if (!(error instanceof UnauthenticatedError)) throw error;
      this.#synced.set(key, { inputs, dueAt: began + countRefusal(progress) });
      throw new Error(`the leader may not have applied the admin Secret yet: ${error.message}`, { cause: error });
    } finally {
      clients?.admin.close();
    }
    if (own.length > 0) observer.acted('sync-users', 'done');
    const dues = [...results.values()].map(({ dueAt = Infinity }) => began + Math.min(dueAt - now, SYNC_MILLIS));
    if (progress.nextObject === null)
      this.#synced.set(key, { inputs: inputsWith(progress.hash), dueAt: Math.min(...dues) });
  }

  /** Returns the authority for the Secrets of an inactive cluster, if it has any users. */
  async #authorityFor(
    cluster: GraveyarCluster,
    own: readonly UserObject[],
    limits: CallLimits,
  ): Promise<string | null> {
    return own.some(isUser) ? (await this.#clientTls(cluster, [], limits)).authority : null;
  }

  async #clientTls(
    cluster: ReturnType<typeof validCluster>['cluster'],
    pods: ClusterObjects['pods'],
    limits: CallLimits,
  ): Promise<ClientTls> {
    // While TLS is turned on, clients must do without it until the last member has restarted.
    const isMixed = cluster.spec.security.mode === 'Preferred' && !readyPods(pods).every(usesTls);
    const tls = isMixed ? null : await this.#options.tls.of(cluster, limits);
    const authority = tls?.tls.ca === undefined ? null : Buffer.from(tls.tls.ca).toString();
    return { tls, authority };
  }

  /** Tries every resource, and then rejects with the first failure. */
  async #report(
    key: string,
    resources: readonly UserObject[],
    results: ReadonlyMap<UserObject, SyncResult>,
    limits: () => CallLimits,
  ): Promise<void> {
    const parts = { ...this.#options, users: this.#users };
    const failures: unknown[] = [];
    // Users come last. Helm stops waiting once a corrected user is ready, and would fail on an
    // object that is still stalled.
    for (const resource of resources.toReversed()) {
      await reportResult(parts, resource, results.get(resource), limits()).catch((error: unknown) =>
        failures.push(error),
      );
    }
    if (failures.length === 0) return;
    this.#synced.delete(key);
    throw failures[0];
  }
}

/**
 * Returns the pause before the next sign-in. After a promotion or a restore, the password works
 * within seconds. But members slow down an address that keeps sending a wrong password.
 */
function countRefusal(progress: SyncProgress): number {
  progress.refusedSignIns = (progress.refusedSignIns ?? 0) + 1;
  return Math.min(SYNC_MILLIS, RETRY_MILLIS * 2 ** progress.refusedSignIns);
}

function isUser({ kind }: UserObject): boolean {
  return kind === USER_KIND;
}

interface ClientTls {
  readonly tls: Parameters<typeof openStore>[3];
  readonly authority: string | null;
}

/** Returns since when the store lacks the access whose hash is `wanted`, or null if it has it. */
function pendingSince(progress: SyncProgress, wanted: string | null, now: number): number | null {
  return progress.hash === null || progress.hash === wanted ? null : Math.min(progress.pendingSince ?? now, now);
}
