/**
 * The settings of persistent subscriptions. Some of them mean the same as a setting of a consumer
 * group. All are kept in its annotation, because clients want to read back what they have set.
 */
import { isDeepStrictEqual } from 'node:util';
import { DEFAULT_GROUP_SETTINGS, GROUP_RANGES, HELD_EVENTS_MAX } from '../../domain/consumer-group.ts';
import type { GroupNumbers, GroupSettings, GroupStrategy } from '../../domain/consumer-group.ts';
import { parseObject } from '../../lib/raw-members.ts';
import { groupFailed } from './group-failures.ts';

/** The names of the strategies, in the order of their numbers. */
const STRATEGY_NAMES = ['DispatchToSingle', 'RoundRobin', 'Pinned'] as const;
const STRATEGIES: Readonly<Record<string, GroupStrategy>> = {
  DispatchToSingle: 'single',
  RoundRobin: 'round-robin',
  Pinned: 'ordered',
  // This still guarantees one consumer per correlation id, but does not spread the load.
  PinnedByCorrelation: 'single',
};

const TICKS_PER_MILLI = 10_000n;
/**
 * Minimum timeout: clients acknowledge slightly after theirs, and expect that to be accepted.
 */
const SHORTEST_TIMEOUT_MILLIS = 1_000;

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

/** Throws the error that clients expect when the settings contradict each other. */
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

/** The settings of the consumer group. Values out of range are clamped. */
export function toGroupSettings(settings: SubscriptionSettings): GroupSettings {
  const { messageTimeoutMillis, maxSubscriberCount, strategy } = settings;
  const consumersMax = within('consumersMax', maxSubscriberCount || DEFAULT_GROUP_SETTINGS.consumersMax);
  return {
    ...DEFAULT_GROUP_SETTINGS,
    strategy: STRATEGIES[strategy] ?? DEFAULT_GROUP_SETTINGS.strategy,
    consumersMax,
    // Each client says how many events it takes at once.
    inFlightMax: within('inFlightMax', Math.floor(HELD_EVENTS_MAX / consumersMax)),
    acknowledgeMillis: within(
      'acknowledgeMillis',
      Math.max(SHORTEST_TIMEOUT_MILLIS, messageTimeoutMillis || GROUP_RANGES.acknowledgeMillis.max),
    ),
    retriesMax: within('retriesMax', settings.maxRetryCount),
    firstRetryMillis: 0,
    longestRetryMillis: 0,
    checkpointEvents: within('checkpointEvents', settings.maxCheckpointCount),
    checkpointMillis: within('checkpointMillis', settings.checkpointAfterMillis),
    bufferEvents: within('bufferEvents', settings.historyBufferSize),
  };
}

function within(name: keyof GroupNumbers, value: number): number {
  const { min, max } = GROUP_RANGES[name];
  return Math.min(max, Math.max(min, value));
}

/** The equivalent settings for a consumer group that another client created. */
function fromGroupSettings(settings: GroupSettings): SubscriptionSettings {
  const strategy = Object.keys(STRATEGIES).find((name) => STRATEGIES[name] === settings.strategy);
  return {
    resolveLinks: false,
    extraStatistics: false,
    messageTimeoutMillis: settings.acknowledgeMillis,
    maxRetryCount: settings.retriesMax,
    checkpointAfterMillis: settings.checkpointMillis,
    minCheckpointCount: 1,
    maxCheckpointCount: settings.checkpointEvents,
    maxSubscriberCount: settings.consumersMax,
    liveBufferSize: settings.bufferEvents,
    readBatchSize: settings.inFlightMax,
    historyBufferSize: settings.bufferEvents,
    strategy: strategy ?? settings.strategy,
  };
}

/** What is kept in the annotation. */
export interface Annotated {
  readonly settings: SubscriptionSettings;
  /** Where the consumer group began, as clients read it. */
  readonly startFrom: string;
}

/** The annotation of a consumer group. */
export function writeAnnotation({ settings, startFrom }: Annotated): string {
  return JSON.stringify({ ...settings, startFrom });
}

/**
 * Never throws: fields that are missing or of another type are derived from the group's own
 * settings. So are all settings that another client has changed since.
 */
export function readAnnotation(annotation: string | undefined, own: GroupSettings): Annotated {
  const found = parseObject(annotation ?? '') ?? {};
  const derived = fromGroupSettings(own);
  const members = Object.entries(derived).map(([name, value]) => {
    const kept = found[name];
    return [name, typeof kept === typeof value ? kept : value] as const;
  });
  const settings = Object.fromEntries(members) as unknown as SubscriptionSettings;
  const { startFrom: start } = found;
  const startFrom = typeof start === 'string' ? start : '0';
  if (isDeepStrictEqual(toGroupSettings(settings), own)) return { settings, startFrom };
  const { resolveLinks, extraStatistics } = settings;
  return { settings: { ...derived, resolveLinks, extraStatistics }, startFrom };
}
