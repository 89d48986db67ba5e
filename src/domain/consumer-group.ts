/**
 * Consumer groups: what they read, their settings with limits and defaults, and the validation of
 * both. Pure.
 *
 * A *place* is a position when the consumer group reads the whole store, and a revision when it
 * reads one stream.
 */
import { counted, describeDuration } from '../lib/text/quantities.ts';
import { shellQuoted } from '../lib/text/shell-quoted.ts';
import { DELAY_MILLIS_MAX, validateDueAt } from './due-at.ts';
import type { DueAt } from './due-at.ts';
import { derivedFilter } from './query/derived-stream.ts';
import type { Filter } from './query/filter.ts';
import { limits } from './limits.ts';
import { countText, invalidArgument, validateStreamId, validateText } from './validate/validate-text.ts';
import { validateFilter } from './validate/validate-query.ts';

/** Which events a consumer group delivers. */
export type GroupSource =
  | { readonly kind: 'stream'; readonly streamId: string }
  | { readonly kind: 'all'; readonly filter: Filter | null; readonly includeSystem: boolean };

/**
 * How events are shared among the consumers.
 *
 * - `ordered`: the events of a stream go to one consumer, one at a time and in order.
 * - `by-tag`: likewise for events with the same tag. Events without such a tag go by their stream.
 * - `round-robin`: to all consumers in turn, without order.
 * - `single`: to the consumer that joined first. The others stand by.
 */
export type GroupStrategy = 'ordered' | 'by-tag' | 'round-robin' | 'single';

/**
 * What happens to the later events of a stream (or tag) after one of them was parked: they are
 * delivered, or parked too, so that the order is kept.
 */
export type ParkedPolicy = 'continue' | 'hold';

/** Settings that are numbers. Times in milliseconds. */
export interface GroupNumbers {
  /** How many consumers may be connected at once. More are refused, and may try again. */
  readonly consumersMax: number;
  /** Events that one consumer may hold without having settled them. */
  readonly inFlightMax: number;
  /** How long a consumer may hold an event before it is delivered again. */
  readonly acknowledgeMillis: number;
  /** How often an event is delivered again before it is parked. */
  readonly retriesMax: number;
  /** The delay before the first retry of a refused event. It doubles with each further retry. */
  readonly firstRetryMillis: number;
  /** The longest delay before a retry. */
  readonly longestRetryMillis: number;
  /** The number of settled events after which the leader writes a checkpoint. */
  readonly checkpointEvents: number;
  /** The time after which the leader writes a checkpoint, even if fewer events were settled. */
  readonly checkpointMillis: number;
  /** The leader reads ahead until this many events wait for a consumer. */
  readonly bufferEvents: number;
}

/** The settings of a consumer group. */
export interface GroupSettings extends GroupNumbers {
  readonly strategy: GroupStrategy;
  /**
   * With the strategy `by-tag`, an event is routed by its first tag that begins with this prefix.
   * See {@link CORRELATION_ID}.
   */
  readonly tagPrefix: string;
  readonly parkedPolicy: ParkedPolicy;
  /**
   * Each event is delivered when it is this old by the store's clock. An existing consumer group
   * can change its delay, but cannot gain or lose one. In a request, 0 means no delay.
   */
  readonly delayMillis?: number;
  /** Each event is delivered at the time in this field. It cannot be added, removed or changed. */
  readonly dueAt?: DueAt;
}

/**
 * Why a consumer group cannot go on.
 *
 * - `parked-limit`: it cannot park more events.
 * - `postponed-limit`: too many streams (or tags) wait behind events that are not settled.
 * - `rights`: it has no consumers, and the last one was refused for lack of rights.
 * - `hidden-stream`: an ACL hides its next events from the consumer that would get them.
 * - `source`: its events cannot be read.
 * - `receiver`: the receiver of its webhook is unavailable, or accepts nothing.
 * - `webhook`: its webhook cannot run on this server.
 * - `no-progress`: a consumer has been idle for long, although events wait.
 */
export type StallReason =
  | 'parked-limit'
  | 'postponed-limit'
  | 'rights'
  | 'hidden-stream'
  | 'source'
  | 'receiver'
  | 'webhook'
  | 'no-progress';

/** A reason, and a message that says what happened and what to do. */
export interface GroupStall {
  readonly reason: StallReason;
  readonly message: string;
}

