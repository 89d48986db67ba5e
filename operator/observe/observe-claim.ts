/**
 * Translates a volume claim for the plan: its size, the progress of an expansion, and why one is
 * stuck.
 *
 * https://kubernetes.io/docs/concepts/storage/persistent-volumes/#expanding-persistent-volumes-claims
 */
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import type { ObservedClaim } from '../plan/observed.ts';
import { CLASS_ANNOTATION, classNameOf } from '../resources/member-stateful-set.ts';
import type { Claim, Condition, Pod } from './kinds.ts';
import { memberOf } from './members/member-objects.ts';
import { bytesOf } from './quantity.ts';

/** A file system that has not grown online by then needs a new pod. */
export const ONLINE_RESIZE_MILLIS = 2 * 60_000;
/** An expansion that has not ended by then is overdue. */
export const EXPANSION_MILLIS = 10 * 60_000;
/**
 * On a claim: the bytes that the operator has requested, the time, and the word `spec` if the size
 * is that of the spec. It says nothing once somebody else has changed the request.
 */
export const REQUEST_ANNOTATION = 'graveyar.dev/size-request';
const FAILED_CONDITIONS = new Set(['ControllerResizeError', 'NodeResizeError']);
/** `Infeasible` is final until the request changes. Older versions say `Failed`. */
const GIVEN_UP = /(?:Infeasible|Failed)$/;
const ERROR_LENGTH_MAX = 500;

/**
 * Translates a claim for the plan. `pod` is the pod that uses the claim, `now` is an RFC 3339 time,
 * and `cause` says why the claim is pending, if that is known.
 */
export function observeClaim(
  cluster: GraveyarCluster,
  claim: Claim,
  pod: Pod | undefined,
  now: string,
  cause?: string,
): ObservedClaim {
  const { metadata = {}, spec, status } = claim;
  const { ownerReferences: owners = [] } = metadata;
  const created = Date.parse(metadata.creationTimestamp ?? '');
  const clusterCreated = Date.parse(cluster.metadata.creationTimestamp ?? '');
  return {
    member: memberOf(claim),
    uid: metadata.uid ?? '',
    deleting: metadata.deletionTimestamp !== undefined,
    phase: phaseOf(claim),
    requestedBytes: bytesOf(spec?.resources?.requests?.storage),
    capacityBytes: bytesOf(status?.capacity?.storage),
    resizeNeedsRestart: needsRestart(claim, pod, now),
    resizeError: resizeErrorOf(claim),
    ...expansionOf(claim, pod, now),
    ownedByStatefulSet: owners.some(({ kind, name }) => kind === 'StatefulSet' && name === memberOf(claim)),
    ownedByCluster: owners.some(({ uid }) => uid === cluster.metadata.uid),
    kept: created < clusterCreated,
    ...(phaseOf(claim) === 'Pending' ? pendingOf(cluster, claim, cause) : {}),
  };
}

/**
 * The class in a claim's spec may come from a default or a policy, so the annotation says what its
 * template asked for. A claim without it may be one that a person has prepared.
 */
function pendingOf(
  cluster: GraveyarCluster,
  { metadata = {}, spec = {} }: Claim,
  cause: string | undefined,
): Pick<ObservedClaim, 'otherClass' | 'pendingError'> {
  const asked = spec.dataSourceRef === undefined ? metadata.annotations?.[CLASS_ANNOTATION] : undefined;
  if (asked !== undefined && asked !== classNameOf(cluster)) return { otherClass: true };
  if (cause === undefined) return {};
  const persistent = /storageclass.* not found|no storage class is set/.test(cause);
  const remedy = `. Correct spec.storage.storageClassName${asked === undefined ? ', and delete the claim' : ''}`;
  const claim = `${metadata.name ?? ''} of storage class ${JSON.stringify(spec.storageClassName ?? '')}`;
  return {
    pendingError: { message: `its claim ${claim} gets no volume: ${cause}${persistent ? remedy : ''}`, persistent },
  };
}

