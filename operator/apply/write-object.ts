/**
 * Server-side apply that respects objects of others and removes their edits from ours. Works for
 * every kind.
 */
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { isApiError } from '../kubernetes/api-error.ts';
import { editsOfOthers, removalOf } from '../kubernetes/field-ownership.ts';
import type { Kind } from '../kubernetes/kind.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import { refOf } from '../kubernetes/object.ts';
import type { KubernetesObject, ObjectRef } from '../kubernetes/object.ts';
import { controllerUid } from '../observe/kinds.ts';
import { clusterLabels, FIELD_MANAGER } from '../resources/names.ts';

/** The name is taken by an object that does not belong to this cluster. */
class ForeignObject extends Error {
  override readonly name = 'ForeignObject';
}

/**
 * Creates or updates the object, and removes fields that others have added to its spec.
 *
 * Rejects with {@link ForeignObject} unless this cluster controls the existing object, or it is
 * left from an earlier GraveyarCluster of the same name: applying takes over fields by force.
 */
export async function writeObject<T extends KubernetesObject>(
  api: KubernetesApi,
  kind: Kind<T>,
  cluster: GraveyarCluster,
  object: T,
  limits: CallLimits,
): Promise<T> {
  const existing = await findObject(api, kind, refOf(object), limits);
  if (existing === null) return api.apply(kind, object, limits);
  if (!isOwn(cluster, existing)) {
    throw new ForeignObject(
      `${kind.kind} ${refOf(object).name} already exists and does not belong to ${cluster.metadata.name}`,
    );
  }
  // Fails if the object was replaced meanwhile.
  const metadata = { ...object.metadata, uid: existing.metadata?.uid };
  const apply = (): Promise<T> => api.apply(kind, { ...object, metadata }, limits);
  const applied = await apply().catch(async (error: unknown) => {
    // Another manager's field may conflict with ours, such as `maxUnavailable` in a budget.
    if (!isApiError(error, 'INVALID') || (await removeEdits(api, kind, existing, limits)) === existing) throw error;
    return apply();
  });
  return removeEdits(api, kind, applied, limits);
}

/** Resolves with `object` itself if nobody else has edited its spec. */
async function removeEdits<T extends KubernetesObject>(
  api: KubernetesApi,
  kind: Kind<T>,
  object: T,
  limits: CallLimits,
): Promise<T> {
  const edits = editsOfOthers(object, FIELD_MANAGER);
  if (edits.length === 0) return object;
  return api.patch(kind, refOf(object), removalOf(object, FIELD_MANAGER, edits), { ...limits, type: 'merge' });
}

/** The current object; null: there is none. */
export async function findObject<T extends KubernetesObject>(
  api: KubernetesApi,
  kind: Kind<T>,
  ref: ObjectRef,
  limits: CallLimits,
): Promise<T | null> {
  try {
    return await api.get(kind, ref, limits);
  } catch (error) {
    if (isApiError(error, 'NOT_FOUND')) return null;
    throw error;
  }
}

function isOwn({ metadata }: GraveyarCluster, existing: KubernetesObject): boolean {
  const controller = controllerUid(existing);
  if (controller !== null) return controller === metadata.uid;
  const labels = existing.metadata?.labels ?? {};
  return Object.entries(clusterLabels(metadata.name)).every(([key, value]) => labels[key] === value);
}
