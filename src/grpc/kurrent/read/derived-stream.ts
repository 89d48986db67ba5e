/**
 * The streams `$ce-<category>` and `$et-<type>`. Clients know them as streams of links; here they
 * are filters over the whole store, and the links are synthesized while reading.
 *
 * Invariant: the revision of a link is the position of its event, as clients number it.
 */
import type { Filter } from '../../../domain/query/filter.ts';
import { validateFilter } from '../../../domain/validate/validate-query.ts';

const CATEGORY = '$ce-';
const EVENT_TYPE = '$et-';

/** The filter that selects the events of the stream, not validated. Null: it is a stored stream. */
export function derivedFilter(stream: string): Filter | null {
  if (stream.startsWith(CATEGORY)) return { kind: 'stream-prefix', prefix: `${stream.slice(CATEGORY.length)}-` };
  if (!stream.startsWith(EVENT_TYPE)) return null;
  return { kind: 'query', query: { items: [{ types: [stream.slice(EVENT_TYPE.length)], tags: [] }] } };
}

/** The same, validated. Throws INVALID_ARGUMENT. */
export function readDerivedFilter(stream: string): Filter | null {
  const filter = derivedFilter(stream);
  if (filter !== null) validateFilter(filter, 'stream_identifier');
  return filter;
}
