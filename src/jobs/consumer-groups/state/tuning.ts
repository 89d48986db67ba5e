/**
 * The settings of persistent subscriptions. Every release stores them as they were given in the
 * annotation of the consumer group, under their names in that protocol. All functions are pure.
 *
 * Invariant: the stored `settings` stay within `GROUP_RANGES`, because the format allows no
 * others. A larger value takes effect from the annotation.
 */
import { DEFAULT_GROUP_SETTINGS, GROUP_RANGES } from '../../../domain/consumer-group.ts';
import type { GroupSettings } from '../../../domain/consumer-group.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import { isCount } from './records.ts';
import type { GroupDefinition } from './records.ts';

/**
 * The largest number of the protocol. As a timeout it is almost 25 days, and means that there is no
 * timeout.
 */
const SUBSCRIPTION_NUMBER_MAX = 2 ** 31 - 1;
/** Clients acknowledge slightly after a short timeout, and expect that to be accepted. */
const SHORTEST_TIMEOUT_MILLIS = 1_000;

/** The settings that both APIs have, with their names in the annotation. */
const SHARED = {
  consumersMax: 'maxSubscriberCount',
  acknowledgeMillis: 'messageTimeoutMillis',
  retriesMax: 'maxRetryCount',
  checkpointEvents: 'maxCheckpointCount',
  checkpointMillis: 'checkpointAfterMillis',
  bufferEvents: 'historyBufferSize',
} as const;
type SharedSetting = keyof typeof SHARED;

/** The settings that only persistent subscriptions have. Each is a number of events. */
export interface GroupTuning {
  /** Replaces `bufferEvents` once the consumer group has caught up. */
  readonly liveBufferSize: number;
  /**
   * How many stored events the consumer group reads at once while it catches up. With 0, only their
   * size limits them.
   */
  readonly readBatchSize: number;
  /** Time causes a checkpoint only after this many settled events or failed deliveries. */
  readonly minCheckpointCount: number;
}

/**
 * Returns the tuning in effect, and never throws. A value that is missing or 0 gets its default.
 */
export function tuningOf(definition: GroupDefinition): GroupTuning {
  const settings = settingsInEffect(definition);
  const kept = parseObject(definition.annotation ?? '') ?? {};
  const given = (name: keyof GroupTuning): number => (isCount(kept[name]) ? kept[name] : 0);
  return {
    liveBufferSize: Math.min(given('liveBufferSize') || settings.bufferEvents, GROUP_RANGES.bufferEvents.max),
    // The other API may have lowered these settings since.
    readBatchSize: Math.min(given('readBatchSize'), settings.bufferEvents - 1),
    minCheckpointCount: Math.min(given('minCheckpointCount') || 1, settings.checkpointEvents),
  };
}

/** What every release stores in `settings` for a value of a persistent subscription. */
export function storedValue(name: SharedSetting, given: number): number {
  const { min, max } = GROUP_RANGES[name];
  if (name === 'consumersMax' && given === 0) return DEFAULT_GROUP_SETTINGS.consumersMax;
  const value = name === 'acknowledgeMillis' ? Math.max(SHORTEST_TIMEOUT_MILLIS, given || max) : given;
  return Math.min(max, Math.max(min, value));
}

/** The value that a client of either API has given last. */
export function givenValue(name: SharedSetting, { annotation = '', settings }: GroupDefinition): number {
  const given = parseObject(annotation)?.[SHARED[name]];
  // The native API of earlier releases changes the settings, and leaves the annotation.
  if (typeof given !== 'number' || storedValue(name, given) !== settings[name]) return settings[name];
  // Times that are given in ticks can exceed the numbers that clients read.
  return Math.max(-SUBSCRIPTION_NUMBER_MAX, Math.min(given, SUBSCRIPTION_NUMBER_MAX));
}

/** The settings with which the consumer group runs. Only consumers and buffers cost resources. */
export function settingsInEffect(definition: GroupDefinition): GroupSettings {
  const { settings } = definition;
  const isUnlimited = (name: SharedSetting): boolean => givenValue(name, definition) === 0;
  const unclamped = (name: SharedSetting): number => Math.max(settings[name], givenValue(name, definition));
  return {
    ...settings,
    consumersMax: isUnlimited('consumersMax') ? GROUP_RANGES.consumersMax.max : settings.consumersMax,
    acknowledgeMillis: isUnlimited('acknowledgeMillis') ? SUBSCRIPTION_NUMBER_MAX : unclamped('acknowledgeMillis'),
    retriesMax: unclamped('retriesMax'),
    checkpointEvents: unclamped('checkpointEvents'),
    checkpointMillis: unclamped('checkpointMillis'),
  };
}

/** The annotation without its values for these settings, which the native API changes. */
export function annotationWithout(annotation: string, changed: readonly string[]): string {
  const kept = parseObject(annotation);
  if (kept === null) return annotation;
  const dropped = Object.entries(SHARED).flatMap(([name, key]): string[] => (changed.includes(name) ? [key] : []));
  return JSON.stringify(Object.fromEntries(Object.entries(kept).filter(([key]) => !dropped.includes(key))));
}
