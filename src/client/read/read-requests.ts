/**
 * The options of reads, and their request messages. A request can continue an interrupted read.
 */
import { textFilter } from '../../domain/query/filter.ts';
import type { Filter } from '../../domain/query/filter.ts';
import { findingWarnings, skippedWarnings, withoutExamples } from '../../domain/query/search-findings.ts';
import type { SearchFindings } from '../../domain/query/search-findings.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { messageOfFilter } from '../../wire/filter.ts';
import { LIST } from '../../wire/lists/requests.ts';
import {
  Direction,
  EventStoreService,
  ReadAllRequest,
  ReadStreamRequest,
} from '../../wire/gen/graveyar/v1/event_store.ts';
import type {
  Filter as FilterMessage,
  ReadConsistency as ConsistencyMessage,
} from '../../wire/gen/graveyar/v1/event_store.ts';
import {
  asNumber,
  CALL_KEYS,
  checkBoolean,
  checkFunction,
  checkKeys,
  checkObject,
  checkOptionalWhole,
  checkOptions,
  checkText,
  checkWhole,
  checkWord,
} from '../arguments.ts';
import type { ReadMethod, ReadProgress, ReadRequestBuilder } from './event-stream.ts';
import type { ReadLimits } from './read-limits.ts';
import { checkQuery, checkTime, timeMessage } from './request-fields.ts';
import type { FilterInput, ReadTime } from './request-fields.ts';
import { conditionMessages, queryOf } from './search.ts';
import type { Search, SearchProgress, StreamsAndTypes } from './search.ts';

/** What a read or subscription can select. See {@link checkFilter} for other readers. */
export type ReadFilter = FilterInput | Search;

/**
 * How fresh a read must be. `linearizable` (default): it sees everything that was acknowledged
 * before it. `atLeastPosition`: the member first applies the log up to that position; with null,
 * the default applies. `local`: whatever the member has applied.
 */
export type Consistency = 'linearizable' | 'local' | { readonly atLeastPosition: number | null };

/** Options of every read. The deadline covers the whole read, to its last event. */
export interface ReadOptions extends ReadLimits {
  /** Default: forwards, from oldest to newest. */
  readonly direction?: 'forwards' | 'backwards';
  /** Maximum number of events; 0 returns none. Default: no limit. */
  readonly limit?: number;
  readonly consistency?: Consistency;
  /**
   * The store in which `from` was recorded. Another store answers with StoreChangedError. Default:
   * any.
   */
  readonly store?: StoreIdentity | null | undefined;
}

/** Options of reading one stream. */
export interface ReadStreamOptions extends ReadOptions {
  /**
   * The first revision to read. Default: the stream's first event (forwards) or last one
   * (backwards). Beyond the end, a forwards read is empty; with `store`, it fails with
   * BeyondEndError.
   */
  readonly from?: number | null | undefined;
}

/** Options of reading the whole store. */
export interface ReadAllOptions extends ReadOptions {
  /**
   * The first position to read, or a point in time. Default: the store's first event (forwards) or
   * last one (backwards).
   */
  readonly from?: number | ReadTime | null | undefined;
  /** Default: every event. */
  readonly filter?: ReadFilter;
  /**
   * Gets the progress of a search, also while nothing matches. It is called, and awaited, after the
   * loop has taken all events that the progress includes. If it throws, the read fails.
   */
  readonly onProgress?: ((progress: SearchProgress) => unknown) | undefined;
  /**
   * When a search ends, gets each reason why it may have missed events. A warning may quote a value
   * of an event. By default, a search with `where` tells the client's `onWarning`, and quotes none.
   */
  readonly onWarning?: ((message: string) => void) | undefined;
  /** Also returns events of system streams, such as `$users`. Default: false. */
  readonly includeSystem?: boolean;
  /** Also returns a `$removal` notice for each deletion, truncation and erasure. */
  readonly includeRemovals?: boolean;
  /** Asks a forwards read for its `examinedPosition`. Such a read takes a call of its own. */
  readonly reportPosition?: boolean;
}

const READ_KEYS = ['from', 'direction', 'limit', 'consistency', 'store', 'silenceMillis', ...CALL_KEYS] as const;
const READ_ALL_KEYS = [
  'filter',
  'includeSystem',
  'includeRemovals',
  'reportPosition',
  'onProgress',
  'onWarning',
  ...READ_KEYS,
] as const;

/** A read of one stream. */
export function streamRead(streamId: string, options: ReadStreamOptions): ReadMethod {
  const { path } = EventStoreService.readStream;
  return {
    path,
    checkOptions: () => checkOptions(options, READ_KEYS),
    request: readStreamRequests(streamId, options),
    tag: () => LIST.request,
  };
}

/** Names an option of `readAll` that only exports use. It replaces `onWarning`. */
export const ON_FINDINGS = Symbol('onFindings');

/** Gets what a search has noticed, when it ends. `isEmpty` says that it had no match. */
export type OnFindings = (findings: SearchFindings | undefined, isEmpty: boolean) => void;

