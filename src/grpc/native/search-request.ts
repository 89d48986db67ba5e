/**
 * Decodes and validates the filter of a read or subscription, which may be a search.
 *
 * Invariant: a condition that this release does not know is refused, never left out.
 */
import { limits } from '../../domain/limits.ts';
import { CORRELATION_KEYS } from '../../domain/query/correlation-keys.ts';
import { OPERATORS, validateValues } from '../../domain/query/field-condition.ts';
import type { Filter } from '../../domain/query/filter.ts';
import type { Search, SearchCondition } from '../../domain/query/search.ts';
import { validateField, validateKeys } from '../../domain/validate/validate-query.ts';
import {
  invalidArgument,
  validateCount,
  validateEventId,
  validateStreamId,
  validateText,
} from '../../domain/validate/validate-text.ts';
import { defined } from '../../lib/assert.ts';
import { fieldOf } from '../../wire/filter.ts';
import type {
  FieldCondition,
  Filter as FilterMessage,
  MetadataValue,
  SearchCondition as ConditionMessage,
} from '../../wire/gen/graveyar/v1/event_store.ts';
import { toFilter, toMicros } from './filter-request.ts';

const CONDITIONS =
  'stream_prefix, type_prefix, type_regex, stream_regex, query, stream_id, since, before, event_id, correlation_id, data, metadata, where, where_metadata or text';
const REPEATABLE: readonly SearchCondition['kind'][] = ['text', 'data', 'metadata', 'where'];

/** Like {@link toFilter}, but accepts a search too. */
export function toReadFilter(
  message: FilterMessage | undefined,
  path: string,
  takesFields = false,
): Filter | Search | null {
  if (message?.kind?.$case !== 'search') return toFilter(message, path, takesFields);
  const given = message.kind.search.conditions;
  const field = `${path}.search.conditions`;
  validateCount(given.length, 1, limits.searchConditions, 'conditions', () => field);
  const conditions = given.map((condition, at) => toCondition(condition, `${field}[${at}]`, takesFields));
  for (const [at, { kind }] of conditions.entries()) {
    if (REPEATABLE.includes(kind) || conditions.findIndex((one) => one.kind === kind) === at) continue;
    throw invalidArgument(
      `${field}[${at}]`,
      'repeats a kind of condition',
      'each kind once, except text, data, metadata and where',
    );
  }
  return { kind: 'search', conditions };
}

function toCondition({ kind }: ConditionMessage, path: string, takesFields: boolean): SearchCondition {
  switch (kind?.$case) {
    case undefined:
      throw invalidArgument(path, 'has no field set that this server knows', CONDITIONS);
    case 'streamId':
      validateStreamId(kind.streamId, () => `${path}.stream_id`);
      return { kind: 'stream-id', streamId: kind.streamId };
    case 'since':
      return { kind: 'since', micros: toMicros(kind.since.seconds, kind.since.nanos, `${path}.since`) };
    case 'before':
      return { kind: 'before', micros: toMicros(kind.before.seconds, kind.before.nanos, `${path}.before`) };
    case 'eventId':
      return { kind: 'event-id', id: validateEventId(kind.eventId, () => `${path}.event_id`) };
    case 'correlationId':
      validateText(kind.correlationId, 1, limits.searchTextBytes, () => `${path}.correlation_id`);
      return { kind: 'metadata', keys: CORRELATION_KEYS, value: kind.correlationId, ignoresCase: true };
    case 'data':
      return toFieldValue('data', kind.data, `${path}.data`);
    case 'metadata':
      return toFieldValue('metadata', kind.metadata, `${path}.metadata`);
    case 'where':
      return toWhere('data', kind.where, `${path}.where`);
    case 'whereMetadata':
      return toWhere('metadata', kind.whereMetadata, `${path}.where_metadata`);
    case 'text':
      validateText(kind.text, 1, limits.searchTextBytes, () => `${path}.text`);
      return { kind: 'text', text: kind.text };
    default:
      return defined(toFilter({ kind }, path, takesFields), 'the filter of a condition');
  }
}

function toWhere(source: 'data' | 'metadata', message: FieldCondition, path: string): SearchCondition {
  const op = OPERATORS.find((known) => known === message.op);
  if (op === undefined) throw invalidArgument(`${path}.op`, 'is not an operator', OPERATORS.join(', '));
  const test = { ...message, op, negated: message.negated === true };
  validateKeys(test.keys, path);
  validateValues(test, `${path}.values`);
  return { kind: 'where', source, ...test };
}

/** Returns the condition that a key has a value. Throws INVALID_ARGUMENT. */
export function toFieldValue(kind: 'data' | 'metadata', message: MetadataValue, path: string): SearchCondition {
  const field = fieldOf(message, path);
  validateField(field, path);
  return { kind, keys: field.key, value: field.value };
}
