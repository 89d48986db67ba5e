/**
 * KurrentDB's indexes, which clients name as the only stream prefix of a filter on `$all`.
 * Here they are filtered reads. Unlike `$ce-` and `$et-`, they have no event whose type or stream
 * begins with `$`, and a stream without a `-` belongs to the category of its own name.
 */
import { status as Code } from '@grpc/grpc-js';
import { limits } from '../../../domain/limits.ts';
import { literalPattern } from '../../../domain/query/filter.ts';
import type { Filter } from '../../../domain/query/filter.ts';
import type { IndexDefinition } from '../../../domain/query/index-definition.ts';
import type { Search, SearchCondition } from '../../../domain/query/search.ts';
import { BUILT_IN_NAMES } from '../../../domain/validate/index-changes.ts';
import { validateFilter } from '../../../domain/validate/validate-query.ts';
import { invalidArgument, validateText } from '../../../domain/validate/validate-text.ts';
import { signalOwners } from '../../../domain/shared-limit.ts';
import { yieldToEventLoop } from '../../../lib/clock.ts';
import { onAbort } from '../../../lib/flow/abort.ts';
import type { EventBatch, SubscriptionMessage } from '../../../pipeline/event-pipeline.ts';
import { BatchFilter } from '../../../pipeline/search/batch-filter.ts';
import type { ReadReq_Options_FilterOptions as FilterOptions } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { CompatibleError } from '../../../wire/kurrent/compatible-error.ts';
import type { StoreParts } from '../parts.ts';

const PATH = 'options.filter';
const NO_DOLLAR = '^[^$]';
const ORDINARY_STREAMS: Filter = { kind: 'stream-regex', pattern: NO_DOLLAR };

export interface Index {
  /** Finds at least the events of the index, with an index of the store. */
  readonly candidates: Filter | null;
  /** Matches exactly the category or the type. */
  readonly exact: Filter;
  /** For `$idx-user-NAME:VALUE`, {@link fieldSearch} gives the candidates instead. */
  readonly field?: Field;
}

/** The name of an index, and what follows its colon. */
interface Field {
  readonly name: string;
  readonly value: string | undefined;
}

/** Returns the index that a filter names, or null. Throws if there is no such index. */
export function readIndex(option: FilterOptions['filter']): Index | null {
  if (option?.$case !== 'streamIdentifier' || option.streamIdentifier.regex !== '') return null;
  const { prefix: prefixes } = option.streamIdentifier;
  const name = prefixes.find((prefix) => prefix.startsWith('$idx-'));
  if (name === undefined) return null;
  if (prefixes.length > 1) throw invalidArgument(PATH, 'has an index and other prefixes', 'one index alone');
  if (name === '$idx-all') return { candidates: null, exact: ORDINARY_STREAMS };
  const [, own, value] = /^\$idx-user-([^:]+)(?::(.*))?$/su.exec(name) ?? [];
  if (own !== undefined) {
    validateText(value ?? '', 0, limits.searchTextBytes, () => PATH);
    return { candidates: null, exact: ORDINARY_STREAMS, field: { name: own, value } };
  }
  const [, kind, key] = /^\$idx-(ce|et)-(.+)$/su.exec(name) ?? [];
  if (key === undefined) throw notFound(name);
  const candidates: Filter =
    kind === 'ce'
      ? { kind: 'stream-prefix', prefix: key, isCategory: true }
      : { kind: 'query', query: { items: [{ types: [key], tags: [] }] } };
  validateFilter(candidates, PATH);
  const pattern = `^${literalPattern(key)}-|^${literalPattern(key)}$`;
  return { candidates, exact: kind === 'ce' ? { kind: 'stream-regex', pattern } : candidates };
}

