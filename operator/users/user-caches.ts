/**
 * The caches of all GraveyarUsers, grouped by the cluster that they name.
 */
import { API_GROUP_VERSION } from '../api/graveyar-cluster.ts';
import { USER_KIND, USER_PLURAL } from '../api/users/graveyar-user.ts';
import type { UserStatus } from '../api/users/graveyar-user.ts';
import { namespacedKind } from '../kubernetes/kind.ts';
import { ListWatch } from '../kubernetes/list-watch.ts';
import { ObjectCache } from '../kubernetes/object-cache.ts';
import { keyOf } from '../kubernetes/object.ts';
import type { KubernetesObject } from '../kubernetes/object.ts';
import type { ClusterCachesOptions } from '../observe/cluster-caches.ts';

/** A GraveyarUser, not validated. */
export interface UserObject extends KubernetesObject {
  readonly spec?: { readonly cluster?: { readonly name?: string; readonly namespace?: string } };
  readonly status?: UserStatus;
}

export const userKind = namespacedKind<UserObject>(API_GROUP_VERSION, USER_KIND, USER_PLURAL);

/** The caches of all namespaces. */
export class UserCaches {
  /** The caches by namespace. The key null stands for all namespaces. */
  readonly #caches = new Map<string | null, ObjectCache<UserObject>>();
  readonly #listWatches: readonly ListWatch<UserObject>[];

  /** `changed` gets the key of the cluster of each user that has changed. */
  constructor(options: ClusterCachesOptions) {
    this.#listWatches = (options.namespaces ?? [null]).map((namespace) => {
      const cache = new ObjectCache(clusterKeyOf);
      cache.listen((after, before) => {
        for (const object of [after, before]) if (object !== null) options.changed(clusterKeyOf(object));
      });
      this.#caches.set(namespace, cache);
      return new ListWatch({ ...options, kind: userKind, scope: { namespace }, cache });
    });
  }

  /** Lists and watches until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.all(this.#listWatches.map((listWatch) => listWatch.run(signal)));
  }

  /** Whether every cache has been filled. */
  get isSynced(): boolean {
    return this.#listWatches.every(({ isSynced }) => isSynced);
  }

  /** Returns the keys of the clusters that users name. These clusters need not exist. */
  clusterKeys(): readonly string[] {
    return [...this.#caches.values()].flatMap((cache) => cache.all().map(clusterKeyOf));
  }

  /** Returns the users of a cluster, without those that are being deleted. */
  usersOf(cluster: string): readonly UserObject[] {
    const all = [...this.#caches.values()].flatMap((cache) => cache.ofGroup(cluster));
    return all.filter(({ metadata }) => metadata?.deletionTimestamp === undefined);
  }

  /** Stores an object that a write has returned. */
  put(object: UserObject): void {
    (this.#caches.get(object.metadata?.namespace ?? null) ?? this.#caches.get(null))?.put(object);
  }
}

function clusterKeyOf({ metadata, spec }: UserObject): string {
  return keyOf({ namespace: spec?.cluster?.namespace ?? metadata?.namespace ?? '', name: spec?.cluster?.name ?? '' });
}
