/**
 * Translates the Deployment of a cluster over a CQL database and its pods for the plan. Pure.
 */
import type { CqlStorage } from '../api/cql-storage.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { ObservedCql } from '../plan/cql/cql-observed.ts';
import type { Observed } from '../plan/observed.ts';
import { cqlTemplateHash } from '../resources/cql-deployment.ts';
import { LABEL, TEMPLATE_HASH_ANNOTATION } from '../resources/names.ts';
import type { ClusterObjects } from './cluster-objects.ts';
import { controllerUid, deploymentKind } from './kinds.ts';
import type { Deployment, Pod } from './kinds.ts';
import { podStateOf } from './pod-state.ts';

/** The pods of the Deployment, by name. Kubernetes keeps evicted pods; they are left out. */
export function serverPods(pods: readonly Pod[]): (readonly [name: string, pod: Pod])[] {
  return pods
    .filter(({ metadata }) => metadata?.labels?.[LABEL.member] === undefined)
    .filter(({ status }) => status?.phase !== 'Failed' && status?.phase !== 'Succeeded')
    .map((pod) => [pod.metadata?.name ?? '', pod] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Adds the Deployment and its pods to `common`, the observations that both engines share. */
export function observeCql(
  cluster: GraveyarCluster,
  cql: CqlStorage,
  objects: ClusterObjects,
  common: Observed,
  podErrors: ReadonlyMap<string, string> = new Map(),
): ObservedCql {
  const deployment = objects.shared.find(
    (object): object is Deployment =>
      object.kind === deploymentKind.kind && controllerUid(object) === cluster.metadata.uid,
  );
  const { observedGeneration = -1, replicas = 0, updatedReplicas = 0, conditions = [] } = deployment?.status ?? {};
  const stuck =
    conditions.find(({ type, status }) => type === 'ReplicaFailure' && status === 'True') ??
    conditions.find(({ type, status }) => type === 'Progressing' && status === 'False');
  const hash = cqlTemplateHash(cluster, cql);
  return {
    ...common,
    servers: serverPods(objects.pods).map(([name, pod]) => ({
      name,
      deleting: pod.metadata?.deletionTimestamp !== undefined,
      ...podStateOf(pod, { now: common.now, podErrors }),
      current: pod.metadata?.annotations?.[TEMPLATE_HASH_ANNOTATION] === hash,
      answer: common.answers.get(name) ?? { kind: 'unreachable', reason: 'it was not queried' },
    })),
    rolledOut: observedGeneration === deployment?.metadata?.generation && updatedReplicas === replicas,
    rolloutError: stuck?.message ?? null,
  };
}
