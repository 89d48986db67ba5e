/**
 * Finds all volume claims that may hold the data of a cluster. While there is one, no new cluster
 * may be bootstrapped: it would start empty beside the kept data.
 *
 * The operator's caches select by label, but users can remove labels. So this lists all claims of
 * the namespace, and recognizes those of the cluster by name, label, annotation or owner.
 *
 * Released PersistentVolumes are not searched, because that needs rights on all volumes of the
 * Kubernetes cluster.
 */
import { KIND } from '../api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import type { OwnerReference } from '../kubernetes/object.ts';
import type { ObservedUnlabelled } from '../plan/observed.ts';
import {
  claimName,
  clusterSelector,
  DATA_VOLUME,
  LABEL,
  memberNames,
  memberSelector,
  standbyName,
} from '../resources/names.ts';
import { listAll } from './cluster-objects.ts';
import { claimKind } from './kinds.ts';
import type { Claim, StatefulSet } from './kinds.ts';
import { extraClaims, hasLabels } from './members/member-objects.ts';

export interface FoundClaims {
  /** Those with the labels of the cluster, as a list with its selector returns them. */
  readonly labelled: readonly Claim[];
  /** Claims with the name of a member's claim, but without its labels. */
  readonly unlabelled: readonly ObservedUnlabelled[];
  /** Names of claims that no member can use. */
  readonly stray: readonly string[];
}

/** Rejects with an ApiError. */
export async function findClaims(
  api: KubernetesApi,
  cluster: GraveyarCluster,
  statefulSets: readonly StatefulSet[],
  limits: CallLimits,
): Promise<FoundClaims> {
  const { namespace } = cluster.metadata;
  return classifyClaims(cluster, statefulSets, await listAll(api, claimKind, { namespace }, limits));
}

/** Picks the cluster's claims from all claims of the namespace, and classifies them. */
export function classifyClaims(
  cluster: GraveyarCluster,
  statefulSets: readonly StatefulSet[],
  all: readonly Claim[],
): FoundClaims {
  const { name: clusterName } = cluster.metadata;
  const members = memberNames(clusterName);
  // Without spec.standby, the claim of a standby is a stray one, which prevents an empty cluster.
  if (cluster.spec.standby !== undefined) members.push(standbyName(clusterName));
  const extra = new Set(extraClaims(cluster, all, statefulSets));
  const unlabelled: ObservedUnlabelled[] = [];
  const stray: string[] = [];
  for (const claim of all) {
    if (extra.has(claim) || !mayBelongTo(cluster, claim)) continue;
    const { name = '', uid = '', deletionTimestamp } = claim.metadata ?? {};
    const member = members.find((one) => claimName(one) === name);
    if (member !== undefined && hasLabels(claim, memberSelector(clusterName, member))) continue;
    if (member === undefined || deletionTimestamp !== undefined) stray.push(name);
    else unlabelled.push({ object: 'claim', member, uid });
  }
  return { labelled: all.filter((claim) => hasLabels(claim, clusterSelector(clusterName))), unlabelled, stray };
}

function mayBelongTo({ metadata: { name: cluster }, spec }: GraveyarCluster, { metadata }: Claim): boolean {
  const { name = '', labels = {}, annotations = {}, ownerReferences = [] } = metadata ?? {};
  // The cluster reads these copies during its bootstrap, but its members never use them.
  if (spec.bootstrap?.fromVolumes?.includes(name) === true) return false;
  const isOwn = ({ kind, name: owner }: OwnerReference): boolean =>
    (kind === KIND && owner === cluster) || (kind === 'StatefulSet' && isMemberName(cluster, owner));
  const controller = ownerReferences.find((owner) => owner.controller === true);
  if (controller !== undefined && !isOwn(controller)) return false;
  if (labels[LABEL.cluster] === cluster || annotations[LABEL.cluster] === cluster) return true;
  return ownerReferences.some(isOwn) || isReplicaClaim(cluster, name);
}

/** Whether a StatefulSet of a member would use a claim of this name, for any of its replicas. */
function isReplicaClaim(cluster: string, claim: string): boolean {
  const prefix = `${DATA_VOLUME}-`;
  const [, member = ''] = /^(.+)-\d+$/.exec(claim.startsWith(prefix) ? claim.slice(prefix.length) : '') ?? [];
  return isMemberName(cluster, member);
}

/** Accepts any number, because other versions may allow more members. */
function isMemberName(cluster: string, name: string): boolean {
  return name.startsWith(`${cluster}-`) && /^\d+$/.test(name.slice(cluster.length + 1));
}