type AllReadOptions = ReadAllOptions & { readonly [ON_FINDINGS]?: OnFindings | undefined };

/** A read of the whole store. `warn` is the default of `onWarning`. */
export function allRead(options: AllReadOptions, warn?: ReadAllOptions['onWarning']): ReadMethod {
  const tag = (): number | null => (isOftenShort(options) ? LIST.otherRequest : null);
  const onProgress = (progress: SearchProgress): unknown => options.onProgress?.(progress);
  return {
    path: EventStoreService.readAll.path,
    checkOptions: () => checkOptions(options, READ_ALL_KEYS),
    request: readAllRequests(options),
    tag,
    onProgress,
    onFindings: (findings, isEmpty) => {
      const { onWarning, filter, [ON_FINDINGS]: onFindings } = options;
      if (onFindings !== undefined) {
        onFindings(findings, isEmpty);
      } else if (onWarning !== undefined) {
        for (const warning of findingWarnings(findings, isEmpty)) onWarning(warning);
      } else if (filter?.kind === 'search') {
        // The client's warnings end up in logs, which no erasure reaches.
        const logged = withoutExamples(findings);
        // It is no mistake if an application looks up a value that does not exist.
        const warnings = filter.where === undefined ? skippedWarnings(logged) : findingWarnings(logged, isEmpty);
        for (const warning of warnings) warn?.(warning);
      }
    },
    reportsPosition: () => options.reportPosition === true,
  };
}

/**
 * Returns whether to try the read as a load. Queries and searches for a value are often short, but
 * a load reports no position, progress or findings.
 */
function isOftenShort(options: AllReadOptions): boolean {
  const { filter, reportPosition, onProgress, onWarning = options[ON_FINDINGS] } = options;
  if (reportPosition === true) return false;
  if (filter?.kind !== 'search') return filter?.kind === 'query';
  return (onProgress ?? onWarning) === undefined && (filter.eventId ?? filter.metadata ?? filter.data) !== undefined;
}

/** Builds the ReadStreamRequest messages of a read. */
function readStreamRequests(streamId: string, options: ReadStreamOptions): ReadRequestBuilder {
  return (progress) => {
    checkReadOptions(options);
    const first = asNumber(options.from ?? undefined);
    checkFrom(first, options);
    const limit = remaining(options, progress);
    const fromRevision = continued(options, progress.last?.revision) ?? first;
    if (limit === null || isDone(fromRevision)) return null;
    return ReadStreamRequest.encode({
      streamId: checkText(streamId, 'streamId'),
      direction: directionOf(options),
      fromRevision,
      limit,
      consistency: consistencyMessage(options.consistency),
      store: progress.store ?? options.store ?? undefined,
    }).finish();
  };
}

/** Builds the ReadAllRequest messages of a read. */
function readAllRequests(options: ReadAllOptions): ReadRequestBuilder {
  return (progress) => {
    checkReadOptions(options);
    if (options.filter?.kind === 'search' && options.onProgress !== undefined)
      checkFunction(options.onProgress, 'onProgress');
    if (options.filter?.kind === 'search' && options.onWarning !== undefined)
      checkFunction(options.onWarning, 'onWarning');
    const first = options.from ?? undefined;
    if (typeof first === 'object') checkTime(first, 'from');
    else checkFrom(first, options);
    const limit = remaining(options, progress);
    const from = progress.next ?? continued(options, progress.last?.position) ?? first;
    if (limit === null || isDone(from)) return null;
    return ReadAllRequest.encode({
      direction: directionOf(options),
      from: fromMessage(from),
      limit,
      filter: readFilterMessage(options.filter, true),
      consistency: consistencyMessage(options.consistency),
      store: progress.store ?? options.store ?? undefined,
      includeSystem: checkBoolean(options.includeSystem ?? false, 'includeSystem'),
      includeRemovals: removalsField(options),
      reportPosition: checkBoolean(options.reportPosition ?? false, 'reportPosition') ? true : undefined,
    }).finish();
  };
}

/** Returns the field that asks for removal notices. Throws InvalidArgumentError. */
export function removalsField({ includeRemovals }: Pick<ReadAllOptions, 'includeRemovals'>): true | undefined {
  return checkBoolean(includeRemovals ?? false, 'includeRemovals') ? true : undefined;
}

function checkReadOptions({ direction, limit, store }: ReadOptions): void {
  checkWord(direction ?? 'forwards', ['forwards', 'backwards'], 'direction');
  if (limit !== Infinity) checkOptionalWhole(asNumber(limit), 'limit');
  checkStore(store);
}

/** Backwards, the page after the first event begins at -1. */
function checkFrom(from: number | undefined, { direction }: ReadOptions): void {
  if (direction !== 'backwards' || !isDone(from)) checkOptionalWhole(from, 'from');
}

