/**
 * What surrounds a restore (`spec.bootstrap.fromBackup`), which the pod of the first member carries
 * out.
 *
 * Invariants: once the cluster exists, no new pod restores or forks. A volume only ever gets the
 * source in `status.bootstrap`, so a corrected restore begins on a new volume. Otherwise it could
 * accept what the earlier one has completed at the last moment.
 */
import { isFormed } from '../../api/cluster-status.ts';
import { claimName } from '../../resources/names.ts';
import { canonicalJson } from '../../resources/template-hash.ts';
import type { Problem } from '../action.ts';
import type { Intent, Situation } from '../concern.ts';
import { doStep, hold } from '../concern.ts';
import type { Slot } from '../slot.ts';
import type { BootstrapDecision } from './bootstrap.ts';

/** Returns why the pod that restores fails. Kubernetes repeats the restore. */
export function restoreFailure(situation: Situation): Problem | null {
  const pod = restoringSlot(situation)?.pod;
  if (pod?.state !== 'failing' || pod.error === null || isCorrected(situation)) return null;
  const advice = pod.restoreFailed === true ? '. Correct bootstrap.fromBackup or its Secrets; the pod tries again' : '';
  return { reason: 'RestoreFailed', lasts: true, message: `cannot restore: ${pod.error}${advice}` };
}

/** Returns whether the restore fails, and no member has ever reported data. */
export function isCorrectable(situation: Situation): boolean {
  return restoringSlot(situation)?.pod?.restoreFailed === true && !isFormed(situation.observed.resource.status);
}

/**
 * Discards a failed restore whose source was corrected, and then records the new source. Returns
 * null if there is no correction, or the earlier restore has succeeded.
 */
export function correctRestore(situation: Situation): BootstrapDecision | null {
  const { bootstrap, status } = situation.observed.resource;
  const slot = restoringSlot(situation);
  if (bootstrap === undefined || !isCorrected(situation)) return null;
  if (isFormed(status) || slot?.answer.kind === 'member') return null;
  if (slot !== undefined) return { intent: discard(slot), decided: null };
  return { intent: hold('Bootstrapping', 'restoring from the corrected source'), decided: { bootstrap } };
}

/** The claim goes first, because only the pod proves that the volume has no store. */
function discard({ name: member, statefulSet, pod, claim }: Slot): Intent {
  const message = `discarding the failed restore of ${member}, because bootstrap.fromBackup has changed`;
  const mayHaveStore = pod === null ? claim?.deleting === false : !pod.deleting && pod.restoreFailed !== true;
  if (mayHaveStore) {
    const doubt = `bootstrap.fromBackup has changed, but the earlier restore may succeed: wait for it, take the change back, or delete the StatefulSet ${member} and the claim ${claimName(member)}`;
    return { ...hold('Bootstrapping', doubt), problem: { reason: 'BootstrapWaits', message: doubt } };
  }
  if (claim?.deleting === false) {
    if (pod?.restoreFailed !== true) return hold('Bootstrapping', `waiting for the next pod of ${member}`);
    return doStep('Bootstrapping', { kind: 'delete-claim', member, claimUid: claim.uid }, 'DeletingVolume', message);
  }
  if (statefulSet === null || statefulSet.deleting) return hold('Bootstrapping', message);
  const step = { kind: 'delete-stateful-set', member, statefulSetUid: statefulSet.uid } as const;
  return doStep('Bootstrapping', step, 'DiscardingRestore', message);
}

/** Reports a correction that came when the restore had just succeeded. */
export function lateCorrection(situation: Situation): Problem | null {
  if (!isCorrected(situation) || !isFormed(situation.observed.resource.status)) return null;
  const message =
    'the restore in status.bootstrap succeeded before bootstrap.fromBackup was changed. To keep its events, remove bootstrap; otherwise delete the GraveyarCluster and its claims, and create it again';
  return { reason: 'BootstrapRefused', lasts: true, message };
}

function isCorrected({ observed: { resource } }: Situation): boolean {
  const wanted = resource.bootstrap?.fromBackup;
  const begun = resource.status.bootstrap?.fromBackup;
  return wanted !== undefined && begun !== undefined && canonicalJson(wanted) !== canonicalJson(begun);
}

function restoringSlot({ observed, slots }: Situation): Slot | undefined {
  const { bootstrap, status } = observed.resource;
  const restores = bootstrap?.fromBackup !== undefined && status.clusterId === undefined;
  return restores ? slots.get(status.forkMember ?? '') : undefined;
}

/**
 * Takes the init containers out of the first member's StatefulSet as soon as the cluster exists.
 * The rolling update would reach it last, and meanwhile an empty volume would become a second
 * cluster. The running pod is not touched.
 */
export function endFork({ slots }: Situation): Intent | null {
  const slot = [...slots.values()].find(({ statefulSet }) => statefulSet?.forks === true && !statefulSet.deleting);
  if (slot === undefined) return null;
  const step = { kind: 'apply-stateful-set', member: slot.name } as const;
  return doStep('Bootstrapping', step, 'UpdatingMember', `removing the init containers of ${slot.name}`);
}
