/**
 * Converts consumer groups to and from their messages.
 */
import { randomUUID } from 'node:crypto';
import { GROUP_NUMBERS, GROUP_RANGES, waitsUntilDue } from '../../domain/consumer-group.ts';
import type { GroupNumbers, GroupSettings, GroupStats, StallReason } from '../../domain/consumer-group.ts';
import { plainDueAt } from '../../domain/due-at.ts';
import type { DueAt } from '../../domain/due-at.ts';
import { compareFilters } from '../../domain/query/added-types.ts';
import type { FilterRelation } from '../../domain/query/added-types.ts';
import type { Filter } from '../../domain/query/filter.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import type {
  CreateGroupRequest,
  CreateWebhookRequest,
  SeekGroupRequest,
  ConsumerGroup as GroupMessage,
  GroupSettings as SettingsMessage,
} from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import type { Filter as FilterMessage } from '../../wire/gen/graveyar/v1/event_store.ts';
import { filterOf } from '../../wire/filter.ts';
import { PARKED_POLICIES, STRATEGIES, wordOf, wordsOf } from '../../wire/consumer-group-words.ts';
import { checkBoolean, checkKeys, checkOptionalWhole, checkText, checkWord, invalid } from '../arguments.ts';
import { checkFilter, checkStore, filterMessage } from '../read/read-requests.ts';
import { timeMessage } from '../read/request-fields.ts';
import type { FilterInput, ReadTime } from '../read/request-fields.ts';
import type { StreamsAndTypes } from '../read/search.ts';
import { checkSource } from '../read/subscription-requests.ts';
import { webhookMessage } from './webhook-messages.ts';
import type { Webhook, WebhookSettings } from './webhook-messages.ts';

/** What a consumer group delivers: one stream, or the whole store with an optional filter. */
export type GroupSource = SourceWith<Filter>;

type SourceInput = SourceWith<FilterInput | StreamsAndTypes>;

type SourceWith<F> =
  | { readonly stream: string }
  | {
      readonly filter?: F;
      /** Also delivers the events of system streams. Default: false. */
      readonly includeSystem?: boolean;
    };

/** What a consumer group delivers, and where it begins. */
export type NewGroup = SourceInput & {
  /**
   * Begins after this position (of a stream: revision); `end`: with new events only; a time: with
   * the first event created then or later, or with `dueAt` the events that are due from then on.
   * Default: the first event.
   */
  readonly after?: number | 'end' | ReadTime | null | undefined;
  /** The store that `after` belongs to. Default: any. */
  readonly store?: StoreIdentity | null | undefined;
  /** Settings that differ from the defaults. */
  readonly settings?: Partial<GroupSettings>;
  /** Lets the server push the events to a URL. */
  readonly webhook?: WebhookSettings | undefined;
};

/** Where a consumer group goes on. */
export interface GroupSeek {
  /**
   * After this position (of a stream: revision); `start`: with the first event; `end`: with new
   * events only; a time: with the first event created then or later. With `dueAt`, a time is a due
   * time, `end` is the present, and no event is skipped before it is due.
   */
  readonly after: number | 'start' | 'end' | ReadTime;
  /** The store that `after` belongs to. Default: any. */
  readonly store?: StoreIdentity | null | undefined;
  /** Only tells what the seek would do now. */
  readonly dryRun?: boolean;
}

/** A consumer group and its state. */
export interface ConsumerGroup extends GroupStats {
  readonly name: string;
  readonly source: GroupSource;
  /** It is set if the source is likely a mistake, such as the stream `$ce-order`. */
  readonly sourceWarning?: string | undefined;
  readonly settings: GroupSettings;
  /** In the order in which they joined. */
  readonly consumers: readonly { readonly name: string; readonly inFlight: number }[];
  /** Every event up to this position (of a stream: revision) is settled. Null with `dueAt`. */
  readonly settledUntil: number | null;
  /** It is set if the server pushes the events. */
  readonly webhook?: Webhook;
  /** It is set if the consumer group begins at a time. Earlier events are not delivered. */
  readonly fromTime?: Date;
  /** With a delay or `dueAt`: when the next event becomes due, if there is one. */
  readonly nextDueTime?: Date;
}

