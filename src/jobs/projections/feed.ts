/**
 * Finds what waits for a projection: the events of its source and, with `foreachStream`, the
 * deletions of streams. It knows nothing of rights.
 */
import type { RecordedEvent } from '../../domain/event.ts';
import { compileFilter } from '../../domain/query/compiled-filter.ts';
import type { CompiledFilter } from '../../domain/query/compiled-filter.ts';
import { LINK_TYPE } from '../../domain/query/derived-stream.ts';
import { anyCategoryLookup } from '../../domain/query/lookup.ts';
import type { Lookup } from '../../domain/query/lookup.ts';
import type { Query } from '../../domain/query/query.ts';
import { decodeRetention, KEEP_ALL } from '../../domain/removal/retention.ts';
import type { Retention } from '../../domain/removal/retention.ts';
import { isSystemStream, METADATA_EVENT_TYPE, subjectOf } from '../../domain/removal/stream-metadata.ts';
import { openAll } from '../../pipeline/read/read-plan.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import { ancestorsOf } from './output.ts';
import type { RecentAppends } from './recent-appends.ts';
import type { Script, ScriptInput } from './sandbox/script.ts';

/**
 * The stream of `input` was deleted when it had the events below a revision. Every later change of
 * its metadata says so again, and replaces the event that said it before. So a feed also repeats
 * the deletion before the first newer event of the stream that it reads.
 */
export interface Deletion {
  readonly input: ScriptInput;
  readonly below: number;
  /** Whether the event that says so is newer than the deletion. */
  readonly isRepeated: boolean;
}

/** The next events, or the next deletion. Nothing else waits below the position `end`. */
export interface Batch {
  readonly events: readonly RecordedEvent[];
  readonly deletion?: Deletion;
  readonly end: number;
}

/** `isLive` says whether the batch comes from the recent appends, and not from the store. */
export type FeedBatch = Batch & { readonly isLive: boolean };

/** Where a feed finds its events. */
export interface FeedParts {
  readonly store: StoreReads;
  readonly recent: RecentAppends;
}

const BATCH_EVENTS = 1000;
/** For fewer positions than this, a scan costs less than opening an index. */
const INDEX_FROM = 10_000;

export class Feed {
  readonly script: Script;
  /** Whether each stream is a partition that depends on no other stream. */
  readonly isPerStream: boolean;
  /** The size of the appends that the feed has searched to their end. */
  scannedBytes = 0;
  readonly #name: string;
  readonly #parts: FeedParts;
  readonly #index: CompiledFilter | null;
  readonly #categories: readonly Lookup[];
  readonly #filters: readonly CompiledFilter[];
  #byTypes: Query | null = null;

  constructor(name: string, script: Script, parts: FeedParts) {
    this.script = script;
    this.isPerStream = script.definition.partitioning === 'stream' && script.definition.sharedPartition === null;
    this.#name = name;
    this.#parts = parts;
    const { source } = script.definition;
    const streams = source?.streams.map((streamId) => ({ kind: 'stream-id' as const, streamId })) ?? [];
    this.#categories = source === null ? [] : anyCategoryLookup([...streams, ...source.filters]);
    // Only the index of categories finds the deletions too.
    this.#index = script.filter === null || this.isPerStream ? null : compileFilter(script.filter);
    this.#filters = source?.filters.map((filter) => compileFilter(filter)) ?? [];
  }

  /** Makes later reads use the index of types. `handled` must be all types with a handler. */
  readByTypes(handled: readonly string[]): void {
    const { source, includesLinks } = this.script.definition;
    const links = source !== null || includesLinks ? [LINK_TYPE] : [];
    const types = [...handled, ...links, ...(this.isPerStream ? [METADATA_EVENT_TYPE] : [])];
    this.#byTypes = types.length === 0 ? null : { items: [{ types, tags: [] }] };
  }

  /** Returns whether events of the stream may be in the source, whatever their types and tags. */
  mayRead(streamId: string): boolean {
    const { source } = this.script.definition;
    if (isSystemStream(streamId)) return false;
    if (source === null || source.streams.includes(streamId)) return true;
    return this.#filters.some((filter) => filter.scope !== 'stream' || filter.test(streamId));
  }

