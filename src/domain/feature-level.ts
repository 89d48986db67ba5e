/**
 * Feature levels: what a member can apply. A new kind of change in the log raises the level. During
 * a rolling upgrade, the leader refuses appends that a member cannot apply yet. Pure.
 *
 * - 1: events.
 * - 2: also stream metadata, deletion and erasure.
 * - 3: also events in ordinary streams whose ids begin with `$`. Lower levels take them for system
 *   events, so their subscriptions and consumer groups would skip them.
 * - 4: also the definitions that release 0.3.0 adds, such as webhooks. A leader of a lower level
 *   would ignore or misread them. Such an append names its level itself.
 * - 5: likewise the definitions that release 0.4.0 adds.
 * - 6: likewise those of release 0.5.0.
 * - 7: likewise those of release 0.7.0.
 */
import type { Append, StreamAppend } from './append.ts';
import { StoreError } from './errors.ts';
import { isMoveStream, isSystemStream, readMetadataRules, SYSTEM_PREFIX } from './removal/stream-metadata.ts';

/** The level of members that do not report one. */
export const FIRST_LEVEL = 1;

/** The level of this version. */
export const FEATURE_LEVEL = 7;

/** The level for {@link Append.level} of what only release 0.3.0 and later understand. */
export const LEVEL_0_3 = 4;

/** The level for {@link Append.level} of what only release 0.4.0 and later understand. */
export const LEVEL_0_4 = 5;

/** The level for {@link Append.level} of what only release 0.5.0 and later understand. */
export const LEVEL_0_5 = 6;

/** The level for {@link Append.level} of what only release 0.7.0 and later understand. */
export const LEVEL_0_7 = 7;

/** What people call the features of each level. */
const FEATURES = [
  [2, 'deletion and erasure'],
  [3, 'streams that begin with $'],
  [LEVEL_0_3, 'webhooks'],
  [LEVEL_0_3, 'server projections'],
  [LEVEL_0_4, 'the action match-hidden'],
  [LEVEL_0_4, "KurrentDB's rules for scripts"],
  [LEVEL_0_4, 'long filters of consumer groups'],
  [LEVEL_0_4, 'projections with --emit-from'],
  [LEVEL_0_5, 'look-aheads in filters of persistent subscriptions'],
  [LEVEL_0_5, 'more than 100 server projections'],
  [LEVEL_0_5, 'the history of sources that were added to projections'],
  [LEVEL_0_5, 'the default ACL'],
  [LEVEL_0_5, 'consumer groups with a delay'],
  [LEVEL_0_5, 'imports that keep revisions and positions'],
  [LEVEL_0_5, 'forgetRemovedIds'],
  [LEVEL_0_7, 'stops and seeks of consumer groups'],
] as const;

export type Feature = (typeof FEATURES)[number][1];

/** The features that a member of this level cannot run. */
export function featuresAbove(level: number): Feature[] {
  return FEATURES.filter(([needed]) => needed > level).map(([, feature]) => feature);
}

/** The level that a member needs to apply the append. */
export function levelOf({ streams, level }: Append): number {
  if (level !== undefined) return level;
  if (streams.some((part) => isMoveStream(part.streamId) || asksToForget(part))) return LEVEL_0_5;
  if (streams.some(({ streamId }) => streamId.startsWith(SYSTEM_PREFIX) && !isSystemStream(streamId))) return 3;
  return streams.some(removesOrErases) ? 2 : FIRST_LEVEL;
}

function removesOrErases({ change, erasure, events }: StreamAppend): boolean {
  return change !== undefined || erasure !== undefined || events[0]?.arrivesErased === true;
}

function asksToForget({ change, events }: StreamAppend): boolean {
  return change === 'set' && events.some(({ data }) => readMetadataRules(data).forgetRemovedIds);
}

/** The error for a change that this member cannot apply. */
export function memberOutdated(id: number, name: string): StoreError {
  const message = `member ${name} runs an older version that cannot apply this change; nothing was done: update ${name}, or remove it from the cluster, then try again`;
  return new StoreError('MEMBER_OUTDATED', message, { memberId: String(id), name });
}
