/**
 * Refuses a condition with a mistaken key. Such a key matches nothing, so no failure would reveal
 * it. The events of the condition's own append do: they have its value, but not its key. Pure.
 *
 * Invariant: an error quotes no value, because values may be personal.
 */
import type { StreamAppend } from '../append.ts';
import type { ProposedEvent } from '../event.ts';
import { hasScalar, JsonPaths } from '../query/json-paths.ts';
import { keyHints, QUERY_KEY_HINTS } from '../query/key-warnings.ts';
import { FIELD_SOURCES } from '../query/query.ts';
import type { FieldSource, Query, QueryField } from '../query/query.ts';
import { invalidArgument } from './validate-text.ts';

/**
 * The most bytes that the check of one append examines, so that it cannot block the event loop. It
 * passes over the events that no longer fit. An event counts once for each field.
 */
export const EXAMINED_BYTES_MAX = 4 * 1024 * 1024;

const always = (): boolean => true;

/** Throws INVALID_ARGUMENT. The query must be valid otherwise. */
export function refuseMistakenKeys({ items }: Query, parts: readonly StreamAppend[]): void {
  let bytesLeft = EXAMINED_BYTES_MAX;
  const fits = ({ data, metadata }: ProposedEvent): boolean => {
    if (data.length + metadata.length > bytesLeft) return false;
    bytesLeft -= data.length + metadata.length;
    return true;
  };
  for (const [index, { types, allowOtherKey, ...fields }] of items.entries()) {
    if (allowOtherKey === true) continue;
    const isOfType = ({ type }: ProposedEvent): boolean => types.length === 0 || types.includes(type);
    for (const source of FIELD_SOURCES) {
      for (const [at, field] of (fields[source] ?? []).entries()) {
        const events = parts.flatMap((part) => (part.change === undefined ? part.events : [])).filter(isOfType);
        const event = findMistaken(events.filter(fits), source, field, types.length > 0);
        if (event !== undefined) throw mistake(`items[${index}].with_fields.${source}[${at}]`, field, event);
      }
    }
  }
}

/** Without types in the item, one event with the key shows that the key is right. */
function findMistaken(
  events: readonly ProposedEvent[],
  source: FieldSource,
  { key, value }: QueryField,
  isTyped: boolean,
): ProposedEvent | undefined {
  const paths = new JsonPaths(key);
  const without = events.filter(({ [source]: json }) => !paths.some(json, 0, json.length, always, always));
  if (without.length === 0 || (!isTyped && without.length < events.length)) return undefined;
  const bytes = Buffer.from(value);
  return without.find(({ data, metadata }) => hasScalar(data, bytes) || hasScalar(metadata, bytes));
}

function mistake(path: string, { key }: QueryField, { type }: ProposedEvent): Error {
  const keys = key.map((one) => JSON.stringify(one)).join(' or ');
  const problem = `an appended event of the type ${JSON.stringify(type)} contains the value that the condition looks for, but not under ${keys}`;
  const rule =
    'the key that the event uses, a list of the old and new keys, or allowOtherKey in the query item if you mean another field';
  const hinted = [`${problem}, so the condition may never fail`, ...keyHints(key, QUERY_KEY_HINTS)].join('. ');
  return invalidArgument(`condition.query.${path}.keys`, hinted.replace(/\.$/u, ''), rule);
}
