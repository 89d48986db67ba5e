/**
 * The settings of persistent subscriptions. Most of them mean the same as a setting of a consumer
 * group, from which they are read back. The others are kept in its annotation.
 */
import {
  CORRELATION_ID,
  DEFAULT_GROUP_SETTINGS,
  GROUP_RANGES,
  HELD_EVENTS_MAX,
  isByCorrelation,
} from '../../../domain/consumer-group.ts';
import type { GroupNumbers, GroupSettings, GroupStrategy } from '../../../domain/consumer-group.ts';
import type { StoreError } from '../../../domain/errors.ts';
import { countText, invalidArgument } from '../../../domain/validate/validate-text.ts';
import type { GroupDefinition } from '../../../jobs/consumer-groups/state/records.ts';
import { tuningOf } from '../../../jobs/consumer-groups/state/tuning.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import { groupFailed } from './group-failures.ts';

/** The names of the strategies, in the order of their numbers. */
const STRATEGY_NAMES = ['DispatchToSingle', 'RoundRobin', 'Pinned'] as const;
const STRATEGIES: Readonly<Record<string, GroupStrategy>> = {
  DispatchToSingle: 'single',
  RoundRobin: 'round-robin',
  Pinned: 'ordered',
  PinnedByCorrelation: 'by-tag',
};

const TICKS_PER_MILLI = 10_000n;
/**
 * Minimum timeout: clients acknowledge slightly after theirs, and expect that to be accepted.
 */
const SHORTEST_TIMEOUT_MILLIS = 1_000;

/** What is in effect for 0, by which clients ask for no limit. */
const UNLIMITED = DEFAULT_GROUP_SETTINGS.consumersMax;
const NO_TIMEOUT = GROUP_RANGES.acknowledgeMillis.max;

/** What clients have set, in their own words. */
export interface SubscriptionSettings {
  readonly resolveLinks: boolean;
  readonly extraStatistics: boolean;
  readonly messageTimeoutMillis: number;
  readonly maxRetryCount: number;
  readonly checkpointAfterMillis: number;
  readonly minCheckpointCount: number;
  readonly maxCheckpointCount: number;
  /** 0: no limit. */
  readonly maxSubscriberCount: number;
  readonly liveBufferSize: number;
  readonly readBatchSize: number;
  readonly historyBufferSize: number;
  readonly strategy: string;
}

/** The settings of a request. Those to update have no `consumerStrategy`. */
export interface SettingsMessage extends Omit<
  SubscriptionSettings,
  'messageTimeoutMillis' | 'checkpointAfterMillis' | 'strategy'
> {
  readonly namedConsumerStrategy: number;
  readonly consumerStrategy?: string;
  readonly messageTimeout:
    | { readonly $case: 'messageTimeoutTicks'; readonly messageTimeoutTicks: bigint }
    | { readonly $case: 'messageTimeoutMs'; readonly messageTimeoutMs: number }
    | undefined;
  readonly checkpointAfter:
    | { readonly $case: 'checkpointAfterTicks'; readonly checkpointAfterTicks: bigint }
    | { readonly $case: 'checkpointAfterMs'; readonly checkpointAfterMs: number }
    | undefined;
}

/** Throws the error that clients expect for contradictory settings. */
export function readSettings(message: SettingsMessage): SubscriptionSettings {
  const { messageTimeout: timeout, checkpointAfter: after, namedConsumerStrategy, consumerStrategy = '' } = message;
  const strategy = consumerStrategy === '' ? (STRATEGY_NAMES[namedConsumerStrategy] ?? '') : consumerStrategy;
  if (!Object.hasOwn(STRATEGIES, strategy)) throw groupFailed(`the consumer strategy "${strategy}" is not supported`);
  const { historyBufferSize, readBatchSize } = message;
  if (historyBufferSize <= readBatchSize) {
    throw groupFailed(
      `the history buffer (${historyBufferSize}) must be larger than the read batch (${readBatchSize})`,
    );
  }
  return {
    resolveLinks: message.resolveLinks,
    extraStatistics: message.extraStatistics,
    messageTimeoutMillis:
      timeout?.$case === 'messageTimeoutTicks'
        ? Number(timeout.messageTimeoutTicks / TICKS_PER_MILLI)
        : (timeout?.messageTimeoutMs ?? 0),
    maxRetryCount: message.maxRetryCount,
    checkpointAfterMillis:
      after?.$case === 'checkpointAfterTicks'
        ? Number(after.checkpointAfterTicks / TICKS_PER_MILLI)
        : (after?.checkpointAfterMs ?? 0),
    minCheckpointCount: message.minCheckpointCount,
    maxCheckpointCount: message.maxCheckpointCount,
    maxSubscriberCount: message.maxSubscriberCount,
    liveBufferSize: message.liveBufferSize,
    readBatchSize,
    historyBufferSize,
    strategy,
  };
}

