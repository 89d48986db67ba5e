/**
 * Where the events of a consumer group come from: a subscription for the next ones, and reads for
 * those whose content is needed again.
 */
import { compileFilter, matchesFilter } from '../../../domain/query/compiled-filter.ts';
import type { CompiledFilter } from '../../../domain/query/compiled-filter.ts';
import { isGroupState } from '../../../domain/consumer-group.ts';
import type { GroupSettings, GroupSource } from '../../../domain/consumer-group.ts';
import { isStoreError } from '../../../domain/errors.ts';
import { ownCopy } from '../../../lib/own-copy.ts';
import type {
  EventBatch,
  EventPipeline,
  SubscriptionStart,
  SubscriptionTarget,
  Visibility,
} from '../../../pipeline/event-pipeline.ts';
import type { ComposedPipeline } from '../../../pipeline/create-pipeline.ts';
import { readSummaries } from '../../../storage/record/event-summaries.ts';
import type { EventSummary } from '../../../storage/record/event-summaries.ts';
import { NO_PLACE } from '../dispatch/checkpoint.ts';
import type { FeedEvent } from '../dispatch/entry.ts';
import type { Postponed } from '../dispatch/postponed-keys.ts';
import { EventKeys } from './event-keys.ts';
import { isTooEarly } from '../state/records.ts';
import type { GroupDefinition } from '../state/records.ts';
import { isNotFound, LOCAL } from '../../../pipeline/read/stream-reads.ts';
import type { StoredWebhook } from '../state/webhook-record.ts';

/** The pipeline, with the ACLs of its streams and the time of its appends. */
export type SourcePipeline = EventPipeline & Pick<ComposedPipeline, 'acls' | 'appends' | 'readAt'>;

/** The present rights of the users who have created consumer groups. */
export interface GroupCreators {
  /** Grows with each change of anybody's rights. */
  readonly version: number;
  /** What the user who had these names in ACLs may read now. */
  visibleTo(aclNames: readonly string[]): Visibility;
}

/** What the events of a consumer group are read with. */
export interface SourceParts {
  readonly pipeline: SourcePipeline;
  /** Absent: the store has no users. */
  readonly creators?: GroupCreators | undefined;
  readonly webhooks: { readonly visibleToOwner: (webhook: StoredWebhook) => Visibility } | null;
}

/**
 * A consumer group skips the streams that ACLs hide from its creator, both with the roles of then
 * and with those of now, unless the owner of its webhook may read them. So a role that the creator
 * loses takes no event from the other consumers. Returns null if the group skips no stream.
 */
export function visibilityOf(
  { pipeline, creators, webhooks }: SourceParts,
  { aclNames, webhook = null }: Pick<GroupDefinition, 'aclNames' | 'webhook'>,
): Visibility | null {
  if (aclNames === undefined) return null;
  const first = pipeline.acls.visibleTo(aclNames);
  const later = [creators?.visibleTo(aclNames), webhook === null ? undefined : webhooks?.visibleToOwner(webhook)];
  return {
    hidden: async (streamIds) => {
      let hidden = await first.hidden(streamIds);
      for (const reader of later) {
        const left = hidden;
        if (left.size > 0 && reader !== undefined) hidden = await reader.hidden(() => left);
      }
      return hidden;
    },
  };
}

/** An event that was read. */
export type ReadEvent = FeedEvent & {
  readonly streamId: string;
  readonly content: Uint8Array;
  readonly hasLostKey: boolean;
};

/** What a subscription has found. */
export interface SourceStep {
  /** The receiver must empty it: a suspended generator keeps its last step, outside any budget. */
  readonly events: ReadEvent[];
  /** All places up to this one were examined. Null: unchanged. */
  readonly examined: number | null;
  /** Whether later events are sent as they are appended. Null: unchanged. */
  readonly isLive: boolean | null;
}

/** What the feed and the lag of a consumer group read with. */
export type GroupEvents = Omit<EventSource, 'eventsOf'>;

/** The part of a definition that says which events a source has. */
type SourceDefinition = Pick<GroupDefinition, 'source' | 'settings' | 'startsAt' | 'seek' | 'aclNames' | 'webhook'>;

/** Places at most this far apart are read together. */
const GAP_MAX = 256;
/** A read of missing contents ends after this many bytes. */
export const LOAD_BYTES = 1024 * 1024;