  /** Returns whether the script gets the event. */
  selects(event: RecordedEvent): boolean {
    return this.script.selects(event) && (event.tags.length === 0 || !ancestorsOf(event).includes(this.#name));
  }

  /** Returns whether the script would have got an erased event, whichever tags it has lost. */
  mayHaveSelected(event: RecordedEvent): boolean {
    const items = this.#filters.flatMap((filter) => (filter.scope === 'query' ? filter.query.items : []));
    return this.script.selects({ ...event, erased: false, tags: [...new Set(items.flatMap(({ tags }) => tags))] });
  }

  /**
   * Yields what waits from a position on, up to `until` or the end of the store. Batches may be
   * empty. From `liveFrom` on, they have removed events too, as far as the recent appends reach.
   */
  async *from(position: number, liveFrom: number, until = Infinity): AsyncGenerator<FeedBatch, void> {
    const { store, recent } = this.#parts;
    const end = Math.min(store.appliedEnd, until);
    for (let next = position; next < end;) {
      const storeEnd = Math.min(end, Math.max(liveFrom, recent.firstHeld(end)));
      const isLive = next >= storeEnd;
      const batches = isLive ? this.#batches(next, end, recent.since(next)) : this.#batches(next, storeEnd, null);
      for await (const batch of batches) {
        next = batch.end;
        yield { ...batch, isLive };
      }
    }
  }

  /** Yields what waits between two positions. Without appends, it reads the store. */
  async *#batches(position: number, until: number, held: readonly StoredAppend[] | null): AsyncGenerator<Batch> {
    let end = position;
    const retentions = new Map<string, Retention>();
    for await (const chunk of held === null ? this.#read(position, until) : [held]) {
      // Only a change of metadata among the recent appends can replace an earlier deletion.
      if (this.isPerStream && (held?.some(({ isSystem }) => isSystem) ?? true))
        await this.#addRetentions(chunk, retentions);
      let events: RecordedEvent[] = [];
      for (const append of chunk) {
        const { firstPosition, count, isSystem } = append;
        if (firstPosition >= until) break;
        const deletion = this.#deletionIn(append);
        if (deletion !== null) {
          yield { events, end: firstPosition };
          events = [];
          yield { events: [], deletion, end: firstPosition + count };
        }
        for (let ordinal = Math.max(0, end - firstPosition); ordinal < count && !isSystem; ordinal++) {
          const event = append.event(ordinal);
          if (!this.selects(event)) continue;
          const retention = retentions.get(event.streamId) ?? KEEP_ALL;
          if (retention.forgottenBelow > 0 && event.revision >= retention.forgottenBelow) {
            retentions.set(event.streamId, KEEP_ALL);
            yield { events, end: event.position };
            events = [];
            yield { events: [], deletion: deletionAt(event, event.streamId, retention), end: event.position };
          }
          if (events.push(event) < BATCH_EVENTS) continue;
          yield { events, end: event.position + 1 };
          events = [];
        }
        end = firstPosition + count;
        this.scannedBytes += append.bytes.length;
      }
      yield { events, end };
      if (end >= until || chunk.some(({ firstPosition }) => firstPosition >= until)) break;
    }
    yield { events: [], end: Math.max(end, until) };
  }

  #read(position: number, until: number): AsyncIterable<readonly StoredAppend[]> {
    if (this.#byTypes !== null) return this.#parts.store.readQuery(this.#byTypes, position, 'forwards');
    const [index, lookups] = until - position < INDEX_FROM ? [null, []] : [this.#index, this.#categories];
    const needsSystem = this.isPerStream && ((streamId: string) => this.#subjectOf(streamId) !== null);
    return openAll(this.#parts.store, index, 'forwards', false, needsSystem, lookups).open(position);
  }

  /** Adds the streams of the chunk that `known` lacks, if they may have been deleted. */
  async #addRetentions(chunk: readonly StoredAppend[], known: Map<string, Retention>): Promise<void> {
    const unknown = chunk.filter(
      ({ streamId, firstRevision }) => firstRevision > 0 && !known.has(streamId) && this.mayRead(streamId),
    );
    if (unknown.length === 0) return;
    const streams = new Map(unknown.map(({ streamId }) => [streamId, []]));
    const { retentions } = await this.#parts.store.loadForDecision({ streams });
    for (const streamId of streams.keys()) known.set(streamId, retentions.get(streamId) ?? KEEP_ALL);
  }

  /** Returns the stream of the source whose metadata is in this stream, or null. */
  #subjectOf(streamId: string): string | null {
    const subject = subjectOf(streamId);
    return subject !== null && this.mayRead(subject) ? subject : null;
  }

  #deletionIn(append: StoredAppend): Deletion | null {
    const streamId = append.isSystem && this.isPerStream ? this.#subjectOf(append.streamId) : null;
    if (streamId === null) return null;
    const event = append.event(append.count - 1);
    const retention = decodeRetention(event.metadata);
    return retention.forgottenBelow === 0 ? null : deletionAt(event, streamId, retention);
  }
}

/** Returns the stream's last deletion, with the id and position of the event. */
function deletionAt(event: RecordedEvent, streamId: string, retention: Retention): Deletion {
  const { forgottenBelow: below, deletedAt: createdAt = event.createdAt } = retention;
  const place = { streamId, revision: below - 1, createdAt };
  const input = { ...event, ...place, type: METADATA_EVENT_TYPE, tags: [], isDeletion: true };
  return { input, below, isRepeated: createdAt < event.createdAt };
}