/** What people and metrics see of the events of a consumer group. */
export interface GroupStats {
  /** Events that consumers hold. */
  readonly inFlight: number;
  /** Refused events that wait for a retry. Events that are not due yet do not count. */
  readonly delayed: number;
  /** Parked events. */
  readonly parked: number;
  /** Redeliveries since the consumer group last started to run. */
  readonly redeliveries: number;
  /** Events that the consumer group still has to handle. Only those that are due count. */
  readonly lagEvents: number;
  /** With due times: the events that are not due yet, including those that were removed since. */
  readonly waitingEvents?: number | undefined;
  /**
   * Whether there was no time to count all events, so that the true lag may be less than
   * `lagEvents`.
   */
  readonly lagIsUpperBound: boolean;
  /** How long the oldest event that is not known to be settled has been due. 0: there is none. */
  readonly lagMillis: number;
  /** Null means that the consumer group can go on. */
  readonly stall: GroupStall | null;
  /** Whether the consumer group was stopped. */
  readonly stopped?: boolean | undefined;
  /** The replayed events that are not settled yet, and the new events that wait behind them. */
  readonly replaying?: number | undefined;
  /** It is set while the consumer group skips new events, because it starts at a future time. */
  readonly startWarning?: string | undefined;
  /** With a delay or due times: the events that were removed before the group got to them. */
  readonly removedEvents?: number | undefined;
  /**
   * Up to this many more events were removed. Too little is left of them to tell whether the
   * consumer group would have got them.
   */
  readonly possiblyRemovedEvents?: number | undefined;
}

/** Selects parked events. All given conditions must hold. A removed event has no stream or type. */
export interface ParkedFilter {
  readonly stream?: string;
  readonly type?: string;
  /** A text that the reason contains. */
  readonly reason?: string;
}

/** What a seek has done, or what it would do now. */
export interface SeekOutcome {
  /** The consumer group goes on after this position (of a stream: revision); null: at the start. */
  readonly after: number | null;
  /** With due times, in place of `after`: the events that are due from this time go on. */
  readonly dueFrom?: string | undefined;
  /** At most this many events that the consumer group has passed are delivered. */
  readonly repeatedMax: number;
  /** At most this many events that it has not settled are skipped. */
  readonly skippedMax: number;
  /** The parked events up to that place, which stay parked. */
  readonly parkedKept: number;
  /** The parked events after that place, which are delivered in their turn. */
  readonly parkedAgain: number;
  /** It is set for a time in the future, and for any time if the consumer group has a delay. */
  readonly startWarning?: string | undefined;
}

/** How far a consumer group had come when it was deleted. */
export interface LastCheckpoint {
  /** Every event up to this position (of a stream: revision) was settled or parked; null: none. */
  readonly settledUntil: number | null;
  /** The flags with which `graveyar groups create` continues there. Empty: it needs none. */
  readonly startFlags: string;
}

/** The lowest and the highest value of a setting, and its default. */
export interface SettingRange {
  readonly min: number;
  readonly max: number;
  readonly standard: number;
}

const HOUR = 3_600_000;

/** The ranges of all numbers. */
export const GROUP_RANGES: { readonly [Name in keyof GroupNumbers]: SettingRange } = {
  consumersMax: { min: 1, max: 1_000, standard: 100 },
  inFlightMax: { min: 1, max: 1_000, standard: 100 },
  acknowledgeMillis: { min: 100, max: HOUR, standard: 30_000 },
  retriesMax: { min: 0, max: 1_000, standard: 10 },
  firstRetryMillis: { min: 0, max: HOUR, standard: 1_000 },
  longestRetryMillis: { min: 0, max: HOUR, standard: 60_000 },
  checkpointEvents: { min: 1, max: 100_000, standard: 1_000 },
  checkpointMillis: { min: 100, max: 60_000, standard: 1_000 },
  bufferEvents: { min: 1, max: 10_000, standard: 1_000 },
};

/** Events that all consumers of one consumer group may hold together. */
export const HELD_EVENTS_MAX = 100_000;

/** The most events that a consumer may request at once. */
export const CREDITS_MAX = 1_000_000;

/** The names of all numbers. */
export const GROUP_NUMBERS = Object.keys(GROUP_RANGES) as readonly (keyof GroupNumbers)[];

/** The settings of a consumer group that sets none. Our own APIs hold: see `parked-policy.ts`. */
export const DEFAULT_GROUP_SETTINGS: GroupSettings = {
  strategy: 'ordered',
  tagPrefix: '',
  parkedPolicy: 'continue',
  ...(Object.fromEntries(GROUP_NUMBERS.map((name) => [name, GROUP_RANGES[name].standard])) as unknown as GroupNumbers),
};

/** The settings of a webhook that sets only its URL and its secret. */
export const DEFAULT_WEBHOOK = { authority: '', batchMax: 1, requestsMax: 16, refusals: [400, 409, 413, 422] } as const;

