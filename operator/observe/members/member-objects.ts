/**
 * Assigns objects to members. Both the label and the name must match, as anybody can set either.
 */
import type { GraveyarCluster } from '../../api/graveyar-cluster.ts';
import type { KubernetesObject } from '../../kubernetes/object.ts';
import { claimName, DATA_VOLUME, LABEL, podName } from '../../resources/names.ts';
import { controllerUid } from '../kinds.ts';
import type { Claim, Pod, StatefulSet } from '../kinds.ts';

/** Returns the member name in the object's label, or an empty string without that label. */
export function memberOf({ metadata }: KubernetesObject): string {
  return metadata?.labels?.[LABEL.member] ?? '';
}

/** StatefulSets that this GraveyarCluster controls. */
export function ownStatefulSets(
  cluster: GraveyarCluster,
  statefulSets: readonly StatefulSet[],
): readonly StatefulSet[] {
  return statefulSets.filter(
    (set) =>
      controllerUid(set) === cluster.metadata.uid && memberOf(set) !== '' && set.metadata?.name === memberOf(set),
  );
}

/** Pods with the name of their member's pod. */
export function memberPods(pods: readonly Pod[]): readonly Pod[] {
  return pods.filter((pod) => memberOf(pod) !== '' && pod.metadata?.name === podName(memberOf(pod)));
}

/** Claims with the name of their member's claim. */
export function memberClaims(claims: readonly Claim[]): readonly Claim[] {
  return claims.filter((claim) => memberOf(claim) !== '' && claim.metadata?.name === claimName(memberOf(claim)));
}

/**
 * Claims that StatefulSets of this cluster made for additional replicas (`data-<member>-1` and so
 * on), and that are not being deleted.
 */
export function extraClaims(
  { metadata, spec, status }: GraveyarCluster,
  claims: readonly Claim[],
  statefulSets: readonly StatefulSet[],
): readonly Claim[] {
  const members = new Set(statefulSets.map(memberOf));
  return claims.filter((claim) => {
    const member = memberOf(claim);
    const { name = '', deletionTimestamp, creationTimestamp = '' } = claim.metadata ?? {};
    const prefix = `${DATA_VOLUME}-${member}-`;
    const replica = name.startsWith(prefix) ? name.slice(prefix.length) : '';
    if (!members.has(member) || deletionTimestamp !== undefined || !/^[1-9]\d*$/.test(replica)) return false;
    // Something else may have created a claim of that name, such as a copy with the same labels.
    const isOld = Date.parse(creationTimestamp) < Date.parse(metadata.creationTimestamp ?? '');
    const isCopy =
      claim.spec?.dataSourceRef !== undefined ||
      (spec.bootstrap ?? status?.bootstrap)?.fromVolumes?.includes(name) === true;
    return !isOld && !isCopy;
  });
}

/** Whether the object has all of these labels. */
export function hasLabels({ metadata }: KubernetesObject, labels: Readonly<Record<string, string>>): boolean {
  return Object.entries(labels).every(([key, value]) => metadata?.labels?.[key] === value);
}

/** Returns the label `graveyar.dev/member-id`, or null if it is missing or not a number. */
export function memberIdOf({ metadata }: KubernetesObject): number | null {
  const text = metadata?.labels?.[LABEL.memberId] ?? '';
  const id = Number(text);
  return /^\d{1,16}$/.test(text) && Number.isSafeInteger(id) ? id : null;
}
