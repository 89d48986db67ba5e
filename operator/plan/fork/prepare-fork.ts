/**
 * Decides whether `spec.bootstrap` can be carried out, and by which member. No member is created
 * meanwhile.
 *
 * Invariant: it begins only if every other volume of the cluster is known to be empty. Otherwise
 * it would hide their events, or they would hide those that it asks for. No volume is changed.
 */
import { claimName, MEMBER_NUMBER_MAX, podName } from '../../resources/names.ts';
import type { Maintenance } from '../action.ts';
import type { ReconcileState } from '../subreconciler.ts';
import { block } from '../subreconciler.ts';
import type { Observed } from '../observed.ts';
import { hiddenClaims } from '../rules.ts';
import type { Instance } from '../instance.ts';
import { unavailableReason } from '../instance.ts';
import type { BootstrapResult } from '../steps/bootstrap.ts';
import { freeName } from '../steps/scale-up.ts';
import { chooseSource } from './choose-source.ts';
import { AWAITED, unreported } from './inspection.ts';
import type { Blocker, VolumeContent } from './inspection.ts';

/** Returns whether `spec.bootstrap` is set, and the operator has not begun with it. */
export function isPreparingFork({ resource: { bootstrap, status } }: Observed): boolean {
  return bootstrap !== undefined && status.forkMember === undefined && status.clusterId === undefined;
}

/** Returns the next action while {@link isPreparingFork}. */
export function prepareFork(state: ReconcileState): BootstrapResult {
  const { observed, instances } = state;
  const { name, bootstrap, copies } = observed.resource;
  const pods = earlierPods(observed);
  if (pods.length > 0) {
    const message = `waiting until the pods of an earlier cluster are deleted: ${pods.join(', ')}`;
    return blocked([{ severity: 'problem', message }]);
  }
  const sources = bootstrap?.fromVolumes?.map((claim) => [claim, contentOf(observed, claim)] as const);
  const choice = sources === undefined ? null : chooseSource(new Map(sources));
  const blockers = [
    ...hiddenClaims(observed).map((claim) => occupied(claim, 'may hold data, but no member can use it')),
    ...[...instances.values()].flatMap((instance) => blockerIn(observed, instance) ?? []),
  ];
  if (Array.isArray(choice)) return blocked([...blockers, ...choice]);
  if (blockers.length > 0) return blocked(blockers);
  // A kept volume may be in another zone than the source.
  const forkMember = freeName(name, new Set([...copies, ...instances.keys()]));
  if (forkMember === null) {
    const message = `all member numbers up to ${MEMBER_NUMBER_MAX} are taken by existing volume claims: delete a claim whose volume is empty`;
    return blocked([{ severity: 'refusal', message }]);
  }
  const { claim = null, skipped = [] } = choice ?? {};
  const creating = `creating ${forkMember} from ${claim ?? 'the backup'}`;
  const without = `, without ${skipped.join(', ')}, which no node can mount: the other volumes belong to a majority of the voters`;
  const event =
    skipped.length === 0
      ? ({ type: 'Normal', reason: 'ChoseSource', message: creating } as const)
      : ({ type: 'Warning', reason: 'PassedOverVolumes', message: creating + without } as const);
  const statusPatch = { forkMember, ...(claim === null ? {} : { forkVolume: claim }) };
  return { decision: { ...block('Bootstrapping', event.message), event }, statusPatch };
}

/** Creates the inspectors that are needed, and deletes the others. */
export function inspectionMaintenance({ observed, instances }: ReconcileState): Maintenance[] {
  const { resource, inspections = [] } = observed;
  const kept = [...instances.values()].filter(needsInspector).map(({ name }) => claimName(name));
  const isDue = isPreparingFork(observed) && resource.hibernate !== true && earlierPods(observed).length === 0;
  const wanted = new Set(isDue ? [...(resource.bootstrap?.fromVolumes ?? []), ...kept] : []);
  const useless = inspections.filter(({ claim, current }) => !current || !wanted.has(claim));
  const missing = [...wanted].filter((claim) => !inspections.some((one) => one.claim === claim));
  return [
    ...useless.map(({ name, uid }): Maintenance => ({ kind: 'end-inspection', name, uid })),
    ...missing.map((claim): Maintenance => ({ kind: 'inspect-volume', claim })),
  ];
}

/** Returns the pods without a StatefulSet of this cluster. They may still acknowledge appends. */
function earlierPods({ pods, statefulSets }: Observed): string[] {
  return pods.flatMap(({ member }) => (statefulSets.some((set) => set.member === member) ? [] : [podName(member)]));
}

/** A claim that is lost, or waits for an earlier storage class, has no volume. */
function needsInspector({ claim, statefulSet }: Instance): boolean {
  return (
    statefulSet === null && claim !== null && !claim.deleting && claim.phase !== 'Lost' && claim.otherClass !== true
  );
}

function contentOf({ inspections = [] }: Observed, claim: string): VolumeContent {
  return inspections.find((one) => one.claim === claim && one.current)?.content ?? AWAITED;
}

/** Returns null if the instance has no data. A member that exists already reports that itself. */
function blockerIn(observed: Observed, instance: Instance): Blocker | null {
  const claim = claimName(instance.name);
  const remedy = 'delete the claim';
  if (instance.claim?.deleting === true) return { severity: 'waiting', message: `waiting until ${claim} is deleted` };
  if (instance.answer.kind === 'member') return occupied(claim, `holds cluster ${instance.answer.clusterId}`);
  if (instance.statefulSet !== null && instance.answer.kind === 'unreachable') {
    return unreported(claim, { kind: 'awaited', error: unavailableReason(instance), unschedulable: false }, remedy);
  }
  if (!needsInspector(instance)) return null;
  const content = contentOf(observed, claim);
  if (content.kind === 'empty') return null;
  if (content.kind === 'data') return occupied(claim, `holds cluster ${content.clusterId}`);
  return unreported(claim, content, remedy);
}

function occupied(claim: string, finding: string): Blocker {
  const ways = `To continue with its data, remove spec.bootstrap, or name the claim in spec.bootstrap.fromVolumes. To give up its data, delete the claim`;
  return { severity: 'refusal', message: `spec.bootstrap is refused, because ${claim} ${finding}. ${ways}` };
}

function blocked(blockers: readonly Blocker[]): BootstrapResult {
  const reported = blockers.filter(({ severity }) => severity !== 'waiting');
  const message = (reported.length > 0 ? reported : blockers).map((one) => one.message).join(' | ');
  const persistent = reported.some(({ severity }) => severity === 'refusal');
  const problem = { reason: persistent ? 'BootstrapRefused' : 'BootstrapWaits', message, persistent };
  return {
    decision: { ...block('Bootstrapping', message), ...(reported.length > 0 ? { problem } : {}) },
    statusPatch: null,
  };
}
