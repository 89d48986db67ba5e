/**
 * Translates the inspectors of volumes and their pods for the plan. Pure.
 */
import * as z from 'zod';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { ObservedInspection, VolumeContent } from '../plan/fork/inspection.ts';
import { CLAIM_ANNOTATION, inspector, INSPECTOR_LABEL } from '../resources/inspector.ts';
import { CONTAINER, TEMPLATE_HASH_ANNOTATION } from '../resources/names.ts';
import type { ClusterObjects } from './cluster-objects.ts';
import { controllerUid } from './kinds.ts';
import type { Pod, StatefulSet } from './kinds.ts';
import { podStateOf } from './pod-state.ts';
import type { PodContext } from './pod-state.ts';

/** How long the pod of an inspector waits for a node before its volume may be skipped. */
export const UNSCHEDULABLE_MILLIS = 10_000;

/** What `graveyar cluster fork --report` writes. */
const REPORT = z.union([
  z.object({ clusterId: z.null() }),
  z.object({
    clusterId: z.string(),
    memberId: z.int(),
    term: z.int(),
    lastIndex: z.int(),
    voters: z.array(z.int()),
    quarantined: z.boolean(),
    defect: z.string().nullable(),
  }),
]);

/** Returns the inspectors that this GraveyarCluster controls. */
export function ownInspectors(cluster: GraveyarCluster, sets: readonly StatefulSet[]): readonly StatefulSet[] {
  return sets.filter(
    (set) => controllerUid(set) === cluster.metadata.uid && set.metadata?.labels?.[INSPECTOR_LABEL] !== undefined,
  );
}

/** Returns one inspection for each inspector. */
export function observeInspections(
  cluster: GraveyarCluster,
  { statefulSets, pods }: ClusterObjects,
  context: PodContext,
): ObservedInspection[] {
  return ownInspectors(cluster, statefulSets).map(({ metadata = {} }) => {
    const { name = '', uid = '', annotations = {} } = metadata;
    const claim = annotations[CLAIM_ANNOTATION] ?? '';
    const hash = inspector(cluster, claim).metadata.annotations?.[TEMPLATE_HASH_ANNOTATION];
    const pod = pods.find((one) => controllerUid(one) === uid);
    const content: VolumeContent =
      pod === undefined
        ? { kind: 'awaited', error: context.podErrors.get(name) ?? null, unschedulable: false }
        : contentOf(pod, context);
    return { name, uid, claim, current: annotations[TEMPLATE_HASH_ANNOTATION] === hash, content };
  });
}

function contentOf(pod: Pod, context: PodContext): VolumeContent {
  const container = pod.status?.containerStatuses?.find(({ name }) => name === CONTAINER);
  const ended = container?.state?.terminated ?? container?.lastState?.terminated;
  if (ended?.exitCode === 0) return reported(ended.message ?? '');
  // While the container runs again, its last error still counts.
  const shown =
    ended === undefined
      ? pod
      : { ...pod, status: { containerStatuses: [{ name: CONTAINER, state: { terminated: ended } }] } };
  const { state, error } = podStateOf(shown, context);
  if (state === 'failing') return { kind: 'failed', error: error ?? 'its pod fails' };
  const age = Date.parse(context.now) - Date.parse(pod.metadata?.creationTimestamp ?? '');
  return {
    kind: 'awaited',
    error,
    unschedulable: state === 'unscheduled' && error !== null && age >= UNSCHEDULABLE_MILLIS,
  };
}

function reported(message: string): VolumeContent {
  try {
    const report = REPORT.parse(JSON.parse(message));
    return report.clusterId === null ? { kind: 'empty' } : { kind: 'data', ...report };
  } catch {
    return { kind: 'failed', error: `its pod ended without a valid report: ${JSON.stringify(message.slice(0, 200))}` };
  }
}
