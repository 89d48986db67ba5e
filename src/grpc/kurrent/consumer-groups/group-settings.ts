/**
 * Translates between the settings of persistent subscriptions and those of consumer groups. No
 * number is refused: see `jobs/consumer-groups/state/tuning.ts` for how each takes effect.
 */
import {
  CORRELATION_ID,
  DEFAULT_GROUP_SETTINGS,
  GROUP_RANGES,
  HELD_EVENTS_MAX,
  isByCorrelation,
} from '../../../domain/consumer-group.ts';
import type { GroupSettings, GroupStrategy } from '../../../domain/consumer-group.ts';
import { impliedPolicy } from '../../../domain/parked-policy.ts';
import type { GroupDefinition } from '../../../jobs/consumer-groups/state/records.ts';
import { givenValue, storedValue, tuningOf } from '../../../jobs/consumer-groups/state/tuning.ts';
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

/** What clients have set, in their own words. */
export interface PersistentSettings {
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
  PersistentSettings,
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
export function readSettings(message: SettingsMessage): PersistentSettings {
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

/**
 * Returns the settings to store. Settings that KurrentDB clients cannot express keep their values
 * from `before`.
 */
export function toGroupSettings(settings: PersistentSettings, before: GroupSettings | null): GroupSettings {
  const consumersMax = storedValue('consumersMax', settings.maxSubscriberCount);
  const timeout = settings.messageTimeoutMillis;
  // Each client says how many events it takes at once.
  const inFlightMax = Math.min(GROUP_RANGES.inFlightMax.max, Math.floor(HELD_EVENTS_MAX / consumersMax));
  const strategy = STRATEGIES[settings.strategy] ?? DEFAULT_GROUP_SETTINGS.strategy;
  const ownPrefix = before === null || isByCorrelation(before) ? '' : before.tagPrefix;
  const changed = {
    ...(before ?? { ...DEFAULT_GROUP_SETTINGS, firstRetryMillis: 0, longestRetryMillis: 0 }),
    strategy,
    tagPrefix: strategy === 'by-tag' ? CORRELATION_ID : ownPrefix,
    consumersMax,
    inFlightMax: before?.consumersMax === consumersMax ? before.inFlightMax : inFlightMax,
    acknowledgeMillis: timeout === before?.acknowledgeMillis ? timeout : storedValue('acknowledgeMillis', timeout),
    retriesMax: storedValue('retriesMax', settings.maxRetryCount),
    checkpointEvents: storedValue('checkpointEvents', settings.maxCheckpointCount),
    checkpointMillis: storedValue('checkpointMillis', settings.checkpointAfterMillis),
    bufferEvents: storedValue('bufferEvents', settings.historyBufferSize),
  };
  return { ...changed, parkedPolicy: impliedPolicy(changed, changed.parkedPolicy) };
}

/**
 * Returns the annotation of a consumer group. `startFrom` says where it began, as clients read it.
 */
export function writeAnnotation(settings: PersistentSettings, startFrom: string): string {
  return JSON.stringify({ ...settings, startFrom });
}

/** Adds the start that an update has given, but that has not taken effect. GetInfo shows it. */
export function withGivenStart(annotation: string, givenStart: string): string {
  return JSON.stringify({ ...parseObject(annotation), givenStart });
}

/**
 * Returns a start in the annotation, or null if it has none: another client may have created the
 * consumer group.
 */
export function annotatedStart({ annotation = '' }: GroupDefinition, key: 'startFrom' | 'givenStart'): string | null {
  const startFrom = parseObject(annotation)?.[key];
  return typeof startFrom === 'string' ? startFrom : null;
}

/** Returns the settings as they were given, by whichever client. Never throws. */
export function givenSettings(definition: GroupDefinition): PersistentSettings {
  const { annotation = '', settings: own } = definition;
  const name = STRATEGY_NAMES.find((one) => STRATEGIES[one] === own.strategy) ?? own.strategy;
  const kept = parseObject(annotation) ?? {};
  const tuning = tuningOf(definition);
  const tuned = (key: keyof typeof tuning): number => (typeof kept[key] === 'number' ? kept[key] : tuning[key]);
  const historyBufferSize = givenValue('bufferEvents', definition);
  return {
    resolveLinks: kept['resolveLinks'] === true,
    extraStatistics: kept['extraStatistics'] === true,
    messageTimeoutMillis: givenValue('acknowledgeMillis', definition),
    maxRetryCount: givenValue('retriesMax', definition),
    checkpointAfterMillis: givenValue('checkpointMillis', definition),
    minCheckpointCount: tuned('minCheckpointCount'),
    maxCheckpointCount: givenValue('checkpointEvents', definition),
    maxSubscriberCount: givenValue('consumersMax', definition),
    liveBufferSize: tuned('liveBufferSize'),
    // The native API may have lowered the buffer, and clients send back what they have read.
    readBatchSize: Math.min(tuned('readBatchSize'), historyBufferSize - 1),
    historyBufferSize,
    strategy: isByCorrelation(own) ? 'PinnedByCorrelation' : name,
  };
}
