/**
 * The parked policy of a consumer group for which nobody names one. Pure.
 */
import { DEFAULT_GROUP_SETTINGS, isKeyed } from './consumer-group.ts';
import type { GroupSettings, ParkedPolicy } from './consumer-group.ts';

/** A new consumer group of our own APIs keeps its order when an event is parked. */
export const NEW_GROUP: GroupSettings = { ...DEFAULT_GROUP_SETTINGS, parkedPolicy: 'hold' };

/** A consumer group keeps the policy that it had `before`, unless its strategy has no order. */
export function impliedPolicy(settings: GroupSettings, before: ParkedPolicy): ParkedPolicy {
  return isKeyed(settings) ? before : 'continue';
}

/** Returns all settings of a consumer group that is declared with these, and has that policy. */
export function declaredSettings(given: Partial<GroupSettings>, before: ParkedPolicy): GroupSettings {
  const settings = { ...DEFAULT_GROUP_SETTINGS, ...given };
  return { ...settings, parkedPolicy: given.parkedPolicy ?? impliedPolicy(settings, before) };
}