/** The ranges of the numbers of a webhook. */
export const WEBHOOK_RANGES = {
  batchMax: { field: 'webhook.batch_max', min: 1, max: GROUP_RANGES.inFlightMax.max },
  requestsMax: { field: 'webhook.requests_max', min: 1, max: 100 },
  overlapMillis: { field: 'webhook.overlap_millis', min: 0, max: 30 * 24 * HOUR },
} as const;

/** Name prefix of the streams that hold the state of consumer groups. */
export const GROUP_STREAMS = '$group-';
/** Name prefix of the streams in which consumer groups with due times keep their schedules. */
export const SCHEDULE_STREAMS = '$graveyar-schedule-';
/** Ends the name of the stream with parked events. No consumer group's name may end with it. */
const PARKED_SUFFIX = '-parked';
export const GROUP_NAME_BYTES_MAX = 256;

/** Throws INVALID_ARGUMENT for an invalid name of a consumer group. */
export function validateGroupName(name: string, field: string): void {
  validateText(name, 1, GROUP_NAME_BYTES_MAX, () => field);
  validateStreamId(name, () => field);
  if (name.endsWith(PARKED_SUFFIX))
    throw invalidArgument(field, `ends with "${PARKED_SUFFIX}"`, 'a name with another suffix');
}

/** Throws INVALID_ARGUMENT. Does not compile regular expressions. */
export function validateGroupSource(source: GroupSource, field: string): void {
  if (source.kind === 'all') {
    if (source.filter !== null) validateFilter(source.filter, `${field}.all.filter`);
    return;
  }
  const { streamId } = source;
  validateStreamId(streamId, () => `${field}.stream_id`);
  // Each checkpoint would be an event to settle, and cause the next one.
  if (isGroupState(streamId) && !isParkedStream(streamId)) {
    throw invalidArgument(`${field}.stream_id`, 'holds the checkpoints of a consumer group', 'any other stream');
  }
}

/** Returns a warning if the source is a stream with the name of one of KurrentDB's views. */
export function sourceWarning(source: GroupSource): string | undefined {
  if (source.kind === 'all') return undefined;
  const { streamId } = source;
  const filter = derivedFilter(streamId);
  const problem = `"${streamId}" names an ordinary stream here, so the consumer group gets no events of KurrentDB's view`;
  const advice = `${problem}; delete the consumer group, and create it for`;
  if (filter?.kind === 'stream-prefix')
    return `${advice} a stream prefix: --stream-prefix ${shellQuoted(filter.prefix)}`;
  if (filter?.kind === 'query') return `${advice} a type: --type ${shellQuoted(filter.query.items[0]?.types[0] ?? '')}`;
  return streamId === '$all' ? `${advice} all events, without --stream` : undefined;
}

/** Returns a warning if the start lies in the future. Both are microseconds since the epoch. */
export function startWarning(startsAt: number, now: number): string | undefined {
  if (startsAt <= now) return undefined;
  const time = new Date(startsAt / 1000).toJSON();
  return `${time} lies in the future, so the consumer group skips all events until then; check the time zone`;
}

/** Says in sentences what a seek does to the events. */
export function seekEffects({ repeatedMax, skippedMax, parkedKept, parkedAgain }: SeekOutcome): string {
  const atMost = (count: number): string => (count === 0 ? 'no event' : `at most ${counted(count, 'event')}`);
  return [
    `The seek repeats ${atMost(repeatedMax)}, and skips ${atMost(skippedMax)}.`,
    ...(parkedKept > 0 ? [`It leaves ${counted(parkedKept, 'earlier event')} parked.`] : []),
    ...(parkedAgain > 0
      ? [`It unparks ${counted(parkedAgain, 'later event')}, which will be delivered again in their normal order.`]
      : []),
  ].join(' ');
}

/** Says how to continue a deleted consumer group. */
export function continuationText(startFlags: string): string {
  const how = startFlags === '' ? 'from the first event' : `with ${startFlags}`;
  return `To continue at its last checkpoint, without its parked events, create the consumer group again for the same events ${how}`;
}

