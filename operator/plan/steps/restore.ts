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
import type { Decision, ReconcileState } from '../subreconciler.ts';
import { doStep, block } from '../subreconciler.ts';
import type { Instance } from '../instance.ts';
import type { BootstrapResult } from './bootstrap.ts';

/** Returns why the pod that restores fails. Kubernetes repeats the restore. */
export function restoreFailure(state: ReconcileState): Problem | null {
  const pod = restoringInstance(state)?.pod;
  if (pod?.state !== 'failing' || pod.error === null || isCorrected(state)) return null;
  const advice =
    pod.restoreFailed && !pod.diskFailed ? '. Correct bootstrap.fromBackup or its Secrets; the pod tries again' : '';
  return { reason: 'RestoreFailed', persistent: true, message: `cannot restore: ${pod.error}${advice}` };
}

/** Returns whether the restore fails, and no member has ever reported data. */
export function isCorrectable(state: ReconcileState): boolean {
  return restoringInstance(state)?.pod?.restoreFailed === true && !isFormed(state.observed.resource.status);
}

/**
 * Discards a failed restore whose source was corrected, and then records the new source. Returns
 * null if there is no correction, or the earlier restore has succeeded.
 */
export function correctRestore(state: ReconcileState): BootstrapResult | null {
  const { bootstrap, status } = state.observed.resource;
  const instance = restoringInstance(state);
  if (bootstrap === undefined || !isCorrected(state)) return null;
  if (isFormed(status) || instance?.answer.kind === 'member') return null;
  if (instance !== undefined) return { decision: discard(instance), statusPatch: null };
  return { decision: block('Bootstrapping', 'restoring from the corrected source'), statusPatch: { bootstrap } };
}

/** The claim goes first, because only the pod proves that the volume has no store. */
function discard({ name: member, statefulSet, pod, claim }: Instance): Decision {
  const message = `discarding the failed restore of ${member}, because bootstrap.fromBackup has changed`;
  const mayHaveStore = pod === null ? claim?.deleting === false : !pod.deleting && pod.restoreFailed !== true;
  if (mayHaveStore) {
    const doubt = `bootstrap.fromBackup has changed, but the earlier restore may succeed: wait for that restore, revert the change, or delete the StatefulSet ${member} and the claim ${claimName(member)}`;
    return { ...block('Bootstrapping', doubt), problem: { reason: 'BootstrapWaits', message: doubt } };
  }
  if (claim?.deleting === false) {
    if (pod?.restoreFailed !== true) return block('Bootstrapping', `waiting for the next pod of ${member}`);
    return doStep('Bootstrapping', { kind: 'delete-claim', member, claimUid: claim.uid }, 'DeletingVolume', message);
  }
  if (statefulSet === null || statefulSet.deleting) return block('Bootstrapping', message);
  const step = { kind: 'delete-stateful-set', member, statefulSetUid: statefulSet.uid } as const;
  return doStep('Bootstrapping', step, 'DiscardingRestore', message);
}

/** Reports a correction that came when the restore had just succeeded. */
export function lateCorrection(state: ReconcileState): Problem | null {
  if (!isCorrected(state) || !isFormed(state.observed.resource.status)) return null;
  const message =
    'the restore in status.bootstrap succeeded before bootstrap.fromBackup was changed. To keep its events, remove bootstrap; otherwise delete the GraveyarCluster and its claims, and create it again';
  return { reason: 'BootstrapRefused', persistent: true, message };
}

function isCorrected({ observed: { resource } }: ReconcileState): boolean {
  const wanted = resource.bootstrap?.fromBackup;
  const begun = resource.status.bootstrap?.fromBackup;
  return wanted !== undefined && begun !== undefined && canonicalJson(wanted) !== canonicalJson(begun);
}

function restoringInstance({ observed, instances }: ReconcileState): Instance | undefined {
  const { bootstrap, status } = observed.resource;
  const restores = bootstrap?.fromBackup !== undefined && status.clusterId === undefined;
  return restores ? instances.get(status.forkMember ?? '') : undefined;
}

/**
 * Takes the init containers out of the first member's StatefulSet as soon as the cluster exists.
 * The rolling update would reach it last, and meanwhile an empty volume would become a second
 * cluster. The running pod is not touched.
 */
export function endFork({ instances }: ReconcileState): Decision | null {
  const instance = instances.values().find(({ statefulSet }) => statefulSet?.forks === true && !statefulSet.deleting);
  if (instance === undefined) return null;
  const step = { kind: 'apply-stateful-set', member: instance.name } as const;
  return doStep('Bootstrapping', step, 'UpdatingMember', `removing the init containers of ${instance.name}`);
}
