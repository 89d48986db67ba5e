/**
 * The custom resource GraveyarCluster, `graveyar.dev/v1alpha1`: its names in the API and its
 * TypeScript type.
 */
import * as z from 'zod';
import { clusterSpec } from './cluster-spec.ts';
import { clusterStatus } from './cluster-status.ts';

export const API_GROUP = 'graveyar.dev';
export const API_VERSION = 'v1alpha1';
export const API_GROUP_VERSION = `${API_GROUP}/${API_VERSION}`;
export const KIND = 'GraveyarCluster';
export const PLURAL = 'graveyarclusters';

/** While this annotation of a GraveyarCluster is `"true"`, the operator only updates its status. */
export const PAUSED_ANNOTATION = 'graveyar.dev/paused';

const text = z.string();
const texts = z.record(z.string(), z.string());

const metadata = z.object({
  name: text,
  namespace: text,
  uid: text,
  resourceVersion: text,
  generation: z.int(),
  creationTimestamp: text.exactOptional(),
  deletionTimestamp: text.exactOptional(),
  labels: texts.exactOptional(),
  annotations: texts.exactOptional(),
});

const graveyarCluster = z.object({
  apiVersion: z.literal(API_GROUP_VERSION),
  kind: z.literal(KIND),
  metadata,
  spec: clusterSpec.refine(({ storage }) => (storage.size === undefined) !== (storage.cql === undefined), {
    path: ['storage'],
    error: 'must have either size or cql',
  }),
  status: clusterStatus.exactOptional(),
});

/** An object as the API server returns it, with all defaults. */
export type GraveyarCluster = z.output<typeof graveyarCluster>;

/** What the builders of owned objects need. */
export type ClusterIdentity = Pick<GraveyarCluster['metadata'], 'name' | 'namespace' | 'uid'>;

/**
 * The API server accepted an object that this version of the operator cannot read. The message has
 * one problem per invalid field.
 */
export class InvalidCluster extends Error {
  override readonly name = 'InvalidCluster';
}

/** Validates an object and drops unknown fields. Throws {@link InvalidCluster}. */
export function parseGraveyarCluster(object: unknown): GraveyarCluster {
  const result = graveyarCluster.safeParse(object);
  if (result.success) return result.data;
  const problems = result.error.issues.map(({ path, message }) => `${path.map(String).join('.')}: ${message}`);
  throw new InvalidCluster(`not a valid ${KIND} of ${API_GROUP_VERSION}: ${problems.join('; ')}`);
}

/** The size of each member's volume. A cluster over a database has none. */
export function volumeSizeOf({ spec }: GraveyarCluster): string {
  return spec.storage.size ?? '0';
}

/** Whether the user has paused the operator for this cluster. */
export function isPaused(cluster: Pick<GraveyarCluster, 'metadata'>): boolean {
  return cluster.metadata.annotations?.[PAUSED_ANNOTATION] === 'true';
}

/** Whether the cluster is a standby, or its promotion has not made a cluster yet. */
export function isStandby({ spec, status }: GraveyarCluster): boolean {
  return spec.standby !== undefined && status?.clusterId === undefined;
}

/**
 * Returns why the operator must not write to the store of this cluster, or null if it may. A
 * standby would forward the writes to its primary. Both states are wanted, so neither is a failure.
 */
export function readOnlyReason(cluster: GraveyarCluster): string | null {
  if (cluster.spec.hibernate === true) return 'the cluster is hibernating';
  return isStandby(cluster) ? 'the cluster is a standby' : null;
}
