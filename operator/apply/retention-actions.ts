/**
 * The actions that set which objects own a volume claim, so that Kubernetes deletes it with them.
 */
import { KIND } from '../api/graveyar-cluster.ts';
import { refOf } from '../kubernetes/object.ts';
import { claimKind, statefulSetKind } from '../observe/kinds.ts';
import { ownerReference } from '../resources/built-object.ts';
import { unlessGone } from './kubernetes-actions.ts';
import type { Action, KubernetesTarget } from './kubernetes-actions.ts';

/** Sets a StatefulSet's retention policy to Retain, so that its volume outlives it. */
export async function untieVolume(
  { api, objects, limits, updateCache }: KubernetesTarget,
  { statefulSetUid }: Action<'untie-volume'>,
): Promise<void> {
  const set = objects.statefulSets.find(({ metadata }) => metadata?.uid === statefulSetUid);
  if (set === undefined) return;
  const { uid, resourceVersion } = set.metadata ?? {};
  const spec = { persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain' } };
  const patch = { metadata: { uid, resourceVersion }, spec };
  const changed = await unlessGone(api.patch(statefulSetKind, refOf(set), patch, { ...limits, type: 'merge' }));
  if (changed !== null) updateCache({ statefulSets: [changed] });
}

/** Adds or removes the GraveyarCluster as an owner of a claim. Other owners stay. */
export async function setClaimOwner(
  { api, cluster, objects, limits, updateCache }: KubernetesTarget,
  { claimUid, owned }: Action<'set-claim-owner'>,
): Promise<void> {
  const claim = objects.claims.find(({ metadata }) => metadata?.uid === claimUid);
  if (claim === undefined) return;
  const { uid, resourceVersion, ownerReferences = [] } = claim.metadata ?? {};
  const { name } = cluster.metadata;
  // An earlier GraveyarCluster of the same name must not stay an owner either.
  const others = ownerReferences.filter((owner) => owner.kind !== KIND || owner.name !== name);
  const owners = owned ? [...others, ownerReference(cluster.metadata, false)] : others;
  // A merge patch replaces the whole list, so the claim must not have changed.
  const patch = { metadata: { uid, resourceVersion, ownerReferences: owners } };
  const changed = await unlessGone(api.patch(claimKind, refOf(claim), patch, { ...limits, type: 'merge' }));
  if (changed !== null) updateCache({ claims: [changed] });
}