/** Returns the search that an index of a field stands for. Rejects if there is no such index. */
export async function fieldSearch(field: Field, { indexes, warn }: StoreParts, signal: AbortSignal): Promise<Search> {
  const index = (await indexes?.list(signal))?.indexes.find(({ name }) => name === field.name);
  if (index === undefined || BUILT_IN_NAMES.includes(field.name)) throw fieldNotFound(field);
  const { paths: keys, types } = index;
  const source = index.source === 'data' ? 'data' : 'metadata';
  const ofTypes: Filter[] = types === null ? [] : [{ kind: 'query', query: { items: [{ types, tags: [] }] } }];
  const ofField: SearchCondition =
    field.value === undefined
      ? { kind: 'any-value', source, keys }
      : { kind: 'where', source, keys, op: 'in', values: valuesOf(field.value, index, warn), negated: false };
  return { kind: 'search', conditions: [...ofTypes, ofField] };
}

/**
 * Yields the messages of a subscription to an index of a field. As in KurrentDB, it ends with
 * NOT_FOUND when the index is dropped, so it never follows an outdated definition.
 */
export async function* followField(
  field: Field,
  parts: StoreParts,
  signal: AbortSignal,
  subscribe: (filter: Search, signal: AbortSignal) => AsyncIterable<SubscriptionMessage>,
): AsyncGenerator<SubscriptionMessage> {
  const ended = new AbortController();
  signalOwners.set(ended.signal, signalOwners.get(signal));
  const stopWatching = await parts.indexes?.watch(signal, ({ fields }) => {
    // An index is changed by dropping it first, and each change is an event of its own.
    if (!fields.some(({ name }) => name === field.name)) ended.abort(fieldNotFound(field));
  });
  const stopForwarding = onAbort(signal, () => ended.abort(signal.reason));
  try {
    for await (const message of subscribe(await fieldSearch(field, parts, signal), ended.signal)) {
      ended.signal.throwIfAborted();
      yield message;
    }
  } finally {
    stopWatching?.();
    stopForwarding();
  }
}

/**
 * Returns the value in `VALUE`, `field=VALUE` or `field="VALUE"`. Our fields have no names, so a
 * path or its last key stands for the name. The whole text is always a value too, because
 * releases have accepted it as one.
 */
function valuesOf(text: string, { name, paths }: IndexDefinition, warn: StoreParts['warn']): string[] {
  const [, given = '', rest = ''] = /^([^=";]+)=(.*)$/su.exec(text) ?? [];
  const isField = (path: string): boolean => `.${path}`.toLowerCase().endsWith(`.${given.toLowerCase()}`);
  const isKnown = given !== '' && paths.some(isField);
  // With quotes, the client has probably meant a field, which deserves a warning.
  if (!isKnown && !/^[\w.-]+="|;[\w.-]+="/u.test(text)) return [text];
  const [, quoted, plain] = /^(?:"((?:[^"\\]|\\["\\])*)"|([^";]+));?$/u.exec(rest) ?? [];
  const value = plain ?? quoted?.replace(/\\(.)/gu, '$1');
  if (isKnown && value !== undefined) return [value, text];
  warn('a filter seems to name a field of an index, but its whole text is searched as a value', {
    expected: `$idx-user-${name}:${paths[0] ?? ''}="VALUE"`,
  });
  return [text];
}

function fieldNotFound({ name, value }: Field): CompatibleError {
  return notFound(`$idx-user-${name}${value === undefined ? '' : `:${value}`}`);
}

function notFound(name: string): CompatibleError {
  return new CompatibleError(Code.NOT_FOUND, `Index '${name}' not found.`, 'index-not-found', { 'index-name': name });
}

/** Returns what picks the events of the index from batches of its candidates. */
export function indexFilter({ exact }: Index): BatchFilter {
  const conditions = [exact, ORDINARY_STREAMS, { kind: 'type-regex', pattern: NO_DOLLAR } as const];
  return new BatchFilter({ kind: 'search', conditions }, yieldToEventLoop);
}

/** Yields the first `limit` events of the index. */
export async function* inIndex(
  index: Index,
  candidates: AsyncIterable<EventBatch>,
  limit: number,
): AsyncGenerator<EventBatch> {
  const filter = indexFilter(index);
  let left = limit;
  for await (const batch of candidates) {
    const found = await filter.matching(batch, left);
    if (found !== null) yield found;
    left -= found?.count ?? 0;
    if (left === 0) return;
  }
}
