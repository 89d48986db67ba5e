/**
 * Says which volumes are slow, why volumes do not grow, and what to do.
 *
 * Invariant: only a size that `spec.storage.size` asks for, or an own expansion that never ends,
 * degrades the cluster. All else is a warning. No message has the free space, which always changes.
 */
import { describeSlowDisk } from '../../../src/domain/slow-disk.ts';
import type { ClusterStatus } from '../../api/cluster-status.ts';
import { claimName } from '../../resources/names.ts';
import type { Problem } from '../action.ts';
import type { ClusterView } from '../cluster-view.ts';
import type { ReconcileState } from '../subreconciler.ts';
import { followsClaim, GROWS_BELOW, roomOf, sizedInstances, sizeText } from './growth.ts';
import type { Sized } from './growth.ts';
import { resizedMembers } from './volume-size.ts';

const STUCK = 'VolumeExpansionStuck';
/** The API server's own words already name the claim. */
const REQUEST_LINE = /^PATCH \S+ /;
const OVERDUE =
  'the expansion has not finished after ten minutes; read the events of the volume claim, and if the storage driver expands only unused volumes, set spec.hibernate until the expansion has finished';

/** Returns the stuck expansions that degrade the cluster, or null. */
export function expansionStuck(state: ReconcileState, view: ClusterView | null): Problem | null {
  const stuck = stuckVolumes(state).filter(({ degrades }) => degrades);
  const [first] = stuck;
  if (first === undefined) return null;
  const { status, storageBytes, reachedBytes } = state.observed.resource;
  const sentences = ['volume expansion is stuck', stuck.map(({ text }) => text).join('; ')];
  if ((reachedBytes ?? Infinity) < storageBytes)
    sentences.push(`spec.storage.size can be set back to ${status.volumeSize}`);
  if (first.isRefused && view !== null) {
    const isWhole = view.learners.length === 0 && !view.changing && view.voters.every(({ healthy }) => healthy);
    const next = isWhole ? `delete the claim ${claimName(first.name)} now` : 'wait until all members are healthy';
    sentences.push(`If the storage class cannot expand, replace one volume at a time: ${next}`);
  }
  return { reason: STUCK, message: sentences.join('. ') };
}

/** Returns what slows appends, or may stop them later. */
export function volumeWarnings(state: ReconcileState): Problem[] {
  const { growthRefusal = null, resource } = state.observed;
  const { bytesMax = 0 } = resource;
  const all = sizedInstances(state);
  const about = (reason: string, volumes: readonly Sized[], text: string): Problem[] =>
    volumes.length === 0 ? [] : [{ reason, message: `${volumes.map(({ name }) => name).join(', ')}: ${text}` }];
  const stuck = stuckVolumes(state).filter(
    ({ degrades, isRefused }) => !degrades && !(isRefused && growthRefusal !== null),
  );
  const atMaximum = all.filter(({ claim }) => bytesMax > 0 && claim.capacityBytes >= bytesMax);
  const low = lowVolumes(state);
  const follows = low.every((one) => one.answer.kind === 'unreachable' || followsClaim(one));
  const obstacle = follows
    ? ''
    : '; the volume cannot grow further until the server reports that its file system has reached the size of the claim';
  const advice = bytesMax === 0 ? '; raise spec.storage.size, or set spec.storage.sizeMax' : obstacle;
  const refused = `the next automatic expansion of the volumes would fail: ${growthRefusal?.replace(REQUEST_LINE, '')}. Remove the cause, or lower spec.storage.sizeMax`;
  return [
    ...(growthRefusal === null ? [] : [{ reason: 'VolumeCannotGrow', message: refused }]),
    ...stuck.map(({ text }) => ({ reason: STUCK, message: text })),
    ...all.flatMap((one) => {
      const millis = 'disk' in one.answer ? one.answer.disk.slowSyncMillis : undefined;
      return millis === undefined ? [] : about('DiskSlow', [one], `the disk is slow: ${describeSlowDisk(millis)}`);
    }),
    ...about('VolumeTooSmall', low, `less than a sixth of the usable space is left${advice}`),
    ...about(
      'VolumeAtMaximum',
      atMaximum,
      `the volume has reached spec.storage.sizeMax of ${sizeText(bytesMax)}; raise it before the volume fills`,
    ),
  ];
}

/** Returns the part of the status that remembers which volumes are almost full. */
export function lowVolumeStatus(state: ReconcileState): Pick<ClusterStatus, 'lowVolumes'> {
  const names = lowVolumes(state).map(({ name }) => name);
  return names.length === 0 ? {} : { lowVolumes: names };
}

function lowVolumes(state: ReconcileState): Sized[] {
  const wereLow = state.observed.resource.status.lowVolumes ?? [];
  // A member that does not answer has not got more room by that.
  return sizedInstances(state).filter((one) =>
    one.answer.kind === 'unreachable' ? one.pod !== null && wereLow.includes(one.name) : roomOf(one) < GROWS_BELOW / 2,
  );
}

function stuckVolumes(state: ReconcileState): { name: string; text: string; degrades: boolean; isRefused: boolean }[] {
  const { lastFailures, resource } = state.observed;
  const planned = resizedMembers(state);
  return sizedInstances(state).flatMap(({ name, claim }) => {
    const failure = lastFailures.find(({ action, member }) => action === 'resize-claim' && member === name);
    const refusal = planned.includes(name) ? failure?.message.replace(REQUEST_LINE, '') : undefined;
    // A request that was taken back stays one byte above the capacity.
    const isOverdue = claim.expansion === 'overdue' && claim.requestedBytes > claim.capacityBytes + 1;
    const error = refusal ?? claim.resizeError;
    const why = error ?? (isOverdue ? OVERDUE : null);
    const neverEnds = error === null && isOverdue && claim.isOwnRequest === true;
    const degrades = claim.capacityBytes < resource.storageBytes || neverEnds;
    return why === null ? [] : { name, text: `${name}: ${why}`, degrades, isRefused: refusal !== undefined };
  });
}
