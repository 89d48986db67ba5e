/**
 * Counts what an erasure by a tag or a value leaves: near matches, and the rest of its streams.
 *
 * Invariant: the work for a stream is bounded, so an erasure in a very long stream stays cheap.
 */
import type { RecordedEvent } from '../../domain/event.ts';
import { wordTest } from '../../domain/query/near-value.ts';
import type { Nearby, SearchCondition } from '../../domain/query/search.ts';
import { SNAPSHOT_TYPE } from '../../domain/removal/command-snapshot.ts';
import type { NearMatches, StreamShare } from '../../domain/removal/erasure-sum.ts';
import { MiB } from '../../lib/sizes.ts';
import { LOAD_EVENTS_MAX } from '../../storage/ports/store-reads.ts';
import { readSummaries } from '../../storage/record/event-summaries.ts';
import type { CallerPipeline } from '../event-pipeline.ts';
import { lastEvent, streamBatches } from '../read/stream-reads.ts';

/** A larger payload counts even with the value inside a word, because the test cannot pause. */
const TESTED_BYTES_MAX = 1 * MiB;
/** The count of a stream ends with the batch that reaches this size. */
const COUNTED_BYTES = 1 * MiB;
const decoder = new TextDecoder();

/** Tells the near matches of one search from its matches. */
export class NearCounter {
  /** The search must get this. */
  readonly nearby: Nearby | undefined;
  readonly #hasWord: (text: string) => boolean;
  readonly #counts = { otherSpelling: 0, elsewhere: 0 };

  constructor(selection: { condition: SearchCondition | null; text: string; scan?: boolean | undefined }) {
    const { condition, text, scan: scans = false } = selection;
    // Tags always have an index.
    const maySeeAll = condition !== null && (scans || condition.kind !== 'query');
    this.nearby = maySeeAll ? { text, scans, found: new Map(), isIndexed: false } : undefined;
    this.#hasWord = wordTest(text);
  }

  /** The counts, or undefined if the search has not seen all events. */
  get counts(): NearMatches | undefined {
    return this.nearby?.isIndexed === false ? this.#counts : undefined;
  }

  /** Returns whether a result of the search is no match, and so must not be erased. */
  takes(event: RecordedEvent, mayCount: boolean): boolean {
    const kind = this.nearby?.found.get(event.position);
    if (kind === undefined) return false;
    this.nearby?.found.delete(event.position);
    if (mayCount && (kind === 'otherSpelling' || this.#mentions(event))) this.#counts[kind] += 1;
    return true;
  }

  #mentions({ type, erased, streamId, tags, data, metadata }: RecordedEvent): boolean {
    // A snapshot is erased together with the events that it was made of.
    if (erased === true || type === SNAPSHOT_TYPE) return false;
    return [[streamId, ...tags], data, metadata].some((part) => mentions(part, this.#hasWord));
  }
}

/** Returns whether texts, or a payload, have the word or may have it. */
export function mentions(part: readonly string[] | Uint8Array, hasWord: (text: string) => boolean): boolean {
  if (!(part instanceof Uint8Array)) return part.some(hasWord);
  return part.length > TESTED_BYTES_MAX || hasWord(decoder.decode(part));
}

/** Counts the events with content. Beyond its first events, a stream counts as not erased. */
export async function countStored(
  streamId: string,
  system: CallerPipeline,
  signal: AbortSignal,
): Promise<Omit<StreamShare, 'selected'> & { readonly firstRevision: number | undefined }> {
  const consistency = { kind: 'linearizable' } as const;
  const read = { streamId, direction: 'forwards', fromRevision: 0, limit: LOAD_EVENTS_MAX, consistency } as const;
  const seen: { readonly revision: number; readonly erased: boolean }[] = [];
  let bytes = 0;
  for await (const { wire } of streamBatches(system, read, signal, 'is-empty')) {
    seen.push(...readSummaries(wire));
    bytes += wire.length;
    if (bytes >= COUNTED_BYTES) break;
  }
  const isCut = seen.length === LOAD_EVENTS_MAX || bytes >= COUNTED_BYTES;
  const last = isCut ? await lastEvent(system, streamId, signal) : null;
  const unread = last === null ? 0 : last.revision - (seen.at(-1)?.revision ?? 0);
  const events = seen.filter(({ erased }) => !erased).length + unread;
  return { firstRevision: seen[0]?.revision, events, isUpperBound: unread > 0 };
}