/** The numbers that have a limit: their field in a request, and the setting with that limit. */
const LIMITED = [
  ['maxSubscriberCount', 'max_subscriber_count', 'consumersMax'],
  ['messageTimeoutMillis', 'message_timeout_ms', 'acknowledgeMillis'],
  ['maxRetryCount', 'max_retry_count', 'retriesMax'],
  ['maxCheckpointCount', 'max_checkpoint_count', 'checkpointEvents'],
  ['checkpointAfterMillis', 'checkpoint_after_ms', 'checkpointMillis'],
  ['historyBufferSize', 'history_buffer_size', 'bufferEvents'],
  ['liveBufferSize', 'live_buffer_size', 'bufferEvents'],
] as const;

/**
 * Why the settings cannot take effect; null: they can. A value that `annotation` has already is not
 * refused: an earlier release has accepted it, and programs send it again at each start.
 */
export function refusalOf(settings: SubscriptionSettings, annotation = ''): StoreError | null {
  const kept = parseObject(annotation) ?? {};
  if (settings.extraStatistics && kept['extraStatistics'] !== true) {
    return invalidArgument('options.settings.extra_statistics', 'is true, but no statistics are measured', 'false');
  }
  for (const [name, field, range] of LIMITED) {
    const [value, { max }] = [settings[name], GROUP_RANGES[range]];
    if ((value >= 0 && value <= max) || value === kept[name]) continue;
    return invalidArgument(`options.settings.${field}`, `is ${countText(value)}`, `0 to ${countText(max)}`);
  }
  return null;
}

/**
 * The settings of the consumer group. It keeps those of `before` for which clients have no word.
 * Ask {@link refusalOf} first.
 */
export function toGroupSettings(settings: SubscriptionSettings, before: GroupSettings | null): GroupSettings {
  const consumersMax = within('consumersMax', settings.maxSubscriberCount || UNLIMITED);
  const timeout = within('acknowledgeMillis', settings.messageTimeoutMillis || NO_TIMEOUT);
  // Each client says how many events it takes at once.
  const inFlightMax = Math.min(GROUP_RANGES.inFlightMax.max, Math.floor(HELD_EVENTS_MAX / consumersMax));
  const strategy = STRATEGIES[settings.strategy] ?? DEFAULT_GROUP_SETTINGS.strategy;
  const ownPrefix = before === null || isByCorrelation(before) ? '' : before.tagPrefix;
  return {
    ...(before ?? { ...DEFAULT_GROUP_SETTINGS, firstRetryMillis: 0, longestRetryMillis: 0 }),
    strategy,
    tagPrefix: strategy === 'by-tag' ? CORRELATION_ID : ownPrefix,
    consumersMax,
    inFlightMax: before?.consumersMax === consumersMax ? before.inFlightMax : inFlightMax,
    acknowledgeMillis: timeout === before?.acknowledgeMillis ? timeout : Math.max(SHORTEST_TIMEOUT_MILLIS, timeout),
    retriesMax: within('retriesMax', settings.maxRetryCount),
    checkpointEvents: within('checkpointEvents', settings.maxCheckpointCount),
    checkpointMillis: within('checkpointMillis', settings.checkpointAfterMillis),
    bufferEvents: within('bufferEvents', settings.historyBufferSize),
  };
}

/** Values below the range mean "as little as possible". */
function within(name: keyof GroupNumbers, value: number): number {
  const { min, max } = GROUP_RANGES[name];
  return Math.min(max, Math.max(min, value));
}

/** The annotation of a consumer group. `startFrom`: where it began, as clients read it. */
export function writeAnnotation(settings: SubscriptionSettings, startFrom: string): string {
  return JSON.stringify({ ...settings, startFrom });
}

/** The `startFrom` of the annotation; null: another client has created the consumer group. */
export function annotatedStart({ annotation = '' }: GroupDefinition): string | null {
  const startFrom = parseObject(annotation)?.['startFrom'];
  return typeof startFrom === 'string' ? startFrom : null;
}

/** The settings that are in effect, whichever client has set them. Never throws. */
export function settingsInEffect(definition: GroupDefinition): SubscriptionSettings {
  const { annotation = '', settings: own } = definition;
  const name = STRATEGY_NAMES.find((one) => STRATEGIES[one] === own.strategy) ?? own.strategy;
  return {
    ...tuningOf(definition),
    resolveLinks: parseObject(annotation)?.['resolveLinks'] === true,
    extraStatistics: false,
    messageTimeoutMillis: own.acknowledgeMillis,
    maxRetryCount: own.retriesMax,
    checkpointAfterMillis: own.checkpointMillis,
    maxCheckpointCount: own.checkpointEvents,
    maxSubscriberCount: own.consumersMax,
    historyBufferSize: own.bufferEvents,
    strategy: isByCorrelation(own) ? 'PinnedByCorrelation' : name,
  };
}