/** Returns why the expansion of a claim is stuck, or null if it is done or in progress. */
export function resizeErrorOf(claim: Claim): string | null {
  const { capacity, conditions = [], allocatedResourceStatuses } = claim.status ?? {};
  const requested = bytesOf(claim.spec?.resources?.requests?.storage);
  if (bytesOf(capacity?.storage) >= requested) return null;
  const stage = allocatedResourceStatuses?.storage ?? '';
  // The resizer tries a changed request anew. After a failure on the node, it keeps the old size.
  if (stage.startsWith('Controller') && GIVEN_UP.test(stage) && !isAllocated(claim, requested)) return null;
  const errors = conditions
    .filter(({ type = '', status: value }) => value === 'True' && FAILED_CONDITIONS.has(type))
    .map(({ type = '', message = '' }) => [type, message.trim()].filter((part) => part !== '').join(': '));
  const parts = [...(GIVEN_UP.test(stage) ? [stage] : []), ...errors];
  return parts.length === 0 ? null : parts.join(', ').slice(0, ERROR_LENGTH_MAX);
}

function expansionOf(
  claim: Claim,
  pod: Pod | undefined,
  now: string,
): Pick<ObservedClaim, 'expansion' | 'isOwnRequest'> {
  const { metadata = {}, spec = {}, status = {} } = claim;
  const { capacity, conditions = [], allocatedResourceStatuses: stages = {} } = status;
  const requested = bytesOf(spec.resources?.requests?.storage);
  if (status.phase !== 'Bound' || bytesOf(capacity?.storage) >= requested) return {};
  const note = metadata.annotations?.[REQUEST_ANNOTATION]?.split(' ') ?? [];
  const [, askedAt, origin] = Number(note[0]) === requested ? note : [];
  const isOwnRequest = origin === 'spec';
  if (GIVEN_UP.test(stages.storage ?? '') && isAllocated(claim, requested))
    return { isOwnRequest, expansion: 'failed' };
  return { isOwnRequest, expansion: waitOf(conditions, pod, askedAt, now) };
}

/** After a new request, the status still describes the failure of the one before. */
function isAllocated({ status }: Claim, requested: number): boolean {
  return [0, requested].includes(bytesOf(status?.allocatedResources?.storage));
}

function waitOf(
  conditions: readonly Condition[],
  pod: Pod | undefined,
  askedAt: string | undefined,
  now: string,
): ObservedClaim['expansion'] {
  const since = (wanted: string): string | undefined =>
    conditions.find(({ type, status }) => type === wanted && status === 'True')?.lastTransitionTime;
  const isLate = (time = ''): boolean => Math.abs(Date.parse(now) - Date.parse(time)) >= EXPANSION_MILLIS;
  const grownAt = since('FileSystemResizePending');
  if (grownAt === undefined) return isLate(askedAt ?? since('Resizing')) ? 'overdue' : undefined;
  if (pod === undefined) return 'awaits-pod';
  return isLate(grownAt) && isLate(pod.metadata?.creationTimestamp) ? 'overdue' : undefined;
}

function phaseOf({ spec, status }: Claim): ObservedClaim['phase'] {
  const phase = status?.phase;
  if (phase === 'Bound' || phase === 'Lost') return phase;
  return (spec?.volumeName ?? '') === '' ? 'Pending' : 'Binding';
}

/**
 * Returns whether the file system needs a new pod to grow. A pod that was created after the
 * expansion has already tried to grow it, so another restart would not help.
 */
function needsRestart({ status }: Claim, pod: Pod | undefined, now: string): boolean {
  const pending = status?.conditions?.find(({ type }) => type === 'FileSystemResizePending');
  if (pending?.status !== 'True') return false;
  const since = Date.parse(pending.lastTransitionTime ?? '');
  const started = Date.parse(pod?.metadata?.creationTimestamp ?? '');
  return started <= since && Date.parse(now) - since >= ONLINE_RESIZE_MILLIS;
}