/**
 * Returns the messages of a new consumer group and of its webhook. Every attempt sends the
 * same id, so a retry creates nothing twice.
 */
export function creationMessage(name: string, group: NewGroup): CreateWebhookRequest & { group: CreateGroupRequest } {
  checkKeys(group, ['stream', 'filter', 'includeSystem', 'after', 'store', 'settings', 'webhook'], 'group');
  checkSource(group);
  checkStore(group.store);
  const source = sourceMessage(group);
  const settings = settingsMessage(group.settings ?? {});
  const message = {
    name: checkText(name, 'name'),
    ...(waitsUntilDue(settings) ? { source: undefined, delayedSource: source } : { source }),
    start: startMessage(group.after),
    store: group.store ?? undefined,
    settings,
    id: randomUUID(),
  };
  return { group: message, webhook: group.webhook === undefined ? undefined : webhookMessage(group.webhook) };
}

/** Every attempt sends the same id, so a retry does not seek twice. Throws InvalidArgumentError. */
export function seekMessage(name: string, seek: GroupSeek): SeekGroupRequest {
  checkKeys(seek, ['after', 'store', 'dryRun'], 'seek');
  const { after, store, dryRun = false } = seek;
  checkStore(store);
  const to = after === 'start' ? ({ $case: 'start', start: {} } as const) : startMessage(after);
  if (to === undefined) throw invalid('seek.after', 'is missing', "a number, a time, 'start' or 'end'");
  const common = { name: checkText(name, 'name'), id: randomUUID(), store: store ?? undefined };
  return { ...common, to, dryRun: checkBoolean(dryRun, 'seek.dryRun') };
}

/** Whether these settings ask for a delay. */
export function hasDelay(settings: Pick<SettingsMessage, 'delayMillis'> | undefined): boolean {
  return (settings?.delayMillis ?? 0) > 0;
}

/** The message of settings. Those that are missing are not set. Throws InvalidArgumentError. */
export function settingsMessage(settings: Partial<GroupSettings>): SettingsMessage {
  checkKeys(settings, ['strategy', 'parkedPolicy', 'tagPrefix', 'delayMillis', 'dueAt', ...GROUP_NUMBERS], 'settings');
  const { strategy, parkedPolicy, tagPrefix } = settings;
  const numbers = GROUP_NUMBERS.map((name) => [name, checkNumber(settings[name], name)] as const);
  return {
    ...Object.fromEntries(numbers),
    strategy: strategy === undefined ? 0 : STRATEGIES[checkWord(strategy, wordsOf(STRATEGIES), 'settings.strategy')],
    parkedPolicy:
      parkedPolicy === undefined
        ? 0
        : PARKED_POLICIES[checkWord(parkedPolicy, wordsOf(PARKED_POLICIES), 'settings.parkedPolicy')],
    tagPrefix: tagPrefix === undefined ? undefined : checkText(tagPrefix, 'settings.tagPrefix'),
    delayMillis: checkOptionalWhole(settings.delayMillis, 'settings.delayMillis'),
    dueAt: settings.dueAt === undefined ? undefined : checkDueAt(settings.dueAt),
  };
}

function checkDueAt(dueAt: DueAt): DueAt {
  checkKeys(dueAt, ['data', 'metadata', 'offsetMillis'], 'settings.dueAt');
  const { offsetMillis = 0, ...paths } = plainDueAt(dueAt);
  for (const [part, path] of Object.entries(paths)) checkText(path, `settings.dueAt.${part}`);
  if (Number.isSafeInteger(offsetMillis)) return dueAt;
  throw invalid('settings.dueAt.offsetMillis', 'is not a whole number', 'milliseconds');
}

