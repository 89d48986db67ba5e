/**
 * Leaves the first release, whose members cannot talk to those of any later one, and do not know
 * the flags of the current template. A rolling update would break one member and never end.
 *
 * Invariant: while such a member exists, the only steps are those of the full stop, and a cluster
 * of several members gets none without the user's annotation, because the majority goes down.
 */
import { FULL_STOP_ANNOTATION } from '../../api/graveyar-cluster.ts';
import type { Problem } from '../action.ts';
import type { Decision, ReconcileState } from '../subreconciler.ts';
import { block } from '../subreconciler.ts';
import { updateNext } from './rolling-update.ts';
import type { Instance } from '../instance.ts';
import { losesVolumeWithPod } from '../instance.ts';

/** Returns null if no member runs the first release. */
export function fullStop(state: ReconcileState): Decision | null {
  const old = oldInstances(state);
  if (old.length === 0) return null;
  if (fullStopRefusal(state) !== null) return block('FullStop', 'waiting for the steps in the condition Degraded');
  // All templates are updated first, because a pod that Kubernetes creates during the stop must be
  // a new one.
  const { templateHash } = state.observed;
  const unprepared = old.filter(({ statefulSet }) => statefulSet !== null && statefulSet.templateHash !== templateHash);
  const steps = (unprepared.length > 0 ? unprepared : old).map((instance) => updateNext(state, instance, 'FullStop'));
  // Without a step, StatefulSets are missing or being deleted, which other subreconcilers repair.
  return steps.find((decision) => decision !== null) ?? null;
}

/**
 * Returns what the user must do before the full stop. Returns null if the user need do nothing, or
 * if no full stop is needed.
 */
export function fullStopRefusal(state: ReconcileState): Problem | null {
  const { observed, instances } = state;
  const old = oldInstances(state);
  if (observed.firstRelease === undefined || old.length === 0) return null;
  const { hasNewImage, isStopAllowed } = observed.firstRelease;
  const isAlone = [...instances.values()].filter(({ statefulSet }) => statefulSet !== null).length === 1;
  const terminating = old.filter(losesVolumeWithPod).map(({ name }) => name);
  const annotate = `kubectl annotate graveyarcluster ${observed.resource.name} ${FULL_STOP_ANNOTATION}=true`;
  const steps = [
    ...(terminating.length === 0
      ? []
      : [`copy the data of ${terminating.join(', ')}, whose volume goes with its pod, and delete that pod`]),
    ...(hasNewImage ? [] : ['set spec.image.reference to an image of version 0.2.0 or later, under a new tag']),
    ...(isStopAllowed || isAlone ? [] : [`run "${annotate}" when clients can wait until all members have restarted`]),
  ];
  if (steps.length === 0) return null;
  const names = old.map(({ name }) => name).join(', ');
  const cause = `members of the first release, 5c81a1b (${names}), cannot talk to later ones, so the operator changes no member`;
  return {
    reason: 'FullStopRequired',
    persistent: true,
    message: `${cause}. To upgrade and keep all data: ${steps.join('; then ')}`,
  };
}

/** Members that report their disk run a later release, whatever made their template. */
function oldInstances({ observed, instances }: ReconcileState): Instance[] {
  return [...instances.values()].filter(({ name, answer }) => {
    const isLater = answer.kind === 'member' && answer.members.some(({ disk }) => disk !== null);
    return observed.firstRelease?.members.includes(name) === true && !isLater;
  });
}
