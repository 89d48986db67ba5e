/**
 * Decides when a projection or webhook that was just saved has been seen to work. Until then, it is
 * on probation, and its resource is not ready. Pure.
 */
import type { Change, StoredObject } from './adapter.ts';
import type { Ownership } from './ownership.ts';

type Probation = Ownership['probation'];

/**
 * After this time, it is enough that the position has advanced. A search for the first event may
 * take hours.
 */
const SEARCH_MILLIS = 60_000;

/** Returns the counts that the saved definition must be measured against, if it does any work. */
export function beginProbation(
  change: Change,
  before: StoredObject | null,
  { work }: StoredObject,
  since: number,
): Probation {
  if (work === undefined) return undefined;
  const { handled, position } = work;
  if (change !== 'update') return { since, position, handled: 0, parked: 0 };
  // Either definition may have run during the save, so its failures count, and its successes don't.
  return { since, position, handled, parked: before?.progress.parked ?? 0 };
}

/** Returns why the object is not ready. Null also ends its probation. */
export function problemOf(
  { problem, work, progress }: StoredObject,
  probation: Probation,
  now: number,
): StoredObject['problem'] {
  if (problem !== null || probation === undefined || work === undefined) return problem;
  if (work.hasAccepted === true || work.handled > probation.handled) return null;
  if ((progress.parked ?? 0) > probation.parked) {
    const message =
      'the receiver of the webhook has refused its first events; fix the receiver, and replay or discard the parked events';
    return { reason: 'ReceiverUnavailable', message };
  }
  const isAdvancing = work.isAtEvent !== true && work.position > probation.position;
  if (work.isIdle || (isAdvancing && Math.abs(now - probation.since) >= SEARCH_MILLIS)) return null;
  return { reason: 'InProgress', message: 'the object is saved, but has not handled its first waiting event yet' };
}
