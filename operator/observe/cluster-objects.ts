/**
 * The objects of one cluster, from the caches or listed live. Selects objects by label and does not
 * interpret them.
 */
import { LABEL } from '../resources/names.ts';
import { clusterSelectorText } from '../resources/names.ts';
import { isApiError } from '../kubernetes/api-error.ts';
import type { Kind } from '../kubernetes/kind.ts';
import type { CallLimits, KubernetesApi, Scope } from '../kubernetes/kubernetes-api.ts';
import type { KubernetesObject, ObjectRef } from '../kubernetes/object.ts';
import { claimKind, clusterKind, podKind, statefulSetKind } from './kinds.ts';
import type { Claim, Pod, StatefulSet } from './kinds.ts';

/** All Kubernetes objects of one cluster. */
export interface ClusterObjects {
  /** The GraveyarCluster, not validated. */
  readonly cluster: KubernetesObject;
  readonly statefulSets: readonly StatefulSet[];
  readonly pods: readonly Pod[];
  readonly claims: readonly Claim[];
  /** Services, accounts, roles and so on: the kinds in `sharedKinds`. */
  readonly shared: readonly KubernetesObject[];
}

/** Selects the objects of every cluster. */
export const ANY_CLUSTER = `app.kubernetes.io/name=graveyar-db,${LABEL.cluster}`;

const PAGE = 500;
/** A list fails after this many pages. A cluster normally has a few dozen objects. */
const PAGES_MAX = 20;

/**
 * Lists the current objects of a cluster, but takes the shared objects from `known`. Resolves to
 * null if the cluster does not exist.
 */
export async function listLive(
  api: KubernetesApi,
  ref: ObjectRef,
  known: readonly KubernetesObject[],
  limits: CallLimits,
): Promise<ClusterObjects | null> {
  const scope = { namespace: ref.namespace, labelSelector: clusterSelectorText(ref.name) };
  try {
    const [cluster, statefulSets, pods, claims] = await Promise.all([
      api.get(clusterKind, ref, limits),
      listAll(api, statefulSetKind, scope, limits),
      listAll(api, podKind, scope, limits),
      listAll(api, claimKind, scope, limits),
    ]);
    return { cluster, statefulSets, pods, claims, shared: known };
  } catch (error) {
    if (isApiError(error, 'NOT_FOUND')) return null;
    throw error;
  }
}

/** All objects in the scope. Rejects with an ApiError, and if there are more than expected. */
export async function listAll<T extends KubernetesObject>(
  api: KubernetesApi,
  kind: Kind<T>,
  scope: Scope,
  limits: CallLimits,
): Promise<readonly T[]> {
  const objects: T[] = [];
  let continueToken: string | null = null;
  for (let pages = 0; pages < PAGES_MAX; pages++) {
    const page: { readonly items: readonly T[]; readonly continueToken: string | null } = await api.list(
      kind,
      scope,
      { limit: PAGE, continueToken },
      limits,
    );
    objects.push(...page.items);
    ({ continueToken } = page);
    if (continueToken === null) return objects;
  }
  // A step planned on a part of the objects could remove members that are there.
  const where = scope.labelSelector ?? `namespace ${scope.namespace ?? ''}`;
  throw new Error(`${kind.kind}: ${where} has more than ${PAGES_MAX * PAGE} objects`);
}
