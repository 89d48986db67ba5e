/**
 * Finds pods and claims of members whose labels were removed. Lists and watches select by label, so
 * these are looked up by name.
 */
import { isFormed } from '../api/cluster-status.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { Kind } from '../kubernetes/kind.ts';
import type { CallLimits, KubernetesApi } from '../kubernetes/kubernetes-api.ts';
import type { KubernetesObject } from '../kubernetes/object.ts';
import type { ObservedUnlabelled } from '../plan/observed.ts';
import { claimName, memberSelector, podName } from '../resources/names.ts';
import type { ClusterObjects } from './cluster-objects.ts';
import { findClaims } from './find-claims.ts';
import { claimKind, controllerUid, podKind } from './kinds.ts';
import { hasLabels, memberClaims, memberOf, memberPods, ownStatefulSets } from './members/member-objects.ts';

export interface Unlabelled {
  /** The known objects. Until the cluster is formed, their claims are listed anew. */
  readonly objects: ClusterObjects;
  readonly unlabelled: readonly ObservedUnlabelled[];
  /** See {@link FoundClaims}. */
  readonly strayClaims: readonly string[];
}

/**
 * Checks each StatefulSet that has no labelled pod or claim and, until the cluster is formed, all
 * claims of the namespace. Rejects with an ApiError.
 */
export async function findUnlabelled(
  api: KubernetesApi,
  cluster: GraveyarCluster,
  known: ClusterObjects,
  limits: CallLimits,
): Promise<Unlabelled> {
  if (cluster.spec.storage.cql !== undefined) return { objects: known, unlabelled: [], strayClaims: [] };
  const { statefulSets, pods } = known;
  const all = isFormed(cluster.status ?? {}) ? null : await findClaims(api, cluster, statefulSets, limits);
  const without = (labelled: readonly KubernetesObject[]): string[] => {
    const members = new Set(labelled.map(memberOf));
    return ownStatefulSets(cluster, statefulSets)
      .filter(({ metadata }) => metadata?.deletionTimestamp === undefined)
      .flatMap((set) => (members.has(memberOf(set)) ? [] : [memberOf(set)]));
  };
  const lookUp = async (object: ObservedUnlabelled['object'], member: string): Promise<ObservedUnlabelled[]> => {
    const [kind, name] = object === 'pod' ? ([podKind, podName(member)] as const) : [claimKind, claimName(member)];
    const unlabelled = await findByName(api, kind, cluster, name, limits);
    if (unlabelled === null || !isUnlabelled(cluster, member, unlabelled)) return [];
    return [{ object, member, uid: unlabelled.metadata?.uid ?? '' }];
  };
  // Hibernating members have no StatefulSets, and their claims must not be reported as lost.
  const asleep = cluster.spec.hibernate === true ? (cluster.status?.members ?? []).map(({ name }) => name) : [];
  const claims = memberClaims(known.claims);
  const unclaimed = new Set([...without(claims), ...asleep.filter((name) => !claims.map(memberOf).includes(name))]);
  const searches = [
    ...without(memberPods(pods)).map((member) => lookUp('pod', member)),
    ...(all === null ? [...unclaimed].map((member) => lookUp('claim', member)) : []),
  ];
  const found = (await Promise.all(searches)).flat();
  if (all === null) return { objects: known, unlabelled: found, strayClaims: [] };
  return {
    objects: { ...known, claims: all.labelled },
    unlabelled: [...found, ...all.unlabelled],
    strayClaims: all.stray,
  };
}

/** A list with one item: the operator has no right to get claims. */
async function findByName(
  api: KubernetesApi,
  kind: Kind,
  { metadata: { namespace } }: GraveyarCluster,
  name: string,
  limits: CallLimits,
): Promise<KubernetesObject | null> {
  const scope = { namespace, fieldSelector: `metadata.name=${name}` };
  const { items } = await api.list(kind, scope, { limit: 1, continueToken: null }, limits);
  return items[0] ?? null;
}

/** An object that was found by name may have its labels by now, or belong to another owner. */
function isUnlabelled({ metadata: { name } }: GraveyarCluster, member: string, object: KubernetesObject): boolean {
  const { deletionTimestamp, ownerReferences = [] } = object.metadata ?? {};
  if (deletionTimestamp !== undefined) return false;
  const isTheirs = controllerUid(object) !== null && !ownerReferences.some((owner) => owner.name === member);
  return !isTheirs && !hasLabels(object, memberSelector(name, member));
}
