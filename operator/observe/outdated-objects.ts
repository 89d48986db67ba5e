/**
 * Finds the shared objects and claims that must be applied: the spec has changed, or somebody has
 * changed a field of the operator.
 */
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { ownsAll } from '../kubernetes/field-ownership.ts';
import { refOf } from '../kubernetes/object.ts';
import type { KubernetesObject } from '../kubernetes/object.ts';
import { memberClaim } from '../resources/additions/member-claim.ts';
import { FIELD_MANAGER, OBJECT_HASH_ANNOTATION } from '../resources/names.ts';
import { sharedObjects } from '../resources/shared-objects.ts';
import type { ClusterObjects } from './cluster-objects.ts';
import type { Claim } from './kinds.ts';
import { memberClaims, memberOf, ownStatefulSets } from './members/member-objects.ts';

/** Returns whether there is nothing to apply. */
export function areCurrent(cluster: GraveyarCluster, objects: ClusterObjects): boolean {
  const exists = (wanted: KubernetesObject): boolean =>
    objects.shared.some(
      (one) => one.kind === wanted.kind && refOf(one).name === refOf(wanted).name && isApplied(wanted, one),
    );
  // Kubernetes restarts the pods of a changed Deployment, and that setting alone is not worth it.
  const areApplied = [true, false].some((opensStore) => sharedObjects(cluster, opensStore).every(exists));
  return areApplied && outdatedClaims(cluster, objects).length === 0;
}

/**
 * Considers only bound claims of the cluster's StatefulSets: Kubernetes refuses changes of others,
 * and a copy is never changed. A claim is left alone until the spec says something about claims.
 */
export function outdatedClaims(cluster: GraveyarCluster, { claims, statefulSets }: ClusterObjects): Claim[] {
  const { storage, inheritedMetadata } = cluster.spec;
  const isDescribed = storage.claimTemplate !== undefined || inheritedMetadata !== undefined;
  const members = new Set(ownStatefulSets(cluster, statefulSets).map(memberOf));
  return memberClaims(claims)
    .filter((claim) => members.has(memberOf(claim)) && claim.status?.phase === 'Bound')
    .filter((claim) => claim.metadata?.deletionTimestamp === undefined && (isDescribed || hashOf(claim) !== undefined))
    .filter((claim) => !isApplied(memberClaim(cluster, memberOf(claim)), claim));
}

function isApplied(wanted: KubernetesObject, actual: KubernetesObject): boolean {
  return hashOf(actual) === hashOf(wanted) && ownsAll(actual, FIELD_MANAGER, wanted);
}

function hashOf({ metadata }: KubernetesObject): string | undefined {
  return metadata?.annotations?.[OBJECT_HASH_ANNOTATION];
}
