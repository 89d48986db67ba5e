/**
 * Caches of the objects of all clusters, kept up to date by a list-watch for each kind and
 * namespace. Only objects with the labels of a cluster are requested.
 */
import { FIELD_MANAGER, LABEL } from '../resources/names.ts';
import type { ClusterCondition, ClusterStatus } from '../api/cluster-status.ts';
import { appliedBy } from '../kubernetes/field-ownership.ts';
import { ListWatch } from '../kubernetes/list-watch.ts';
import type { ListWatchObserver, ListWatchOptions } from '../kubernetes/list-watch.ts';
import type { Kind } from '../kubernetes/kind.ts';
import { ObjectCache } from '../kubernetes/object-cache.ts';
import { keyOf, refOf } from '../kubernetes/object.ts';
import type { KubernetesObject, ObjectRef } from '../kubernetes/object.ts';
import { ANY_CLUSTER } from './cluster-objects.ts';
import type { ClusterObjects } from './cluster-objects.ts';
import { claimKind, clusterKind, podKind, sharedKinds, statefulSetKind } from './kinds.ts';

export interface ClusterCachesOptions extends Omit<
  ListWatchOptions<KubernetesObject>,
  'kind' | 'scope' | 'cache' | 'observer'
> {
  /** The namespaces to watch, or null for all namespaces. */
  readonly namespaces: readonly string[] | null;
  readonly observer?: ListWatchObserver;
  /**
   * Called with the key (`namespace/name`) of each cluster that has changed. Changes of its status
   * alone do not count.
   */
  readonly changed: (key: string) => void;
}

/** The caches of one kind. */
class KindCaches<T extends KubernetesObject> {
  /** The caches by namespace. A cache of all namespaces has the empty string as its key. */
  readonly caches: ReadonlyMap<string, ObjectCache<T>>;
  readonly listWatches: readonly ListWatch<T>[];

  constructor(kind: Kind<T>, options: ClusterCachesOptions) {
    const isCluster = kind.plural === clusterKind.plural;
    const groupOf = isCluster ? (object: T) => keyOf(refOf(object)) : clusterKeyOf;
    const caches = new Map<string, ObjectCache<T>>();
    this.caches = caches;
    this.listWatches = (options.namespaces ?? [null]).map((namespace) => {
      const cache = new ObjectCache<T>(
        groupOf,
        isApplied(kind) ? (object) => appliedBy(object, FIELD_MANAGER) : undefined,
      );
      cache.listen((after, before) => {
        if (isCluster && after !== null && before !== null && !isChange(after, before)) return;
        const keys = new Set([after, before].map((object) => (object === null ? null : groupOf(object))));
        for (const key of keys) if (key !== null) options.changed(key);
      });
      caches.set(namespace ?? '', cache);
      const scope = isCluster ? { namespace } : { namespace, labelSelector: ANY_CLUSTER };
      return new ListWatch<T>({ ...options, kind, scope, cache });
    });
  }

  ofCluster(ref: ObjectRef): readonly T[] {
    return this.#of(ref.namespace)?.ofGroup(keyOf(ref)) ?? [];
  }

  put(object: T): void {
    this.#of(object.metadata?.namespace ?? null)?.put(object);
  }

  #of(namespace: string | null): ObjectCache<T> | undefined {
    return this.caches.get(namespace ?? '') ?? this.caches.get('');
  }
}

/** The caches of all kinds. */
export class ClusterCaches {
  readonly #clusters: KindCaches<KubernetesObject>;
  readonly #statefulSets;
  readonly #pods;
  readonly #claims;
  readonly #shared: readonly KindCaches<KubernetesObject>[];
  readonly #listWatches: readonly ListWatch<KubernetesObject>[];

