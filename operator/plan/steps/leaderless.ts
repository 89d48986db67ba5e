/**
 * A cluster without a confirmed leader. No membership change and no deletion of volumes. Missing
 * StatefulSets are created, the bootstrap member bootstraps the cluster, and pods that do not
 * serve get the current template.
 */
import { isFormed } from '../../api/cluster-status.ts';
import { memberNumber } from '../../resources/names.ts';
import type { Decision, ReconcileState } from '../subreconciler.ts';
import { doStep, wait } from '../subreconciler.ts';
import type { MemberAnswer } from '../observed.ts';
import { answerIn, losesVolumeWithPod, needsRestart, unavailableReasons } from '../instance.ts';
import { isDown, updateInOutage, updateNext } from './rolling-update.ts';
import { recreateWithClass } from './storage-class.ts';
import { recreateOversized } from '../volumes/volume-size.ts';

/** The next action while the cluster has no confirmed leader. */
export function withoutLeader(state: ReconcileState, clusterId: string): Decision {
  const { observed, instances, rules } = state;
  const bootstrapMember = rules.mayBootstrap(observed, instances);
  if (bootstrapMember?.answer.kind === 'waiting') {
    const { memberId } = bootstrapMember.answer;
    const step = { kind: 'bootstrap', member: bootstrapMember.name, clusterId, memberId } as const;
    return doStep(
      'Bootstrapping',
      step,
      'BootstrappingCluster',
      `bootstrapping cluster ${clusterId} at ${bootstrapMember.name} (${memberId})`,
    );
  }
  const volumes = [...instances.values()].filter(({ claim }) => claim !== null).map(({ name }) => name);
  const names = [...memberNames(state, clusterId), ...volumes];
  const missing = names.find((name) => (instances.get(name)?.statefulSet ?? null) === null);
  if (missing !== undefined) {
    const step = { kind: 'apply-stateful-set', member: missing } as const;
    return doStep('Starting', step, 'CreatingMember', `recreating the StatefulSet of ${missing}`);
  }
  const how = instances.size === 0 ? 'there are no members' : unavailableReasons(instances.values());
  return (
    updateWithoutLeader(state) ??
    updateInOutage(state, clusterId) ??
    wait('Starting', `waiting for a confirmed leader. ${how}`)
  );
}

/**
 * The last known members: those of the member with the most applied entries, else those of the
 * status, else the bootstrap member.
 */
function memberNames({ observed, instances }: ReconcileState, clusterId: string): string[] {
  const { name: cluster, status } = observed.resource;
  const answers = [...instances.values()].flatMap((instance) => answerIn(clusterId, instance) ?? []);
  const newest = answers.reduce<MemberAnswer | null>(
    (best, one) => (best === null || one.appliedIndex > best.appliedIndex ? one : best),
    null,
  );
  const listed = (status.members ?? []).filter(({ role }) => role !== 'waiting').map(({ name }) => name);
  const bootstrapMember = status.bootstrapMember === undefined ? [] : [status.bootstrapMember.name];
  const names = newest?.members.map(({ name }) => name) ?? (listed.length > 0 ? listed : bootstrapMember);
  return names.filter((name) => memberNumber(cluster, name) !== null);
}

/**
 * Updates members that do not run: stopping them costs nothing, and their template may be the
 * cause.
 *
 * A running pod waits for {@link updateInOutage}, because other members may need it.
 * Exception: the only member, or a member before the cluster exists, is restarted if it is neither
 * ready nor reachable, unless the operator itself could not query it.
 */
export function updateWithoutLeader(state: ReconcileState): Decision | null {
  const { templateHash, resource, secretError } = state.observed;
  const kept = state.instances.values().some(({ claim }) => claim?.kept === true);
  const alone = state.instances.size === 1 || (!kept && !isFormed(resource.status));
  for (const instance of state.instances.values()) {
    if (
      !needsRestart(instance, templateHash) ||
      (resource.status.clusterId !== undefined && losesVolumeWithPod(instance))
    )
      continue;
    const unreachable =
      secretError === null && instance.answer.kind === 'unreachable' && instance.pod?.state === 'running';
    if (!isDown(instance) && !(alone && unreachable)) continue;
    const decision = updateNext(state, instance);
    if (decision !== null) return decision;
  }
  return recreateOversized(state) ?? recreateWithClass(state);
}
