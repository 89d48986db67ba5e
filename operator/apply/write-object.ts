/**
 * Server-side apply that respects the objects and the fields of others. Works for every kind.
 */
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { isApiError } from '../kubernetes/api-error.ts';
import type { Kind } from '../kubernetes/kind.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import { refOf } from '../kubernetes/object.ts';
import type { KubernetesObject, ObjectRef } from '../kubernetes/object.ts';
import { controllerUid } from '../observe/kinds.ts';
import { clusterLabels } from '../resources/names.ts';
import { withoutExclusive } from './exclusive-fields.ts';

/** The name is taken by an object that does not belong to this cluster. */
class ForeignObject extends Error {
  override readonly name = 'ForeignObject';
}

/**
 * Creates or updates the object. Fields that others have added stay, unless they exclude ours.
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
  return apply().catch(async (error: unknown) => {
    const spec = withoutExclusive(existing, object);
    if (!isApiError(error, 'INVALID') || Object.keys(spec).length === 0) throw error;
    const { uid, resourceVersion } = existing.metadata ?? {};
    await api.patch(kind, refOf(object), { metadata: { uid, resourceVersion }, spec }, { ...limits, type: 'merge' });
    return apply();
  });
}

/** Reads an object from the API server. Resolves to null if the object does not exist. */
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
