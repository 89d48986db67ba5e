/**
 * A cluster without a confirmed leader. No membership change and no deletion of volumes. Missing
 * StatefulSets are created, the bootstrap member bootstraps the cluster, and pods that do not
 * serve get the current template.
 */
import { isFormed } from '../../api/cluster-status.ts';
import { memberNumber } from '../../resources/names.ts';
import type { Intent, Situation } from '../concern.ts';
import { doStep, wait } from '../concern.ts';
import type { MemberAnswer } from '../observed.ts';
import { answerIn, losesVolumeWithPod, needsRestart, unavailableReasons } from '../slot.ts';
import { isDown, updateInOutage, updateNext } from './rolling-update.ts';
import { recreateWithClass } from './storage-class.ts';
import { recreateOversized } from '../volume-size.ts';

/** The next action while the cluster has no confirmed leader. */
export function withoutLeader(situation: Situation, clusterId: string): Intent {
  const { observed, slots, rules } = situation;
  const bootstrapMember = rules.mayBootstrap(observed, slots);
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
  const volumes = [...slots.values()].filter(({ claim }) => claim !== null).map(({ name }) => name);
  const names = [...memberNames(situation, clusterId), ...volumes];
  const missing = names.find((name) => (slots.get(name)?.statefulSet ?? null) === null);
  if (missing !== undefined) {
    const step = { kind: 'apply-stateful-set', member: missing } as const;
    return doStep('Starting', step, 'CreatingMember', `recreating the StatefulSet of ${missing}`);
  }
  const how = slots.size === 0 ? 'there are no members' : unavailableReasons(slots.values());
  return (
    updateWithoutLeader(situation) ??
    updateInOutage(situation, clusterId) ??
    wait('Starting', `waiting for a confirmed leader. ${how}`)
  );
}

/**
 * The last known members: those of the member with the most applied entries, else those of the
 * status, else the bootstrap member.
 */
function memberNames({ observed, slots }: Situation, clusterId: string): string[] {
  const { name: cluster, status } = observed.resource;
  const answers = [...slots.values()].flatMap((slot) => answerIn(clusterId, slot) ?? []);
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
export function updateWithoutLeader(situation: Situation): Intent | null {
  const { templateHash, resource, secretError } = situation.observed;
  const kept = [...situation.slots.values()].some(({ claim }) => claim?.kept === true);
  const alone = situation.slots.size === 1 || (!kept && !isFormed(resource.status));
  for (const slot of situation.slots.values()) {
    if (!needsRestart(slot, templateHash) || (resource.status.clusterId !== undefined && losesVolumeWithPod(slot)))
      continue;
    const mute = secretError === null && slot.answer.kind === 'unreachable' && slot.pod?.state === 'running';
    if (!isDown(slot) && !(alone && mute)) continue;
    const intent = updateNext(situation, slot);
    if (intent !== null) return intent;
  }
  return recreateOversized(situation) ?? recreateWithClass(situation);
}
