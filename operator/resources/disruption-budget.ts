/**
 * One member of a cluster may be evicted at a time, for example when a node is drained.
 *
 * This includes the only member of a cluster: a budget of zero would block every drain of its node
 * forever. Pods that are not ready can only be evicted while the budget is met (IfHealthyBudget),
 * as they still have a vote. Servers over a database have none.
 */
import type { V1PodDisruptionBudget } from '@kubernetes/client-node';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { ownedMetadata } from './built-object.ts';
import type { Built } from './built-object.ts';
import { clusterSelector } from './names.ts';

/** The budget, with the name of the cluster. */
export function disruptionBudget(cluster: GraveyarCluster): Built<V1PodDisruptionBudget> {
  const { name } = cluster.metadata;
  return {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: ownedMetadata(cluster.metadata, name),
    spec: {
      maxUnavailable: 1,
      selector: { matchLabels: clusterSelector(name) },
      unhealthyPodEvictionPolicy: cluster.spec.storage.cql === undefined ? 'IfHealthyBudget' : 'AlwaysAllow',
    },
  };
}
