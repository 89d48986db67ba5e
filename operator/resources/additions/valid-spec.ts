/**
 * The spec that the operator works with. An invalid one is not rolled out, not even in part, but it
 * must not stop repairs and renewals either. So the status records the last valid one. Pure.
 */
import * as z from 'zod';
import { isOnAzure } from '../../api/backup.ts';
import type { ClusterStatus } from '../../api/cluster-status.ts';
import { InvalidCluster, parseGraveyarCluster } from '../../api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../../api/graveyar-cluster.ts';
import { canonicalJson } from '../template-hash.ts';
import { checkAdditions } from './check-additions.ts';

/** A cluster with a valid spec. */
export interface ValidCluster {
  readonly cluster: GraveyarCluster;
  /** Why the cluster has the last valid spec, or null if it has the current spec. */
  readonly specError: string | null;
}

/**
 * These fields apply even in an invalid spec, because they decide who has access, and whether data
 * is deleted.
 */
const invalidObject = z.looseObject({
  spec: z.object({
    replicas: z.unknown().optional(),
    access: z.unknown().optional(),
    storage: z.object({ whenDeleted: z.unknown().optional() }),
  }),
  status: z.looseObject({ lastValidSpec: z.string() }),
});
const recordedSpec = z.looseObject({ storage: z.looseObject({}) });

/** Throws {@link InvalidCluster} if the spec is invalid and no valid one is recorded. */
export function validCluster(object: unknown): ValidCluster {
  try {
    return { cluster: checked(object), specError: null };
  } catch (error) {
    const cluster = error instanceof InvalidCluster ? withRecordedSpec(object) : null;
    if (cluster === null) throw error;
    return { cluster, specError: (error as InvalidCluster).message };
  }
}

/**
 * Adds `lastValidSpec` to the status. Nothing is recorded until the cluster exists, because a new
 * cluster must not start with an outdated spec.
 */
export function withLastValidSpec(status: ClusterStatus, { spec }: GraveyarCluster): ClusterStatus {
  if (status.clusterId === undefined) return status;
  return { ...status, lastValidSpec: canonicalJson({ ...spec, replicas: undefined, access: undefined }) };
}

function checked(object: unknown): GraveyarCluster {
  const cluster = parseGraveyarCluster(object);
  const { backup, bootstrap } = cluster.spec;
  for (const [field, place] of Object.entries({ backup, 'bootstrap.fromBackup': bootstrap?.fromBackup })) {
    const [key] = (['region', 'pathStyle'] as const).filter((one) => isOnAzure(place) && place?.[one] !== undefined);
    if (key !== undefined) throw new InvalidCluster(`spec.${field}.${key} is only for S3; remove it`);
  }
  checkAdditions(cluster);
  return cluster;
}

/** Returns null if no spec is recorded, or if this version of the operator cannot use it. */
function withRecordedSpec(object: unknown): GraveyarCluster | null {
  try {
    const { spec, ...rest } = invalidObject.parse(object);
    const recorded = recordedSpec.parse(JSON.parse(rest.status.lastValidSpec));
    return checked({ ...rest, spec: { ...recorded, ...spec, storage: { ...recorded.storage, ...spec.storage } } });
  } catch (error) {
    if (error instanceof z.ZodError || error instanceof SyntaxError || error instanceof InvalidCluster) return null;
    throw error;
  }
}
