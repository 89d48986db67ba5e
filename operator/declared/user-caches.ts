/**
 * The caches of all GraveyarUsers, and of the resources that declare their objects, grouped by the
 * cluster that they name. A kind that cannot be listed holds up no other kind.
 */
import { defined } from '../../src/lib/assert.ts';
import { API_GROUP_VERSION } from '../api/graveyar-cluster.ts';
import { USER_KIND, USER_PLURAL } from '../api/users/graveyar-user.ts';
import type { UserStatus } from '../api/users/graveyar-user.ts';
import { OBJECT_RESOURCES } from '../api/users/object-definitions.ts';
import type { ObjectSpec, ObjectStatus } from '../api/users/object-specs.ts';
import { namespacedKind } from '../kubernetes/kind.ts';
import type { Kind } from '../kubernetes/kind.ts';
import { ListWatch } from '../kubernetes/list-watch.ts';
import { ObjectCache } from '../kubernetes/object-cache.ts';
import { keyOf } from '../kubernetes/object.ts';
import type { KubernetesObject } from '../kubernetes/object.ts';
import type { ClusterCachesOptions } from '../observe/cluster-caches.ts';

/** A GraveyarUser, or a resource that declares an object of a user. It is not validated. */
export interface UserObject extends KubernetesObject {
  readonly spec?: Partial<ObjectSpec>;
  readonly status?: UserStatus & ObjectStatus;
}

const KINDS = [{ kind: USER_KIND, plural: USER_PLURAL }, ...OBJECT_RESOURCES].map(({ kind, plural }) =>
  namespacedKind<UserObject>(API_GROUP_VERSION, kind, plural),
);

/** Returns the kind of a cached resource. */
export function kindOf(object: UserObject): Kind<UserObject> {
  return defined(
    KINDS.find(({ kind }) => kind === object.kind),
    'the kind of a custom resource',
  );
}

interface Watched {
  readonly kind: string;
  /** Null stands for all namespaces. */
  readonly namespace: string | null;
  readonly cache: ObjectCache<UserObject>;
  readonly listWatch: ListWatch<UserObject>;
}

/** The caches of all kinds and namespaces. */
export class UserCaches {
  readonly #watched: readonly Watched[];

  /** `changed` gets the key of the cluster of each resource that has changed. */
  constructor(options: ClusterCachesOptions) {
    const watch = (kind: Kind<UserObject>, namespace: string | null): Watched => {
      const cache = new ObjectCache(clusterKeyOf);
      cache.listen((after, before) => {
        for (const object of [after, before]) if (object !== null) options.changed(clusterKeyOf(object));
      });
      const listWatch = new ListWatch({ ...options, kind, scope: { namespace }, cache });
      return { kind: kind.kind, namespace, cache, listWatch };
    };
    this.#watched = KINDS.flatMap((kind) => (options.namespaces ?? [null]).map((namespace) => watch(kind, namespace)));
  }

  /** Lists and watches until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.all(this.#watched.map(({ listWatch }) => listWatch.run(signal)));
  }

  /** Whether all users are known. The absence of any other resource removes no object. */
  get isSynced(): boolean {
    return this.#watched.every(({ kind, listWatch }) => kind !== USER_KIND || listWatch.isSynced);
  }

  /** Returns the keys of the clusters that resources name. These clusters need not exist. */
  clusterKeys(): readonly string[] {
    return this.#watched.flatMap(({ cache }) => cache.all().map(clusterKeyOf));
  }

  /** Returns the resources of a cluster, including those that are being deleted. */
  resourcesOf(cluster: string): readonly UserObject[] {
    return this.#watched.flatMap(({ cache }) => cache.ofGroup(cluster));
  }

  /** Stores an object that a write has returned. */
  put(object: UserObject): void {
    const ofKind = this.#watched.filter(({ kind }) => kind === object.kind);
    ofKind.find(({ namespace }) => namespace === null || namespace === object.metadata?.namespace)?.cache.put(object);
  }
}

function clusterKeyOf({ metadata, spec }: UserObject): string {
  return keyOf({ namespace: spec?.cluster?.namespace ?? metadata?.namespace ?? '', name: spec?.cluster?.name ?? '' });
}
