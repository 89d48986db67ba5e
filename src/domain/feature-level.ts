/**
 * Feature levels: what a member can apply. A new kind of change in the log raises the level. During
 * a rolling upgrade, the leader refuses appends that a member cannot apply yet. Pure.
 *
 * - 1: events.
 * - 2: also stream metadata, deletion and erasure.
 * - 3: also events in ordinary streams whose ids begin with `$`. Lower levels take them for system
 *   events, so their subscriptions and consumer groups would skip them.
 */
import type { Append } from './append.ts';
import { isSystemStream, SYSTEM_PREFIX } from './removal/stream-metadata.ts';

/** The level of members that do not report one. */
export const FIRST_LEVEL = 1;

/** The level of this version. */
export const FEATURE_LEVEL = 3;

/** The level that a member needs to apply the append. */
export function levelOf({ streams }: Append): number {
  if (streams.some(({ streamId }) => streamId.startsWith(SYSTEM_PREFIX) && !isSystemStream(streamId))) return 3;
  return streams.some(({ change, erasure }) => change !== undefined || erasure !== undefined) ? 2 : FIRST_LEVEL;
}
