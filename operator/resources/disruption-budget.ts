/**
 * One member of a cluster may be evicted at a time, for example when a node is drained.
 *
 * This includes the only member of a cluster: a budget of zero would block every drain of its node
 * forever. Pods that are not ready can only be evicted while the budget is met (IfHealthyBudget),
 * as they still have a vote. Servers over a database have none. The budget leaves out the unhealthy
 * pods that the plan has labelled as evictable.
 *
 * Members need `minAvailable`. For `maxUnavailable`, Kubernetes counts the replicas of the owners
 * of existing pods. Each member has its own StatefulSet, so a member without a pod would not count
 * as unavailable, and a second one could be evicted.
 */
import type { V1PodDisruptionBudget } from '@kubernetes/client-node';
import { isStandby } from '../api/graveyar-cluster.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { ownedMetadata } from './built-object.ts';
import type { Built } from './built-object.ts';
import { clusterSelector, LABEL } from './names.ts';

/** The budget, with the name of the cluster. */
export function disruptionBudget(cluster: GraveyarCluster): Built<V1PodDisruptionBudget> {
  const { name } = cluster.metadata;
  // Learners have ready pods too. A replacement has the name of the member that it replaces.
  const names = new Set(cluster.status?.members?.map((member) => member.name));
  const hasNoVoters = isStandby(cluster) || cluster.spec.hibernate === true;
  const pods = hasNoVoters ? 1 : Math.max(cluster.spec.replicas, names.size);
  // IfHealthyBudget never counts a minimum of 0 as met.
  const policy = pods === 1 ? 'AlwaysAllow' : 'IfHealthyBudget';
  return {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: ownedMetadata(cluster.metadata, name),
    spec: {
      selector: {
        matchLabels: clusterSelector(name),
        matchExpressions: [{ key: LABEL.evictable, operator: 'DoesNotExist' }],
      },
      ...(cluster.spec.storage.cql === undefined
        ? { minAvailable: pods - 1, unhealthyPodEvictionPolicy: policy }
        : { maxUnavailable: 1, unhealthyPodEvictionPolicy: 'AlwaysAllow' }),
    },
  };
}