/** The most places to pass to {@link EventSource.load}, which examines only some of them. */
export const LOAD_PLACES_MAX = 1_000;

export class EventSource {
  readonly keys: EventKeys;
  readonly #pipeline: EventPipeline;
  readonly #source: GroupSource;
  readonly #settings: GroupSettings;
  readonly #definition: SourceDefinition;
  /** Null: no stream is left out. */
  readonly #visibility: Visibility | null;
  readonly #creators: GroupCreators | undefined;
  readonly #catchUpEvents: number | undefined;
  #filter: CompiledFilter | null = null;

  /** `batchEvents` limits the stored events in one step of {@link follow}. 0 means no limit. */
  constructor(parts: SourceParts, definition: SourceDefinition, batchEvents = 0) {
    const { source, settings } = definition;
    this.#definition = definition;
    this.#catchUpEvents = batchEvents || undefined;
    this.#visibility = visibilityOf(parts, definition);
    this.#creators = parts.creators;
    this.#pipeline = parts.pipeline;
    this.#source = source;
    this.#settings = settings;
    this.keys = new EventKeys(settings);
  }

  /** Whether ACLs decide which events the source has. */
  get dependsOnAcls(): boolean {
    return this.#visibility !== null;
  }

  /** Grows when a change of rights may have changed which events the source has. */
  get rightsVersion(): number {
    return this.dependsOnAcls ? (this.#creators?.version ?? 0) : 0;
  }

  /**
   * Follows the events after a place. Rejects as {@link EventPipeline.subscribe} does, but waits
   * for a revision that the stream has not reached: a consumer group may begin there.
   */
  async *follow(after: number | null, signal: AbortSignal): AsyncGenerator<SourceStep, void, undefined> {
    try {
      yield* this.#steps(after, signal);
    } catch (error) {
      if (after === null || this.#source.kind !== 'stream' || !isStoreError(error) || !error.is('BEYOND_END'))
        throw error;
      const { end } = error.details;
      for await (const { events, examined, isLive } of this.#steps(end === 0 ? null : end - 1, signal)) {
        yield {
          events: events.splice(0).filter(({ place }) => place > after),
          examined: Math.max(after, examined ?? after),
          isLive,
        };
      }
    }
  }

  async *#steps(after: number | null, signal: AbortSignal): AsyncGenerator<SourceStep, void, undefined> {
    for await (const message of this.#pipeline.subscribe(this.#target(after), signal)) {
      switch (message.kind) {
        case 'events':
          yield this.#step(message.batch);
          break;
        case 'confirmed':
          break;
        default: {
          const isLive = message.kind === 'checkpoint' ? null : message.kind === 'caught-up';
          // Revisions do not advance while a stream has no new events.
          yield { events: [], examined: this.#source.kind === 'stream' ? null : message.position, isLive };
        }
      }
    }
  }

  /**
   * Reads events again. Resolves to those that were found, and to the places that were examined:
   * at least one. An event that is missing no longer exists. `places` must be ascending.
   */
  async load(
    places: readonly number[],
    signal: AbortSignal,
  ): Promise<{ readonly events: readonly ReadEvent[]; readonly examined: readonly number[] }> {
    const near = places.findIndex((place, at) => at > 0 && place - (places[at - 1] ?? 0) > GAP_MAX);
    const together = near === -1 ? places : places.slice(0, near);
    const [first = 0, last = first] = [together[0], together.at(-1)];
    if (first === NO_PLACE) return { events: [], examined: together };
    const wanted = new Set(together);
    const events: ReadEvent[] = [];
    let bytes = 0;
    try {
      for await (const batch of this.#read(first, last - first + 1, signal)) {
        const found = this.eventsOf(batch);
        const hidden = await this.#hiddenAmong(found.filter(({ place }) => wanted.has(place)));
        for (const event of found) {
          if (event.place > last) return { events, examined: together };
          if (wanted.has(event.place) && !hidden.has(event.streamId)) events.push(event);
          // The events in between count too, because they may be large.
          bytes += event.content.length;
          if (bytes >= LOAD_BYTES) return { events, examined: together.filter((place) => place <= event.place) };
        }
      }
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
    return { events, examined: together };
  }

  /**
   * Reads postponed events again: at most `limit` of the next ones, in order. `isEnd`: there are no
   * more up to the last one that was examined.
   */
  async loadPostponed(
    postponed: Postponed,
    limit: number,
    signal: AbortSignal,
  ): Promise<{ readonly events: readonly ReadEvent[]; readonly isEnd: boolean }> {
    const source = this.#source;
    if (source.kind === 'all' && source.filter !== null) this.#filter ??= compileFilter(source.filter);
    const events: ReadEvent[] = [];
    let bytes = 0;
    try {
      for await (const batch of this.#readKey(postponed, signal)) {
        const found = this.eventsOf(batch, this.#filter);
        const hidden = await this.#hiddenAmong(found);
        for (const event of found) {
          if (event.place > postponed.last) return { events, isEnd: true };
          if (hidden.has(event.streamId) || !this.keys.claim(event, postponed.key)) continue;
          events.push({ ...event, key: postponed.key });
          bytes += event.content.length;
          if (events.length >= limit || bytes >= LOAD_BYTES) return { events, isEnd: false };
        }
      }
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
    return { events, isEnd: true };
  }

  async #hiddenAmong(events: readonly ReadEvent[]): Promise<ReadonlySet<string>> {
    return (await this.#visibility?.hidden(() => new Set(events.map(({ streamId }) => streamId)))) ?? new Set();
  }

  #step(batch: EventBatch): SourceStep {
    const events = this.eventsOf(batch);
    for (const event of events) if (event.hasLostKey) this.keys.claim(event, event.key);
    return { events, examined: this.#source.kind === 'stream' ? batch.lastRevision : batch.lastPosition, isLive: null };
  }

  /** Begins at the first postponed event of a key. Other events may be among them. */
  #readKey({ key, place, revision }: Postponed, signal: AbortSignal): AsyncIterable<EventBatch> {
    const source = this.#source;
    const common = { direction: 'forwards', limit: null, consistency: LOCAL } as const;
    const isStreamKey = this.#settings.strategy === 'ordered';
    if (source.kind === 'stream' || isStreamKey) {
      const streamId = source.kind === 'stream' ? source.streamId : key;
      return this.#pipeline.readStream({ ...common, streamId, fromRevision: revision }, signal);
    }
    return this.#pipeline.readAll({ ...common, ...source, from: { kind: 'position', position: place } }, signal);
  }

  #read(from: number, limit: number, signal: AbortSignal): AsyncIterable<EventBatch> {
    const source = this.#source;
    const common = { direction: 'forwards', limit, consistency: LOCAL } as const;
    if (source.kind === 'stream') {
      return this.#pipeline.readStream({ ...common, streamId: source.streamId, fromRevision: from }, signal);
    }
    const start = { kind: 'position', position: from } as const;
    return this.#pipeline.readAll({ ...common, from: start, filter: null, includeSystem: true }, signal);
  }

  #target(after: number | null): SubscriptionTarget {
    const start: SubscriptionStart = after === null ? { kind: 'beginning' } : { kind: 'after', value: after };
    const source = this.#source;
    const visibility = this.#visibility;
    const common = { start, catchUpEvents: this.#catchUpEvents };
    return source.kind === 'stream' || visibility === null
      ? { ...source, ...common }
      : { ...source, ...common, visibility };
  }

  /** Decodes the events of a batch that the consumer group may deliver. */
  eventsOf({ wire }: Pick<EventBatch, 'wire'>, filter: CompiledFilter | null = null): ReadEvent[] {
    const isStream = this.#source.kind === 'stream';
    // A consumer group that got its own checkpoints would write another one for each.
    const isWanted = (event: EventSummary): boolean =>
      !isTooEarly(this.#definition, isStream ? event.revision : event.position, event.createdAt) &&
      (isStream || !isGroupState(event.streamId)) &&
      (filter === null || matchesFilter(filter, event));
    const events = readSummaries(wire).filter(isWanted);
    return events.map((event) => ({
      place: isStream ? event.revision : event.position,
      streamId: event.streamId,
      revision: event.revision,
      key: this.keys.of(event, wire),
      hasLostKey: this.keys.hasLostKey(event),
      createdAt: event.createdAt,
      // A copy, because one small event would keep a whole group of appends in memory.
      content: ownCopy(wire.subarray(event.start, event.end)),
    }));
  }
}
