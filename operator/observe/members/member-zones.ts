/**
 * Finds the zones in which members run. Nodes are read only for a cluster that prefers a zone, so
 * other clusters need no right to read them.
 */
import { errorMessage } from '../../../src/lib/error-message.ts';
import type { GraveyarCluster } from '../../api/graveyar-cluster.ts';
import type { CallLimits, KubernetesApi } from '../../kubernetes/kubernetes-api.ts';
import type { ObservedZones } from '../../plan/observed.ts';
import { ZONE_LABEL } from '../../resources/names.ts';
import { nodeKind } from '../kinds.ts';
import type { Pod } from '../kinds.ts';
import { memberOf, memberPods } from './member-objects.ts';

/** Returns undefined if the spec prefers no zone. Rejects only with the signal's reason. */
export async function readZones(
  api: Pick<KubernetesApi, 'get'>,
  cluster: GraveyarCluster,
  pods: readonly Pod[],
  limits: CallLimits,
): Promise<ObservedZones | undefined> {
  const preferred = cluster.spec.scheduling.leaderZone ?? '';
  if (preferred === '') return undefined;
  const ofMembers = new Map<string, string | null>();
  let error: string | null = null;
  for (const pod of memberPods(pods)) {
    const name = pod.spec?.nodeName ?? '';
    if (name === '') continue;
    try {
      const hasZone = pod.metadata?.labels?.[ZONE_LABEL] !== undefined;
      const { metadata } = hasZone ? pod : await api.get(nodeKind, { namespace: null, name }, limits);
      ofMembers.set(memberOf(pod), metadata?.labels?.[ZONE_LABEL] ?? null);
    } catch (failure) {
      limits.signal.throwIfAborted();
      error ??= `the operator cannot read the zone of node ${name}: ${errorMessage(failure)}`;
    }
  }
  return { preferred, ofMembers, error };
}