/** Says how the wanted source differs from that of an existing consumer group. */
export function relationOf(existing: GroupSource, wanted: SourceInput): FilterRelation {
  if ('stream' in existing || 'stream' in wanted)
    return Reflect.get(existing, 'stream') === Reflect.get(wanted, 'stream') ? 'same' : 'other';
  if ((existing.includeSystem ?? false) !== (wanted.includeSystem ?? false)) return 'other';
  return compareFilters(existing.filter ?? null, wanted.filter ? checkFilter(wanted.filter) : null);
}

/** Decodes a consumer group. */
export function groupOf(message: GroupMessage): ConsumerGroup {
  const { source, settings, settledUntil, consumers, stall, webhook, fromTime, nextDueTime, id: _, ...rest } = message;
  const { kind } = source ?? {};
  const { filter, includeSystem = false } = kind?.$case === 'all' ? kind.all : {};
  const all = { includeSystem, ...(filter === undefined ? {} : { filter: knownFilter(filter) }) };
  return {
    ...rest,
    ...(webhook !== undefined && { webhook }),
    ...(fromTime !== undefined && { fromTime: dateOf(fromTime) }),
    ...(nextDueTime !== undefined && { nextDueTime: dateOf(nextDueTime) }),
    source: kind?.$case === 'streamId' ? { stream: kind.streamId } : all,
    settings: settingsOf(settings),
    settledUntil: settledUntil ?? null,
    consumers,
    stall: stall === undefined ? null : { reason: stall.reason as StallReason, message: stall.message },
  };
}

function dateOf({ seconds, nanos }: NonNullable<GroupMessage['fromTime']>): Date {
  return new Date(seconds * 1000 + nanos / 1e6);
}

/** The server checks the range, but the message has only 32 bits for a number. */
function checkNumber(value: unknown, name: keyof GroupNumbers): number | undefined {
  const number = checkOptionalWhole(value, `settings.${name}`);
  if (number === undefined || number < 2 ** 32) return number;
  throw invalid(`settings.${name}`, `is ${number}`, `${GROUP_RANGES[name].min} to ${GROUP_RANGES[name].max}`);
}

function sourceMessage(group: SourceInput): CreateGroupRequest['source'] {
  if ('stream' in group) return { kind: { $case: 'streamId', streamId: checkText(group.stream, 'stream') } };
  const { filter, includeSystem = false } = group;
  return { kind: { $case: 'all', all: { filter: filterMessage(filter), includeSystem } } };
}

function startMessage(after: NewGroup['after']): CreateGroupRequest['start'] {
  if (after === undefined || after === null) return undefined;
  if (after === 'end') return { $case: 'end', end: {} };
  if (typeof after === 'object') return { $case: 'fromTime', fromTime: timeMessage(after, 'after') };
  return { $case: 'after', after: checkOptionalWhole(after, 'after') ?? 0 };
}

function settingsOf(message: SettingsMessage | undefined): GroupSettings {
  const {
    strategy,
    parkedPolicy,
    tagPrefix = '',
    delayMillis,
    dueAt,
    ...numbers
  } = message ?? { strategy: 0, parkedPolicy: 0, dueAt: undefined };
  return {
    ...(numbers as Omit<GroupSettings, 'strategy' | 'parkedPolicy' | 'tagPrefix'>),
    strategy: wordOf(STRATEGIES, strategy) ?? 'ordered',
    parkedPolicy: wordOf(PARKED_POLICIES, parkedPolicy) ?? 'continue',
    tagPrefix,
    ...(delayMillis !== undefined && { delayMillis }),
    ...(dueAt !== undefined && { dueAt: plainDueAt(dueAt) }),
  };
}

function knownFilter(message: FilterMessage): Filter {
  const filter = filterOf(message);
  if (filter === null) throw invalid('filter', 'is of a kind that this version does not know', 'a newer client');
  return filter;
}
