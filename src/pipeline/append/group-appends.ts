/**
 * Second stage: takes the appends that are decided and committed together. There is no timer:
 * appends that arrive while earlier groups are in flight form the next group.
 */
import type { AppendLanes, Wanted } from './append-lanes.ts';
import type { PendingAppend } from './pending-append.ts';

/** Limits of a group. An append that exceeds them forms a group by itself. */
export interface GroupLimits {
  readonly appendsMax: number;
  readonly eventsMax: number;
  /** Bytes of memory, by `appendMemory`. */
  readonly bytesMax: number;
}

/**
 * Takes the oldest appends of the next lane that fit into one group. Empty only when no wanted
 * append waits.
 */
export function takeGroup(lanes: AppendLanes, limits: GroupLimits, wanted: Wanted): PendingAppend[] {
  const group: PendingAppend[] = [];
  const lane = lanes.next(wanted);
  if (lane === null) return group;
  lanes.taken(lane);
  let events = 0;
  let bytes = 0;
  while (group.length < limits.appendsMax) {
    const pending = lanes.firstOf(lane);
    if (pending === null) break;
    events += pending.events;
    bytes += pending.bytes;
    if (group.length > 0 && (events > limits.eventsMax || bytes > limits.bytesMax)) break;
    lane.remove(pending);
    group.push(pending);
  }
  return group;
}
