/**
 * What the page knows of a stream besides its events, and what a change of retention removes.
 */
import { counted, describeDuration } from '../../../lib/text/quantities.ts';
import { get, unless } from '../core/api.ts';
import { grouped } from '../core/format.ts';
import type { EventPage, MetadataJson } from '../core/shapes.ts';

export interface StreamFacts {
  readonly name: string;
  /** The stream's metadata, or null if the user may not read it. */
  readonly stored: { readonly metadata?: MetadataJson; readonly revision?: number; readonly deleted: boolean } | null;
  /** The first and last revision that can be read. Null means that there are no events. */
  readonly kept: { readonly first: number; readonly last: number } | null;
}

/** Loads the facts. Returns null if the stream is tombstoned. */
export async function loadFacts(name: string, signal?: AbortSignal): Promise<StreamFacts | null> {
  const edge = async (direction: string): Promise<number | undefined> => {
    const query = { streamId: name, direction, limit: 1, payloadBytesMax: 1, payloads: 'text' };
    return (await get<EventPage>('streams/-/events', query, signal).catch(unless('STREAM_NOT_FOUND')))?.events[0]
      ?.revision;
  };
  // System streams have no metadata that users could change.
  const metadata = name.startsWith('$')
    ? null
    : get<StreamFacts['stored']>('streams/-/metadata', { streamId: name }, signal);
  const all = Promise.all([metadata?.catch(unless('PERMISSION_DENIED')), edge('forwards'), edge('backwards')]);
  const answers = await all.catch(unless('STREAM_TOMBSTONED'));
  if (answers === null) return null;
  const [stored = null, first, last] = answers;
  return { name, stored, kept: first === undefined || last === undefined ? null : { first, last } };
}

/** Returns how many events can be read. */
export function countOf({ kept }: StreamFacts): number {
  return kept === null ? 0 : kept.last - kept.first + 1;
}

/** Returns what these limits remove, as parts of a sentence. */
export function lossesOf(facts: StreamFacts, { maxCount, maxAgeSeconds, truncateBefore = 0 }: MetadataJson): string[] {
  const count = countOf(facts);
  const truncated = Math.min(count, truncateBefore - (facts.kept?.first ?? 0));
  return [
    truncated > 0 && `the ${counted(truncated, 'event')} below revision ${grouped(truncateBefore)}`,
    maxCount !== undefined &&
      `all but the newest ${counted(maxCount, 'event')} (${grouped(Math.max(0, count - maxCount))} now, and more as others arrive)`,
    maxAgeSeconds !== undefined && `events older than ${describeDuration(maxAgeSeconds * 1000)}, now and from now on`,
  ].filter((loss) => loss !== false);
}
