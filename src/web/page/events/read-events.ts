/**
 * The requests that read events. Each is short, because a browser has only six connections to a
 * member for all its windows.
 */
import { get, queryText, unless } from '../core/api.ts';
import type { QueryParameters } from '../core/api.ts';
import type { EventPage, StoredEvent } from '../core/shapes.ts';
import { joinPages } from './join-pages.ts';

export const PAGE_EVENTS = 50;
const SEARCH_MILLIS = { first: 300, longest: 5_000 };
const LOOKUP_EVENTS_MAX = 100;
/** Proxies refuse a URL of more than 8 KiB. */
const LOOKUP_LENGTH_MAX = 6_000;

/** One stream if `streamId` is set, and otherwise the whole store with the other conditions. */
export interface Source {
  readonly streamId?: string;
  readonly stream?: string;
  readonly streamPrefix?: string;
  readonly type?: readonly string[];
  readonly tag?: readonly string[];
  readonly text?: readonly string[];
  /** The times at which the events were appended, in UTC. */
  readonly since?: string;
  readonly before?: string;
  readonly eventId?: string;
  readonly correlationId?: string;
  /** Conditions as they were typed. The server reads them with the parser of the command. */
  readonly where?: readonly string[];
  readonly whereMetadata?: readonly string[];
  readonly includeSystem?: boolean;
  /** How much of each payload to load. */
  readonly payloadBytesMax: number;
}

export type EventName = Pick<StoredEvent, 'streamId' | 'revision'>;

/** Returns the revision in a stream, and the position in the whole store. */
export function placeOf({ streamId }: Source, event: StoredEvent): number {
  return streamId === undefined ? event.position : event.revision;
}

/** Returns whether the source selects events by something that an erasure removes. */
export function selectsByContent(source: Source): boolean {
  const { tag = [], text = [], where = [], whereMetadata = [], correlationId = '' } = source;
  return [tag, text, where, whereMetadata, correlationId].some(({ length }) => length > 0);
}

/** Returns whether the source has any condition. */
export function isFiltered(source: Source): boolean {
  const { stream, streamPrefix, type, eventId, since, before } = source;
  return [stream, streamPrefix, type, eventId, since, before].some((one) => one?.length) || selectsByContent(source);
}

/** Returns whether both are one event, or both missing. Another store may have the same ids. */
export function isSameEvent(one: StoredEvent | undefined, other: StoredEvent | undefined): boolean {
  return one?.id === other?.id && one?.createdAt === other?.createdAt;
}

/** Returns whether two copies of an event have lost the same. */
export function hasSameLoss(one: StoredEvent | undefined, other: StoredEvent | undefined): boolean {
  return one?.erased === other?.erased && JSON.stringify(one?.erasedFields) === JSON.stringify(other?.erasedFields);
}

/** Returns the parameters that make a read of any other store fail with STORE_CHANGED. */
export function onlyIn(store: EventPage['store']): QueryParameters {
  return { 'store.clusterId': store?.clusterId, 'store.lineage': store?.lineage };
}

/**
 * Returns the position that the store's next event will get. A search reports how many positions it
 * has examined, and how many remain. This search matches every event and uses no index, so the two
 * numbers add up to all positions of the store.
 */
export async function readEnd(signal: AbortSignal, store?: EventPage['store']): Promise<number> {
  const query = { direction: 'backwards', limit: 1, searchMillis: 1, ...onlyIn(store) };
  const { examined = 0, remaining = 0 } = await readPage({ payloadBytesMax: 0 }, undefined, query, signal);
  return examined + remaining;
}

/**
 * Returns the time for the next page of a search. The first pages show results early. Later ones
 * get longer, because each must load again the append in which the last one has ended.
 */
export function searchMillisAfter(pages: number): number {
  return Math.min(SEARCH_MILLIS.first * 2 ** pages, SEARCH_MILLIS.longest);
}

/** Gets one page of a route that searches the whole store, such as `events/count`. */
export function searchPage(
  path: string,
  source: Source,
  more: QueryParameters,
  signal: AbortSignal,
): Promise<EventPage> {
  // Only a search reports its progress, and it needs a condition. Every event meets this one.
  const streamRegex = !isFiltered(source) && '^';
  return get(path, { streamRegex, searchMillis: SEARCH_MILLIS.first, ...source, payloads: 'text', ...more }, signal);
}

/** Reads from a place on. A page of the whole store may be short or empty although more follows. */
export async function readPage(
  source: Source,
  from: number | undefined,
  more: QueryParameters,
  signal: AbortSignal,
): Promise<EventPage> {
  if (source.streamId === undefined) return searchPage('events', source, { ...more, fromPosition: from }, signal);
  const query = { ...source, payloads: 'text', ...more };
  const page = get<EventPage>('streams/-/events', { ...query, fromRevision: from }, signal);
  return (await page.catch(unless('STREAM_NOT_FOUND', 'STREAM_TOMBSTONED'))) ?? { events: [] };
}

/**
 * Like {@link readPage}, for the events that have a UUID as their id or as their correlation id.
 * Each has an index.
 */
export async function readByUuid(
  uuid: string,
  payloadBytesMax: number,
  from: number | undefined,
  more: QueryParameters,
  signal: AbortSignal,
): Promise<EventPage> {
  const end = await readEnd(signal);
  const [own, related] = await Promise.all([
    readPage({ eventId: uuid, payloadBytesMax }, from, more, signal),
    readPage({ correlationId: uuid, payloadBytesMax }, from, more, signal),
  ]);
  return joinPages(own, related, more['direction'] === 'backwards', end);
}

/** Returns the place of a shown number. A filtered stream shows revisions, but has positions. */
export async function placeOfNumber({ stream }: Source, number: number, signal: AbortSignal): Promise<number> {
  if (stream === undefined) return number;
  const [event] = (await readPage({ streamId: stream, payloadBytesMax: 1 }, number, { limit: 1 }, signal)).events;
  if (event === undefined) throw new Error(`the stream has no event at or after revision ${number}`);
  return event.position;
}

/** Returns the place of the source's first event at or after a time; undefined if there is none. */
export async function placeAt(source: Source, time: string, signal: AbortSignal): Promise<number | undefined> {
  const { streamId } = source;
  if (streamId !== undefined) {
    return (await get<{ revision?: number }>('streams/-/revision', { streamId, time }, signal)).revision;
  }
  let page = await readPage(source, undefined, { fromTime: time, limit: 1 }, signal);
  while (page.events.length === 0 && page.next !== undefined) {
    page = await readPage(source, page.next, { limit: 1 }, signal);
  }
  return page.events[0]?.position;
}

/** Returns those of the events that still exist, in the same order, without data and metadata. */
export async function lookUp(events: readonly EventName[], signal: AbortSignal): Promise<StoredEvent[]> {
  if (events.length === 0) return [];
  const query = { event: events.map(({ revision, streamId }) => `${revision}@${streamId}`) };
  const fits = events.length <= LOOKUP_EVENTS_MAX && queryText(query).length <= LOOKUP_LENGTH_MAX;
  if (fits || events.length === 1) return [...(await get<EventPage>('events/lookup', query, signal)).events];
  const half = Math.ceil(events.length / 2);
  return [...(await lookUp(events.slice(0, half), signal)), ...(await lookUp(events.slice(half), signal))];
}
