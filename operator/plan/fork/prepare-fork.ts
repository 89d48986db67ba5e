/**
 * Decides whether `spec.bootstrap` can be carried out, and by which member. No member is created
 * meanwhile.
 *
 * Invariant: it begins only if every other volume of the cluster is known to be empty. Otherwise
 * it would hide their events, or they would hide those that it asks for. No volume is changed.
 */
import { claimName, MEMBER_NUMBER_MAX, podName } from '../../resources/names.ts';
import type { Upkeep } from '../action.ts';
import type { Situation } from '../concern.ts';
import { hold } from '../concern.ts';
import type { Observed } from '../observed.ts';
import { hiddenClaims } from '../rules.ts';
import type { Slot } from '../slot.ts';
import { unavailableReason } from '../slot.ts';
import type { BootstrapDecision } from '../steps/bootstrap.ts';
import { freeName } from '../steps/scale-up.ts';
import { chooseSource } from './choose-source.ts';
import { AWAITED, unreported } from './inspection.ts';
import type { Obstacle, VolumeContent } from './inspection.ts';

/** Returns whether `spec.bootstrap` is set, and the operator has not begun with it. */
export function isPreparingFork({ resource: { bootstrap, status } }: Observed): boolean {
  return bootstrap !== undefined && status.forkMember === undefined && status.clusterId === undefined;
}

/** Returns the next action while {@link isPreparingFork}. */
export function prepareFork(situation: Situation): BootstrapDecision {
  const { observed, slots } = situation;
  const { name, bootstrap, copies } = observed.resource;
  const pods = earlierPods(observed);
  if (pods.length > 0) {
    const message = `waiting until the pods of an earlier cluster are deleted: ${pods.join(', ')}`;
    return blocked([{ severity: 'problem', message }]);
  }
  const sources = bootstrap?.fromVolumes?.map((claim) => [claim, contentOf(observed, claim)] as const);
  const choice = sources === undefined ? null : chooseSource(new Map(sources));
  const obstacles = [
    ...hiddenClaims(observed).map((claim) => occupied(claim, 'may hold data, but no member can use it')),
    ...[...slots.values()].flatMap((slot) => obstacleIn(observed, slot) ?? []),
  ];
  if (Array.isArray(choice)) return blocked([...obstacles, ...choice]);
  if (obstacles.length > 0) return blocked(obstacles);
  // A kept volume may be in another zone than the source.
  const forkMember = freeName(name, new Set([...copies, ...slots.keys()]));
  if (forkMember === null) {
    const message = `volume claims have all member numbers up to ${MEMBER_NUMBER_MAX}: delete an empty one`;
    return blocked([{ severity: 'refusal', message }]);
  }
  const { claim = null, passedOver = [] } = choice ?? {};
  const creating = `creating ${forkMember} from ${choice === null ? 'the backup' : (claim ?? 'the copied volumes')}`;
  const without = `, without ${passedOver.join(', ')}, which no node can mount: the other volumes are of a majority`;
  const event =
    passedOver.length === 0
      ? ({ type: 'Normal', reason: 'ChoseSource', message: creating } as const)
      : ({ type: 'Warning', reason: 'PassedOverVolumes', message: creating + without } as const);
  const decided = { forkMember, ...(claim === null ? {} : { forkVolume: claim }) };
  return { intent: { ...hold('Bootstrapping', event.message), event }, decided };
}

/** Creates the inspectors that are needed, and deletes the others. */
export function inspectionUpkeep({ observed, slots }: Situation): Upkeep[] {
  const { resource, inspections = [] } = observed;
  const kept = [...slots.values()].filter(needsInspector).map(({ name }) => claimName(name));
  const isDue = isPreparingFork(observed) && resource.hibernate !== true && earlierPods(observed).length === 0;
  const wanted = new Set(isDue ? [...(resource.bootstrap?.fromVolumes ?? []), ...kept] : []);
  const useless = inspections.filter(({ claim, current }) => !current || !wanted.has(claim));
  const missing = [...wanted].filter((claim) => !inspections.some((one) => one.claim === claim));
  return [
    ...useless.map(({ name, uid }): Upkeep => ({ kind: 'end-inspection', name, uid })),
    ...missing.map((claim): Upkeep => ({ kind: 'inspect-volume', claim })),
  ];
}

/** Returns the pods without a StatefulSet of this cluster. They may still acknowledge appends. */
function earlierPods({ pods, statefulSets }: Observed): string[] {
  return pods.flatMap(({ member }) => (statefulSets.some((set) => set.member === member) ? [] : [podName(member)]));
}

/** A claim that is lost, or waits for an earlier storage class, has no volume. */
function needsInspector({ claim, statefulSet }: Slot): boolean {
  return (
    statefulSet === null && claim !== null && !claim.deleting && claim.phase !== 'Lost' && claim.otherClass !== true
  );
}

function contentOf({ inspections = [] }: Observed, claim: string): VolumeContent {
  return inspections.find((one) => one.claim === claim && one.current)?.content ?? AWAITED;
}

/**
 * Returns null if the slot has no data. Earlier versions of the operator started members at this
 * stage.
 */
function obstacleIn(observed: Observed, slot: Slot): Obstacle | null {
  const claim = claimName(slot.name);
  const remedy = 'delete the claim';
  if (slot.claim?.deleting === true) return { severity: 'waiting', message: `waiting until ${claim} is deleted` };
  if (slot.answer.kind === 'member') return occupied(claim, `holds cluster ${slot.answer.clusterId}`);
  if (slot.statefulSet !== null && slot.answer.kind === 'unreachable') {
    return unreported(claim, { kind: 'awaited', error: unavailableReason(slot), unplaced: false }, remedy);
  }
  if (!needsInspector(slot)) return null;
  const content = contentOf(observed, claim);
  if (content.kind === 'empty') return null;
  if (content.kind === 'data') return occupied(claim, `holds cluster ${content.clusterId}`);
  if (content.kind === 'unsupported') return occupied(claim, 'may hold data, and the image is too old to tell');
  return unreported(claim, content, remedy);
}

function occupied(claim: string, finding: string): Obstacle {
  const ways = `To continue with its data, remove spec.bootstrap, or name it in spec.bootstrap.fromVolumes. To give up its data, delete the claim`;
  return { severity: 'refusal', message: `spec.bootstrap is refused, because ${claim} ${finding}. ${ways}` };
}

function blocked(obstacles: readonly Obstacle[]): BootstrapDecision {
  const told = obstacles.filter(({ severity }) => severity !== 'waiting');
  const message = (told.length > 0 ? told : obstacles).map((one) => one.message).join(' | ');
  const lasts = told.some(({ severity }) => severity === 'refusal');
  const problem = { reason: lasts ? 'BootstrapRefused' : 'BootstrapWaits', message, lasts };
  return { intent: { ...hold('Bootstrapping', message), ...(told.length > 0 ? { problem } : {}) }, decided: null };
}
