/**
 * KurrentDB's links, and its streams `$ce-<category>` and `$et-<type>`. Its clients know those as
 * streams of links; here they are filters, and the links are synthesized while reading. Pure.
 *
 * Invariant: the revision of such a link is the position of its event, plus an offset.
 */
import type { Filter } from './filter.ts';
import { limits } from '../limits.ts';
import { validateFilter } from '../validate/validate-query.ts';

/** The type of a link. Its data is `revision@stream`. */
export const LINK_TYPE = '$>';

/** The name of a category's stream of links begins with this. */
export const CATEGORY_PREFIX = '$ce-';
const EVENT_TYPE_PREFIX = '$et-';
const UTF8 = new TextDecoder();

/** The filter that selects the events of the stream, not validated. Null: it is a stored stream. */
export function derivedFilter(stream: string): Filter | null {
  if (stream.startsWith(CATEGORY_PREFIX))
    return { kind: 'stream-prefix', prefix: `${stream.slice(CATEGORY_PREFIX.length)}-` };
  if (!stream.startsWith(EVENT_TYPE_PREFIX)) return null;
  return { kind: 'query', query: { items: [{ types: [stream.slice(EVENT_TYPE_PREFIX.length)], tags: [] }] } };
}

/** Like {@link derivedFilter}, but validates the filter. Throws INVALID_ARGUMENT. */
export function readDerivedFilter(stream: string): Filter | null {
  const filter = derivedFilter(stream);
  if (filter !== null) validateFilter(filter, 'stream_identifier');
  return filter;
}

/** Returns what the data of a link points to, or null if it is malformed. */
export function linkTarget(data: Uint8Array): { streamId: string; revision: number } | null {
  if (data.length > 2 * limits.streamIdBytes) return null;
  const [, digits, streamId] = /^(\d{1,16})@(.+)$/su.exec(UTF8.decode(data)) ?? [];
  const revision = Number(digits);
  return streamId === undefined || !Number.isSafeInteger(revision) ? null : { streamId, revision };
}
