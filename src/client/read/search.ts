/**
 * Searches as applications write them, and their messages.
 *
 * Invariant: a misspelt key or an empty list is refused. Ignoring it would widen the search.
 */
import { isDate } from 'node:util/types';
import { OPERATORS } from '../../domain/query/field-condition.ts';
import type { Operator } from '../../domain/query/field-condition.ts';
import { createIndexCommand, exclusionWarning, keyWarning } from '../../domain/query/key-warnings.ts';
import { fieldsOf } from '../../domain/query/query.ts';
import type { Query } from '../../domain/query/query.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { queryMessage } from '../../wire/filter.ts';
import type { MetadataValue, SearchCondition } from '../../wire/gen/graveyar/v1/event_store.ts';
import { checkBoolean, checkKeys, checkText, checkWord, invalid } from '../arguments.ts';
import { DeadlineExceededError } from '../errors.ts';
import { checkField, checkQuery, oneOrMore, timeMessage, valueText } from './request-fields.ts';
import type { MetadataMatch, QueryInput, ReadTime } from './request-fields.ts';

type FieldValue = MetadataMatch['value'] | Date | null;

/** A condition on a key of the JSON data or metadata. It holds if any value of the key passes. */
export type FieldCondition = ({ readonly data: MetadataMatch['key'] } | { readonly metadata: MetadataMatch['key'] }) & {
  /** `=`, `!=` and `in` compare text. The others, except `has`, compare numbers or times. */
  readonly op: Operator;
  /** `in` takes a list, `between` its two inclusive bounds, and `has` nothing. */
  readonly value?: FieldValue | readonly FieldValue[];
  /** Selects all other events instead, except erased ones. */
  readonly not?: boolean;
};

/** A filter for reads and subscriptions. An event must meet all of its conditions. */
export interface Search {
  readonly kind: 'search';
  /** The whole id of the stream. */
  readonly stream?: string | undefined;
  readonly streamPrefix?: string | undefined;
  readonly streamRegex?: string | undefined;
  readonly typePrefix?: string | undefined;
  readonly typeRegex?: string | undefined;
  /** The event has one of these types. */
  readonly types?: readonly string[] | undefined;
  /** The event has all of these tags. */
  readonly tags?: readonly string[] | undefined;
  /** Alternatives of types and tags, instead of `types` and `tags`. */
  readonly query?: QueryInput | undefined;
  /** The event was created at or after this time. */
  readonly since?: ReadTime | undefined;
  /** The event was created before this time. */
  readonly before?: ReadTime | undefined;
  readonly eventId?: string | undefined;
  /** The metadata has this id under a usual key, such as `correlationId`. ASCII case is ignored. */
  readonly correlationId?: string | undefined;
  /** The data has this value, or all of these. */
  readonly data?: MetadataMatch | readonly MetadataMatch[] | undefined;
  /** The metadata has this value, or all of these. */
  readonly metadata?: MetadataMatch | readonly MetadataMatch[] | undefined;
  /** The event meets this condition, or all of these. */
  readonly where?: FieldCondition | readonly FieldCondition[] | undefined;
  /**
   * This text, or each of these, is part of the data, metadata, stream id, type or a tag, or is the
   * event's id. Case and JSON escapes do not matter.
   */
  readonly text?: string | readonly string[] | undefined;
}

/**
 * How far a read with a search has come. If the search uses an index or a time, only administrators
 * get progress between events, because other positions would tell a reader about hidden events.
 */
export interface SearchProgress {
  /** Pass it as `from`, with `store`, to resume the search. It is null when nothing is left. */
  readonly next: number | null;
  readonly store: StoreIdentity | null;
  /** The number of positions that the read has passed. */
  readonly examined: number;
  /** At most this many positions are left. */
  readonly remaining: number;
  /** This sentence tells people why the search is slow, or may find nothing. */
  readonly advice?: string;
  /** Only in a count: the number of matches so far. */
  readonly count?: number;
}

type Kind = NonNullable<SearchCondition['kind']>;

/** The server tests conditions in their order, so the cheap ones come first. */
const CONDITIONS: Readonly<
  Record<Exclude<keyof Search, 'kind' | 'types' | 'tags'>, (value: never, field: string) => Kind | Kind[]>