/** Validates a store identity, if there is one. Throws InvalidArgumentError. */
export function checkStore(store: StoreIdentity | null | undefined): StoreIdentity | undefined {
  if (store === undefined || store === null) return undefined;
  checkObject(store, 'store');
  checkText(store.clusterId, 'store.clusterId');
  checkText(store.lineage, 'store.lineage');
  return store;
}

/** A backwards read is complete after the first event. */
function isDone(from: number | ReadTime | undefined): boolean {
  return from === -1;
}

function continued({ direction }: ReadOptions, last: number | undefined): number | undefined {
  if (last === undefined) return undefined;
  return direction === 'backwards' ? last - 1 : last + 1;
}

/** The rest of the limit: 0 means no limit, null means that the read is complete. */
function remaining({ limit }: ReadOptions, { count }: ReadProgress): number | null {
  if (limit === undefined || limit === Infinity) return 0;
  return limit > count ? limit - count : null;
}

function directionOf({ direction }: ReadOptions): Direction {
  return direction === 'backwards' ? Direction.DIRECTION_BACKWARDS : Direction.DIRECTION_FORWARDS;
}

function fromMessage(from: number | ReadTime | undefined): ReadAllRequest['from'] {
  if (from === undefined) return undefined;
  if (typeof from === 'number') return { $case: 'fromPosition', fromPosition: from };
  return { $case: 'fromTime', fromTime: timeMessage(from, 'from') };
}

const FILTER_KINDS = ['stream-prefix', 'type-prefix', 'type-regex', 'stream-regex', 'query'] as const;

/**
 * Validates a filter that a consumer group or a read model can have. A search counts if it names
 * only a stream prefix, types and tags. Throws InvalidArgumentError: an unknown filter must not
 * match everything. Only a read may pass `takesFields`.
 */
export function checkFilter(filter: ReadFilter, takesFields = false): Filter {
  checkObject(filter, 'filter');
  if (filter.kind === 'search') {
    checkKeys(filter as StreamsAndTypes, ['kind', 'streamPrefix', 'types', 'tags', 'query'], 'filter');
    const [query, streamPrefix] = [queryOf(filter), filter.streamPrefix];
    if (query !== undefined) return checkFilter({ kind: 'query', query, streamPrefix }, takesFields);
    return { kind: 'stream-prefix', prefix: checkText(streamPrefix, 'filter.streamPrefix') };
  }
  checkWord(filter.kind, FILTER_KINDS, 'filter.kind');
  if (filter.kind === 'stream-prefix' || filter.kind === 'type-prefix')
    return textFilter(filter.kind, prefixOf(filter));
  if (filter.kind !== 'query') return textFilter(filter.kind, patternOf(filter));
  checkKeys(filter, ['kind', 'query', 'streamPrefix'], 'filter');
  const checked = { kind: 'query', query: checkQuery(filter.query, 'filter.query', takesFields) } as const;
  if (filter.streamPrefix === undefined) return checked;
  return { ...checked, streamPrefix: checkText(filter.streamPrefix, 'filter.streamPrefix') };
}

/** Converts a filter to its message. Throws like {@link checkFilter}. */
export function filterMessage(filter: ReadFilter | null | undefined, takesFields = false): FilterMessage | undefined {
  return filter === undefined || filter === null ? undefined : messageOfFilter(checkFilter(filter, takesFields));
}

/** Like {@link filterMessage}, but accepts every search. */
export function readFilterMessage(
  filter: ReadFilter | null | undefined,
  takesFields = false,
): FilterMessage | undefined {
  if (filter?.kind !== 'search') return filterMessage(filter, takesFields);
  return { kind: { $case: 'search', search: { conditions: conditionMessages(filter) } } };
}

function prefixOf(filter: Extract<FilterInput, { prefix: string }>): string {
  checkKeys(filter, ['kind', 'prefix'], 'filter');
  return checkText(filter.prefix, 'filter.prefix');
}

function patternOf(filter: Extract<FilterInput, { pattern: string }>): string {
  checkKeys(filter, ['kind', 'pattern'], 'filter');
  return checkText(filter.pattern, 'filter.pattern');
}

/** Converts a consistency to its message. Throws InvalidArgumentError. */
export function consistencyMessage(consistency: Consistency | undefined): ConsistencyMessage | undefined {
  switch (consistency) {
    case undefined:
      return undefined;
    case 'linearizable':
      return { kind: { $case: 'linearizable', linearizable: {} } };
    case 'local':
      return { kind: { $case: 'local', local: {} } };
    default: {
      if (typeof consistency !== 'object') checkWord(consistency, ['linearizable', 'local'], 'consistency');
      checkKeys(consistency, ['atLeastPosition'], 'consistency');
      if (consistency.atLeastPosition === null) return undefined;
      const atLeastPosition = checkWhole(asNumber(consistency.atLeastPosition), 'consistency.atLeastPosition');
      return { kind: { $case: 'atLeastPosition', atLeastPosition } };
    }
  }
}
