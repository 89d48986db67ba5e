/**
 * Translates a member's StatefulSet and pod for the plan, and detects manual edits.
 */
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { ownsAll } from '../kubernetes/field-ownership.ts';
import type { ObservedPod, ObservedStatefulSet } from '../plan/observed.ts';
import { withChartValueNames } from '../resources/archive-advice.ts';
import { CLASS_ANNOTATION, classNameOf, memberStatefulSet } from '../resources/member-stateful-set.ts';
import { FIELD_MANAGER, LABEL, LEADER_ROLE, POD_FLAGS, TEMPLATE_HASH_ANNOTATION } from '../resources/names.ts';
import { templateHash, unhashedTemplate } from '../resources/pod-template.ts';
import type { Pod, StatefulSet } from './kinds.ts';
import { memberIdOf, memberOf } from './members/member-objects.ts';
import { isInitContainer, podStateOf } from './pod-state.ts';
import type { PodContext } from './pod-state.ts';
import { bytesOf } from './quantity.ts';

/** The revision that a pod was created from, set by the StatefulSet controller. */
const REVISION_LABEL = 'controller-revision-hash';

/** Translates a member's StatefulSet. `podError` says why it has no pod. */
export function observeStatefulSet(
  cluster: GraveyarCluster,
  set: StatefulSet,
  podError: string | null,
): ObservedStatefulSet {
  return {
    member: memberOf(set),
    uid: set.metadata?.uid ?? '',
    deleting: set.metadata?.deletionTimestamp !== undefined,
    templateHash: hashOf(set),
    storageBytes: bytesOf(claimSizeOf(set)),
    deletesVolume: set.spec?.persistentVolumeClaimRetentionPolicy?.whenDeleted === 'Delete',
    memberId: memberIdOf(set),
    replicas: set.spec?.replicas ?? 1,
    drifted: isDrifted(cluster, set),
    podError,
    ...(hasOtherClass(cluster, set) ? { otherClass: true } : {}),
    ...(set.spec?.template?.spec?.initContainers?.some(isInitContainer) === true ? { forks: true } : {}),
  };
}

/** Translates a member's pod. `set` is the member's StatefulSet, if that exists. */
export function observePod(
  cluster: GraveyarCluster,
  pod: Pod,
  set: StatefulSet | undefined,
  context?: PodContext,
): ObservedPod {
  const { error, ...state } = podStateOf(pod, context);
  const source = state.restoreFailed === true ? cluster.spec.bootstrap?.fromBackup : undefined;
  return {
    member: memberOf(pod),
    uid: pod.metadata?.uid ?? '',
    deleting: pod.metadata?.deletionTimestamp !== undefined,
    ...state,
    error: source === undefined || error === null ? error : withChartValueNames(error, 'bootstrap.fromBackup', source),
    templateHash: hashOf(pod),
    oldRevision: set !== undefined && !isDrifted(cluster, set) && isOldRevision(pod, set),
    leaderLabel: pod.metadata?.labels?.[LABEL.role] === LEADER_ROLE,
    flags: POD_FLAGS.filter((flag) => pod.metadata?.labels?.[LABEL[flag]] !== undefined),
    memberId: memberIdOf(pod),
  };
}

/** A policy may have set the class in the template. Earlier versions wrote no annotation. */
function hasOtherClass(cluster: GraveyarCluster, { spec }: StatefulSet): boolean {
  const template = spec?.volumeClaimTemplates?.[0];
  const asked = template?.metadata?.annotations?.[CLASS_ANNOTATION];
  if (asked !== undefined) return asked !== classNameOf(cluster);
  return template?.spec?.storageClassName !== cluster.spec.storage.storageClassName;
}

/** The size in its claim template, which is immutable. */
function claimSizeOf({ spec }: StatefulSet): string | undefined {
  return spec?.volumeClaimTemplates?.[0]?.spec?.resources?.requests?.storage;
}

/** Returns whether somebody has changed or removed a field of the operator. */
function isDrifted(cluster: GraveyarCluster, set: StatefulSet): boolean {
  // The content of an older template is unknown.
  if (hashOf(set) !== templateHash(cluster)) return false;
  const member = memberOf(set);
  const { spec } = memberStatefulSet(cluster, member, { claimTemplates: [] });
  return !ownsAll(set, FIELD_MANAGER, { spec: { ...spec, template: unhashedTemplate(cluster, member) } });
}

function isOldRevision({ metadata }: Pod, set: StatefulSet): boolean {
  const { observedGeneration, updateRevision = '' } = set.status ?? {};
  const revision = metadata?.labels?.[REVISION_LABEL] ?? '';
  if (updateRevision === '' || revision === '' || observedGeneration !== set.metadata?.generation) return false;
  return revision !== updateRevision;
}

function hashOf({ metadata }: Pod | StatefulSet): string | null {
  return metadata?.annotations?.[TEMPLATE_HASH_ANNOTATION] ?? null;
}