  constructor(options: ClusterCachesOptions) {
    this.#clusters = new KindCaches(clusterKind, options);
    this.#statefulSets = new KindCaches(statefulSetKind, options);
    this.#pods = new KindCaches(podKind, options);
    this.#claims = new KindCaches(claimKind, options);
    this.#shared = sharedKinds.map((kind) => new KindCaches(kind, options));
    this.#listWatches = [this.#clusters, this.#statefulSets, this.#pods, this.#claims, ...this.#shared].flatMap(
      ({ listWatches }) => listWatches as readonly ListWatch<KubernetesObject>[],
    );
  }

  /** Lists and watches until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.all(this.#listWatches.map((listWatch) => listWatch.run(signal)));
  }

  /** Resolves once every cache has been filled. */
  async synced(): Promise<void> {
    await Promise.all(this.#listWatches.map((listWatch) => listWatch.synced));
  }

  /** How many caches have not synced yet, and why. It is null once all have synced. */
  get notSynced(): string | null {
    const waiting = this.#listWatches.filter(({ isSynced }) => !isSynced);
    const [first] = waiting;
    if (first === undefined) return null;
    return `waiting for ${waiting.length} lists of resources from the API server${first.lastError === null ? '' : `: ${first.lastError}`}`;
  }

  /** Keys of all clusters. */
  clusterKeys(): readonly string[] {
    return [...this.#clusters.caches.values()].flatMap((cache) => cache.all().map((object) => keyOf(refOf(object))));
  }

  /** Returns the conditions of all clusters. The API server has validated them. */
  conditions(): (ObjectRef & ClusterCondition)[] {
    return [...this.#clusters.caches.values()]
      .flatMap((cache) => cache.all())
      .flatMap(
        (object) =>
          (object.status as ClusterStatus | undefined)?.conditions?.map((one) => ({ ...refOf(object), ...one })) ?? [],
      );
  }

  /** Returns whether a cluster has volume claims, which may outlast the cluster. */
  hasClaims(ref: ObjectRef): boolean {
    return this.#claims.ofCluster(ref).length > 0;
  }

  /** Returns the cached objects of a cluster, or null if the cluster does not exist. */
  objectsOf(ref: ObjectRef): ClusterObjects | null {
    const [cluster] = this.#clusters.ofCluster(ref);
    if (cluster === undefined) return null;
    return {
      cluster,
      statefulSets: this.#statefulSets.ofCluster(ref),
      pods: this.#pods.ofCluster(ref),
      claims: this.#claims.ofCluster(ref),
      shared: this.#shared.flatMap((kind) => kind.ofCluster(ref)),
    };
  }

  /**
   * Stores objects that a write has returned, so that the next plan does not start from older ones.
   */
  put(objects: Partial<ClusterObjects>): void {
    if (objects.cluster !== undefined) this.#clusters.put(objects.cluster);
    for (const object of objects.statefulSets ?? []) this.#statefulSets.put(object);
    for (const object of objects.pods ?? []) this.#pods.put(object);
    for (const object of objects.claims ?? []) this.#claims.put(object);
    for (const object of objects.shared ?? []) {
      this.#shared[sharedKinds.findIndex(({ kind }) => kind === object.kind)]?.put(object);
    }
  }
}

/** Kinds that the operator applies and compares with the spec. */
function isApplied({ plural }: Kind): boolean {
  return [statefulSetKind, claimKind, ...sharedKinds].some((kind) => kind.plural === plural);
}

function clusterKeyOf({ metadata }: KubernetesObject): string | null {
  const name = metadata?.labels?.[LABEL.cluster];
  return name === undefined ? null : keyOf({ namespace: metadata?.namespace ?? null, name });
}

/** Whether anything but the status has changed, which the operator writes itself. */
function isChange(after: KubernetesObject, before: KubernetesObject): boolean {
  const relevant = ({ metadata }: KubernetesObject): string =>
    JSON.stringify([
      metadata?.uid,
      metadata?.generation,
      metadata?.deletionTimestamp,
      Object.entries(metadata?.annotations ?? {}).sort(([a], [b]) => (a < b ? -1 : 1)),
    ]);
  return relevant(after) !== relevant(before);
}
