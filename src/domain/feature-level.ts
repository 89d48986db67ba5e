/**
 * Feature levels: what a member can apply. A new kind of change in the log raises the level. Such
 * an append names its level, and the leader refuses it until all members have that level. Pure.
 */
import { StoreError } from './errors.ts';

/** The level of this version. */
export const FEATURE_LEVEL = 9;

/** The lowest level beside which this version runs. Nothing up to this level is gated. */
export const FEATURE_LEVEL_MIN = 7;

/** The level at which erasures reach custom metadata, parked reasons and reclaimed events. */
export const WIDER_ERASURE_LEVEL = 8;

/** The level at which an erasure can name fields, and an event can have erased fields. */
export const FIELD_ERASURE_LEVEL = 9;

/**
 * The level at which a consumer group's filter can gain types or have a stream prefix with a query,
 * and at which a projection can be deployed with a version.
 */
export const SECOND_VERSION_LEVEL = 9;

/** The level at which a consumer group can take due times from its events. */
export const DUE_TIME_LEVEL = 9;

/** The level from which a member erases its bundles too. */
export const BUNDLE_LEVEL = 9;

/** The level of a member that reports none. */
export const FIRST_LEVEL = 1;

/** What a member below each level cannot run, as the end of that sentence. */
const FEATURES = [
  [FEATURE_LEVEL_MIN, 'beside members of 0.9.0 or later, which reject it'],
  [WIDER_ERASURE_LEVEL, 'complete erasures'],
  [FIELD_ERASURE_LEVEL, 'erasures of fields'],
  [
    SECOND_VERSION_LEVEL,
    'consumer groups with combined filters or added event types, and versioned server projections',
  ],
  [DUE_TIME_LEVEL, 'consumer groups with due times'],
] as const;

/** The features that a member of this level cannot run. */
export function featuresAbove(level: number): string[] {
  return FEATURES.filter(([needed]) => needed > level).map(([, feature]) => feature);
}

/** The error for a change that this member cannot apply. */
export function memberOutdated(id: number, name: string): StoreError {
  const message = `member ${name} runs an older version that cannot apply this change; nothing was done: update ${name}, or remove it from the cluster, then try again`;
  return new StoreError('MEMBER_OUTDATED', message, { memberId: String(id), name });
}

/** The error for a member whose level is below {@link FEATURE_LEVEL_MIN}. */
export function memberTooOld(id: number, name: string): StoreError {
  const message = `member ${name} runs a release before 0.7.0, which cannot run beside this release: if it is the only such member, stop it and start it with this release; otherwise upgrade all members to 0.8.0 first, or stop all members and start each with this release`;
  return new StoreError('MEMBER_OUTDATED', message, { memberId: String(id), name });
}