> = {
  eventId: (value, field) => ({ $case: 'eventId', eventId: checkText(value, field) }),
  stream: (value, field) => ({ $case: 'streamId', streamId: checkText(value, field) }),
  streamPrefix: (value, field) => ({ $case: 'streamPrefix', streamPrefix: checkText(value, field) }),
  typePrefix: (value, field) => ({ $case: 'typePrefix', typePrefix: checkText(value, field) }),
  query: (value, field) => ({ $case: 'query', query: queryMessage(checkQuery(value, field)) }),
  since: (value, field) => ({ $case: 'since', since: timeMessage(value, field) }),
  before: (value, field) => ({ $case: 'before', before: timeMessage(value, field) }),
  typeRegex: (value, field) => ({ $case: 'typeRegex', typeRegex: checkText(value, field) }),
  streamRegex: (value, field) => ({ $case: 'streamRegex', streamRegex: checkText(value, field) }),
  metadata: (value, field) =>
    oneOrMore(value, field, metadataMessage).map((metadata) => ({ $case: 'metadata', metadata })),
  correlationId: (value, field) => ({ $case: 'correlationId', correlationId: checkText(value, field) }),
  data: (value, field) => oneOrMore(value, field, metadataMessage).map((data) => ({ $case: 'data', data })),
  where: (value, field) => oneOrMore(value, field, whereMessage),
  text: (value, field) => oneOrMore(value, field, checkText).map((text) => ({ $case: 'text', text })),
};

/** A search that consumer groups and read models take too. */
export type StreamsAndTypes = Pick<Search, 'kind' | 'streamPrefix' | 'types' | 'tags' | 'query'>;

/** Converts a search to its conditions. Throws InvalidArgumentError. */
export function conditionMessages(search: Search): SearchCondition[] {
  checkKeys(search, ['kind', 'types', 'tags', ...(Object.keys(CONDITIONS) as (keyof typeof CONDITIONS)[])], 'filter');
  return Object.entries(CONDITIONS)
    .flatMap(([key, convert]) => {
      const value = key === 'query' ? queryOf(search) : search[key as keyof Search];
      return value === undefined ? [] : convert(value as never, `filter.${key}`);
    })
    .map((kind) => ({ kind }));
}

/** Returns a sentence if a key or value is probably a mistake. The search need not be valid. */
export function searchWarning({ data, metadata, where }: Search): string | undefined {
  const conditions = [data, metadata, where].flat() as (Partial<Record<string, unknown>> | undefined)[];
  const keys = conditions.flatMap((one) => one?.['key'] ?? one?.['data'] ?? one?.['metadata']);
  const tests = conditions.map((one) => ({ op: one?.['op'], negated: one?.['not'], values: one?.['value'] }));
  return keyWarning(keys.filter((key) => typeof key === 'string')) ?? exclusionWarning(tests);
}

/**
 * If the caller's deadline has ended a call by a query with a field, adds the index that may be
 * missing. Returns the error.
 */
export function suggestIndex(error: unknown, query: () => Query): unknown {
  if (!(error instanceof DeadlineExceededError) || /\bindex\b/u.test(error.message)) return error;
  const [field] = query().items.flatMap(fieldsOf);
  if (field !== undefined)
    error.message += `. If the field has no index, an administrator can run: ${createIndexCommand(field.source, field.key)}`;
  return error;
}

/** Returns the query of a search, in whichever form it is given. Throws InvalidArgumentError. */
export function queryOf({ query, types, tags }: Search): QueryInput | undefined {
  if (types === undefined && tags === undefined) return query;
  if (query !== undefined) throw invalid('filter.query', 'is set together with types or tags', 'one of them');
  const listOf = (value: unknown, field: string): string[] =>
    value === undefined ? [] : oneOrMore(value, field, checkText);
  return { items: [{ types: listOf(types, 'filter.types'), tags: listOf(tags, 'filter.tags') }] };
}

/** Converts a {@link MetadataMatch}. Throws InvalidArgumentError. */
export function metadataMessage(match: unknown, field: string): MetadataValue {
  const { key, value } = checkField(match, field);
  return { keys: [...key], value };
}

function whereMessage(condition: unknown, field: string): Kind {
  checkKeys(condition as FieldCondition, ['data', 'metadata', 'op', 'value', 'not'], field);
  const { data, metadata, op, value, not = false } = condition as Record<string, unknown>;
  if ((data === undefined) === (metadata === undefined)) throw invalid(field, 'needs one key', 'data or metadata');
  const textOf = (one: unknown, path: string): string =>
    valueText(isDate(one) ? one.toJSON() : one === null ? 'null' : one, path);
  const where = {
    keys: oneOrMore(data ?? metadata, `${field}.${data === undefined ? 'metadata' : 'data'}`, checkText),
    op: checkWord(op, OPERATORS, `${field}.op`),
    values: value === undefined ? [] : oneOrMore(value, `${field}.value`, textOf),
    negated: checkBoolean(not, `${field}.not`),
  };
  return data === undefined ? { $case: 'whereMetadata', whereMetadata: where } : { $case: 'where', where };
}