/** Throws INVALID_ARGUMENT with the path of the first invalid setting: `settings.in_flight_max`. */
export function validateGroupSettings(settings: GroupSettings, field: string): void {
  for (const name of GROUP_NUMBERS) {
    const { min, max } = GROUP_RANGES[name];
    const value = settings[name];
    if (Number.isInteger(value) && value >= min && value <= max) continue;
    throw invalidArgument(`${field}.${snakeCase(name)}`, `is ${value}`, `${countText(min)} to ${countText(max)}`);
  }
  const { delayMillis = 0 } = settings;
  if (!Number.isInteger(delayMillis) || delayMillis < 0 || delayMillis > DELAY_MILLIS_MAX) {
    throw invalidArgument(
      `${field}.delay_millis`,
      `is ${delayMillis}`,
      `at most ${describeDuration(DELAY_MILLIS_MAX)}`,
    );
  }
  if (settings.dueAt !== undefined) {
    validateDueAt(settings.dueAt, `${field}.due_at`);
    if (delayMillis > 0)
      throw invalidArgument(
        `${field}.delay_millis`,
        'cannot be set with due times',
        'an offset in due_at instead of a delay',
      );
  }
  const { strategy, tagPrefix, consumersMax, inFlightMax, firstRetryMillis, longestRetryMillis } = settings;
  validateText(tagPrefix, strategy === 'by-tag' ? 1 : 0, limits.tagBytes, () => `${field}.tag_prefix`);
  if (settings.parkedPolicy === 'hold' && !isKeyed(settings)) {
    throw invalidArgument(
      `${field}.parked_policy`,
      `cannot be "hold" with the strategy ${strategy}`,
      '"hold" only with ordered or by-tag',
    );
  }
  if (consumersMax * inFlightMax > HELD_EVENTS_MAX) {
    const limit = `in_flight_max times consumers_max of at most ${countText(HELD_EVENTS_MAX)}`;
    throw invalidArgument(`${field}.in_flight_max`, `is ${inFlightMax} for ${consumersMax} consumers`, limit);
  }
  if (firstRetryMillis > longestRetryMillis) {
    const limit = 'at most longest_retry_millis';
    throw invalidArgument(`${field}.first_retry_millis`, `is ${firstRetryMillis}`, limit);
  }
}

function snakeCase(name: string): string {
  return name.replace(/[A-Z]/gu, (letter) => `_${letter.toLowerCase()}`);
}

/** The delay in milliseconds after an event was refused for the nth time. */
export function retryDelay({ firstRetryMillis, longestRetryMillis }: GroupNumbers, refusals: number): number {
  return Math.min(longestRetryMillis, firstRetryMillis * 2 ** Math.min(refusals - 1, 30));
}

/** Says why an event is parked whose handler has asked for a retry beyond the limit. */
export function tooLateReason(ownReason: string): string {
  const advice = 'to wait longer, put the time into an event, and use a consumer group with the setting dueAt';
  return `a retry can wait an hour at most; ${advice}${ownReason === '' ? '' : `; the handler said: ${ownReason}`}`;
}

/** Whether these settings let events wait until they are due. */
export function waitsUntilDue(settings: {
  readonly delayMillis?: number | undefined;
  dueAt?: object | undefined;
}): boolean {
  return (settings.delayMillis ?? 0) > 0 || settings.dueAt !== undefined;
}

/** Returns the warning about events that were removed before they were due, or null without any. */
export function removalWarning(stats: Pick<GroupStats, 'removedEvents' | 'possiblyRemovedEvents'>): string | null {
  const { removedEvents: certain = 0, possiblyRemovedEvents: possible = 0 } = stats;
  if (certain + possible === 0) return null;
  if (certain === 0) {
    const doubt = 'the store can no longer tell whether this consumer group would have received any of them';
    return `removed from the store before they were due: ${counted(possible, 'event')}; ${doubt}`;
  }
  const events = `${possible === 0 ? '' : `${countText(certain)} to `}${counted(certain + possible, 'event')}`;
  return `removed before delivery: ${events}; make sure that retention and deletions keep events until they are due`;
}

/** Whether events of the same stream (or tag) are delivered one at a time, in order. */
export function isKeyed({ strategy }: GroupSettings): boolean {
  return strategy === 'ordered' || strategy === 'by-tag';
}

/** With this tag prefix, the member of that name in an event's metadata counts as its tag. */
export const CORRELATION_ID = '$correlationId';

/** Returns whether events are ordered by their {@link CORRELATION_ID}. */
export function isByCorrelation({ strategy, tagPrefix }: Pick<GroupSettings, 'strategy' | 'tagPrefix'>): boolean {
  return strategy === 'by-tag' && tagPrefix === CORRELATION_ID;
}

/** Returns whether the stream has any state of a consumer group. */
export function isGroupState(streamId: string): boolean {
  return streamId.startsWith(GROUP_STREAMS) || streamId.startsWith(SCHEDULE_STREAMS);
}

/** Returns whether the stream has the parked events of a consumer group. */
export function isParkedStream(streamId: string): boolean {
  return streamId.startsWith(GROUP_STREAMS) && streamId.endsWith(PARKED_SUFFIX);
}

/** The streams that hold the state of a consumer group. */
export function groupStreams(name: string): { readonly checkpoint: string; readonly parked: string } {
  return { checkpoint: `${GROUP_STREAMS}${name}`, parked: `${GROUP_STREAMS}${name}${PARKED_SUFFIX}` };
}
