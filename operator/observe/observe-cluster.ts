/**
 * Translates Kubernetes objects and member statuses into the input of the plan. Pure.
 */
import { bootstrapSource } from '../api/bootstrap.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { isPaused, volumeSizeOf } from '../api/graveyar-cluster.ts';
import type { KubernetesObject } from '../kubernetes/object.ts';
import type { Answer, Observed, ObservedFailure, ObservedUnlabelled } from '../plan/observed.ts';
import { SERVER_MEMORY_MIN } from '../plan/report/warnings.ts';
import { withChartValueNames } from '../resources/archive-advice.ts';
import { claimName, CONTAINER, memberNames, peerHost, standbyName } from '../resources/names.ts';
import { templateHash } from '../resources/pod-template.ts';
import type { ClusterObjects } from './cluster-objects.ts';
import { observeInspections } from './inspections.ts';
import type { Pod } from './kinds.ts';
import { extraClaims, memberClaims, memberOf, memberPods, ownStatefulSets } from './members/member-objects.ts';
import { observeClaim } from './observe-claim.ts';
import { observePod, observeStatefulSet } from './observe-stateful-set.ts';
import { areCurrent } from './outdated-objects.ts';
import { bytesOf } from './quantity.ts';
import { observeSecurity } from './observe-security.ts';
import type { ReadSecrets } from './observe-security.ts';

/** Everything besides the Kubernetes objects. */
export interface ObservationContext
  extends ReadSecrets, Pick<Observed, 'unusableSecrets' | 'overdueRevocation' | 'zones'> {
  readonly freshClusterId: string;
  readonly answers: ReadonlyMap<string, Answer>;
  readonly secretError: string | null;
  readonly specError?: string | null;
  /** Why each StatefulSet, pod or claim makes no progress, by its name. */
  readonly podErrors: ReadonlyMap<string, string>;
  readonly unlabelled: readonly ObservedUnlabelled[];
  readonly strayClaims: readonly string[];
  readonly lastFailures: readonly ObservedFailure[];
}

/** `cluster` is the validated form of `objects.cluster`. */
export function observeCluster(
  cluster: GraveyarCluster,
  objects: ClusterObjects,
  {
    now,
    freshClusterId,
    answers,
    secretError,
    specError = null,
    podErrors,
    unlabelled,
    strayClaims,
    lastFailures,
    unusableSecrets = [],
    overdueRevocation = null,
    zones,
    ...read
  }: ObservationContext,
): Observed {
  const statefulSets = ownStatefulSets(cluster, objects.statefulSets);
  const pods = memberPods(objects.pods);
  const ofMember = <T extends KubernetesObject>(list: readonly T[], member: string): T | undefined =>
    list.find((one) => memberOf(one) === member);
  return {
    now,
    freshClusterId,
    resource: observeResource(cluster, specError, pods),
    templateHash: templateHash(cluster),
    sharedObjectsCurrent: areCurrent(cluster, objects),
    statefulSets: statefulSets.map((set) => observeStatefulSet(cluster, set, podErrors.get(memberOf(set)) ?? null)),
    pods: pods.map((pod) => observePod(cluster, pod, ofMember(statefulSets, memberOf(pod)), { now, podErrors })),
    claims: memberClaims(objects.claims).map((claim) =>
      observeClaim(cluster, claim, ofMember(pods, memberOf(claim)), now, podErrors.get(claimName(memberOf(claim)))),
    ),
    unlabelled,
    strayClaims,
    inspections: observeInspections(cluster, objects, { now, podErrors }),
    extraClaims: extraClaims(cluster, objects.claims, statefulSets).map((claim) => ({
      member: memberOf(claim),
      claim: claim.metadata?.name ?? '',
      uid: claim.metadata?.uid ?? '',
    })),
    answers: new Map(answers.entries().map(([name, answer]) => [name, withAdvice(cluster, answer)])),
    unusableSecrets,
    overdueRevocation,
    zones,
    ...observeSecurity(cluster, objects, { ...read, now }),
    secretError,
    lastFailures,
  };
}

function observeResource(
  cluster: GraveyarCluster,
  specError: string | null,
  pods: readonly Pod[],
): Observed['resource'] {
  const { metadata, spec, status = {} } = cluster;
  // Without a limit in the spec, a LimitRange may have given the pods one.
  const born = (pod: Pod): string => pod.metadata?.creationTimestamp ?? '';
  const newest = pods.toSorted((a, b) => born(a).localeCompare(born(b))).at(-1);
  const given = newest?.spec?.containers?.find(({ name }) => name === CONTAINER)?.resources?.limits;
  const memory = String(spec.resources.limits?.['memory'] ?? given?.['memory'] ?? '');
  return {
    name: metadata.name,
    generation: metadata.generation,
    deleting: metadata.deletionTimestamp !== undefined,
    paused: isPaused(cluster),
    replicas: spec.replicas,
    storageBytes: bytesOf(volumeSizeOf(cluster)),
    storageSize: volumeSizeOf(cluster),
    reachedBytes: status.volumeSize === undefined ? null : bytesOf(status.volumeSize),
    bytesMax: bytesOf(spec.storage.sizeMax),
    grownBytes: bytesOf(status.grownSize),
    lowMemoryLimit: bytesOf(memory) > 0 && bytesOf(memory) < SERVER_MEMORY_MIN ? memory : undefined,
    whenDeleted: spec.storage.whenDeleted,
    whenQuarantined: spec.storage.whenQuarantined,
    ...(spec.bootstrap === undefined ? {} : { bootstrap: bootstrapSource.parse(spec.bootstrap) }),
    hibernate: spec.hibernate,
    standby: spec.standby && { ...spec.standby, host: peerHost(cluster, standbyName(metadata.name)) },
    standbyHost: spec.standbyHost,
    peerDomain: spec.peerDomain,
    archives: spec.backup !== undefined,
    copies: copiesOf(cluster),
    security: spec.security.mode,
    ...(specError === null ? {} : { specError }),
    status,
  };
}

function withAdvice({ spec: { backup } }: GraveyarCluster, answer: Answer): Answer {
  if (backup === undefined || answer.kind !== 'member' || typeof answer.archive?.error !== 'string') return answer;
  return {
    ...answer,
    archive: { ...answer.archive, error: withChartValueNames(answer.archive.error, 'backup', backup) },
  };
}

function copiesOf({ metadata: { name }, spec, status }: GraveyarCluster): string[] {
  const bootstrap = spec.bootstrap ?? status?.bootstrap;
  return memberNames(name).filter((member) => bootstrap?.fromVolumes?.includes(claimName(member)) === true);
}
