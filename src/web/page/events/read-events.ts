/**
 * Reads pages of events, newest first, and follows the newest page. Memory and work are bounded
 * whatever the store does: a page has a fixed number of events, and only the start of their data.
 */
import { get, subscribe, unless } from '../core/api.ts';
import type { Query } from '../core/api.ts';
import type { EventPage, StoredEvent } from '../core/shapes.ts';
import { sleep } from '../time.ts';

export const PAGE_EVENTS = 50;
/** Events per read while the page filters them itself. */
const SCAN_EVENTS = 1_000;
const REDRAW_MILLIS = 250;
const SKIP_MILLIS = 1_000;

/** One stream, or the whole store with a filter. */
export interface Source {
  readonly streamId?: string;
  readonly streamPrefix?: string;
  readonly type?: readonly string[];
  readonly tag?: readonly string[];
  readonly includeSystem?: boolean;
  /** How much of each payload to load. */
  readonly payloadBytesMax: number;
}

/** Events, newest first. */
export interface Shown {
  readonly events: readonly StoredEvent[];
  readonly hasOlder: boolean;
  /** Whether more than a page arrives between two looks. */
  readonly skips?: boolean;
}

/** Returns the revision in a stream, and the position in the whole store. */
export function placeOf({ streamId }: Source, event: StoredEvent): number {
  return streamId === undefined ? event.position : event.revision;
}

/**
 * Returns whether there are types or tags. The store cannot combine them with a prefix, so the page
 * does.
 */
export function hasQuery({ type = [], tag = [] }: Source): boolean {
  return type.length + tag.length > 0;
}

/** Reads the page that ends at a place. Without a place, it reads the newest page. */
export async function readUpTo(source: Source, place: number | undefined, signal: AbortSignal): Promise<Shown> {
  return pageOf(await read(source, 'backwards', place, signal));
}

/** Returns the page that begins at a place, or the newest one if less than a page follows. */
export async function readSince(source: Source, place: number, signal: AbortSignal): Promise<Shown> {
  const last = (await read(source, 'forwards', place, signal).catch(unless('BEYOND_END')))?.[PAGE_EVENTS - 1];
  return readUpTo(source, last && placeOf(source, last), signal);
}

/** Returns the place of the first event at or after a time; undefined if there is none. */
export async function placeAt({ streamId }: Source, time: string): Promise<number | undefined> {
  if (streamId !== undefined)
    return (await get<{ revision?: number }>('streams/-/revision', { streamId, time })).revision;
  const query = { fromTime: time, limit: 1, payloadBytesMax: 1, payloads: 'text' };
  return (await get<EventPage>('events', query)).events[0]?.position;
}

/**
 * Shows the newest page after each change, until it is aborted. While more than a page arrives in
 * a second, it reads one page a second instead of having the server send what nobody would see.
 */
export async function follow(source: Source, signal: AbortSignal, show: (shown: Shown) => void): Promise<void> {
  const [, query] = routeOf(source);
  const path = source.streamId === undefined ? 'events/live' : 'streams/-/live';
  for (;;) {
    let shown: Shown | undefined;
    for await (const messages of subscribe(path, { ...query, end: true }, signal)) {
      // The first message confirms the subscription, so nothing falls between it and this read.
      shown ??= await readUpTo(source, undefined, signal);
      if (messages.length > PAGE_EVENTS) break;
      const newest = shown.events[0]?.position ?? -1;
      const arrived = messages.map((text) => JSON.parse(text) as StoredEvent);
      const fresh = arrived.filter((event) => event.position > newest && isWanted(source, event));
      shown = pageOf([...fresh.reverse(), ...shown.events], shown.hasOlder);
      show(shown);
      await sleep(REDRAW_MILLIS, signal);
    }
    for (let skips = true; skips;) {
      const newest = shown?.events[0]?.position ?? -1;
      shown = await readUpTo(source, undefined, signal);
      skips = shown.hasOlder && shown.events.every(({ position }) => position > newest);
      show({ ...shown, skips });
      await sleep(SKIP_MILLIS, signal);
    }
  }
}

function pageOf(events: readonly StoredEvent[], hasOlder = false): Shown {
  return { events: events.slice(0, PAGE_EVENTS), hasOlder: hasOlder || events.length > PAGE_EVENTS };
}

/** Reads more than a page, if there is that much. */
async function read(
  source: Source,
  direction: string,
  place: number | undefined,
  signal: AbortSignal,
): Promise<StoredEvent[]> {
  const [path, query] = routeOf(source);
  const start = source.streamId === undefined ? 'fromPosition' : 'fromRevision';
  const found: StoredEvent[] = [];
  let from = place;
  do {
    const isScan = from !== place && hasQuery(source) && Boolean(source.streamPrefix);
    const range = { direction, [start]: from, limit: isScan ? SCAN_EVENTS : PAGE_EVENTS + 1 - found.length };
    const page = await get<EventPage>(path, { ...query, ...range }, signal).catch(unless('STREAM_NOT_FOUND'));
    found.push(...(page?.events.filter((event) => isWanted(source, event)) ?? []));
    from = page?.next;
  } while (from !== undefined && found.length <= PAGE_EVENTS);
  return found;
}

function routeOf(source: Source): [path: string, query: Query] {
  const query = { ...source, streamPrefix: !hasQuery(source) && source.streamPrefix, payloads: 'text' };
  return [source.streamId === undefined ? 'events' : 'streams/-/events', query];
}

function isWanted({ streamPrefix = '' }: Source, { streamId }: StoredEvent): boolean {
  return streamId.startsWith(streamPrefix);
}
