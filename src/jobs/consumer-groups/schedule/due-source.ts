/**
 * Where a consumer group with due times gets its events: it follows the links that have fallen due,
 * and reads their events. The number of a link is the place of its event, so places rise in the
 * order of the due times.
 */
import { DEFAULT_GROUP_SETTINGS } from '../../../domain/consumer-group.ts';
import type { DueAt } from '../../../domain/due-at.ts';
import type { Visibility } from '../../../pipeline/event-pipeline.ts';
import { messageEvent } from '../../../storage/record/wire-events.ts';
import type { MissedEvents } from '../delay/missed-events.ts';
import type { Postponed } from '../dispatch/postponed-keys.ts';
import type { EventKeys } from '../feed/event-keys.ts';
import { EventSource, LOAD_BYTES, visibilityOf } from '../feed/event-source.ts';
import type { GroupEvents, ReadEvent, SourceParts, SourceStep } from '../feed/event-source.ts';
import type { GroupDefinition } from '../state/records.ts';
import { dueTimeReader } from './due-time.ts';
import type { DueTimeReader } from './due-time.ts';
import { CHUNK_LINKS, LinkStream, READ_CHUNKS, readChunk, STEP_LINKS } from './link-stream.ts';
import { linkedEvents } from './linked-events.ts';

type Linked = readonly [place: number, link: number];

interface Resolved {
  readonly events: ReadEvent[];
  readonly examined: readonly number[];
  /** The places whose events are removed, or have lost their due time. */
  readonly gone: readonly number[];
}

/** What a source needs besides the definition. */
export interface SourceOptions {
  /** See `GroupCheckpoint.links`. The source sees later changes of the map. */
  readonly links?: ReadonlyMap<number, number> | undefined;
  /** Counts the due events that are gone. */
  readonly missed?: MissedEvents | null;
  /** See {@link EventSource}. */
  readonly batchEvents?: number;
}

/** Returns the events of any consumer group, by the places that its checkpoints have. */
export function eventsOfGroup(parts: SourceParts, definition: GroupDefinition, options: SourceOptions): GroupEvents {
  const { dueAt } = definition.settings;
  if (dueAt === undefined) return new EventSource(parts, definition, options.batchEvents);
  return new DueSource(parts, definition, dueAt, options);
}

/** Returns the source that reads parked events by their `sourcePlaceOf`. */
export function linkedSource(parts: SourceParts, definition: GroupDefinition): EventSource {
  const source = { kind: 'all', filter: null, includeSystem: true } as const;
  return new EventSource(parts, definition.settings.dueAt === undefined ? definition : { ...definition, source });
}

/** The methods act like those of {@link EventSource}. */
class DueSource implements GroupEvents {
  readonly keys: EventKeys;
  readonly #parts: SourceParts;
  readonly #options: SourceOptions;
  readonly #dueTimeOf: DueTimeReader;
  readonly #decoder: EventSource;
  readonly #visibility: Visibility | null;
  readonly #due: LinkStream;
  /** How many links are resolved at once. It shrinks while their events are large. */
  #window = STEP_LINKS;

  constructor(parts: SourceParts, definition: GroupDefinition, dueAt: DueAt, options: SourceOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#dueTimeOf = dueTimeReader(dueAt);
    this.#decoder = linkedSource(parts, definition);
    this.keys = this.#decoder.keys;
    this.#visibility = visibilityOf(parts, definition);
    this.#due = new LinkStream(parts.pipeline, definition.name, 'due');
  }

  get dependsOnAcls(): boolean {
    return this.#visibility !== null;
  }

  get rightsVersion(): number {
    return this.dependsOnAcls ? (this.#parts.creators?.version ?? 0) : 0;
  }

  async *follow(after: number | null, signal: AbortSignal): AsyncGenerator<SourceStep, void, undefined> {
    const { missed } = this.#options;
    const first = (after ?? -1) + 1;
    const revision = await this.#due.revisionOf(first, signal);
    const source = { kind: 'stream', streamId: this.#due.streamId } as const;
    const chunks = new EventSource(this.#parts, { source, settings: DEFAULT_GROUP_SETTINGS }, READ_CHUNKS);
    for await (const step of chunks.follow(revision === 0 ? null : revision - 1, signal)) {
      const linked = step.events
        .splice(0)
        .map(({ content }) => readChunk(messageEvent(content)))
        .flatMap(({ from, links }) => links.map(({ position }, at): Linked => [from + at, position]))
        .filter(([place]) => place >= first);
      while (linked.length > 0) {
        const { events, examined, gone } = await this.#resolve(linked, signal);
        const last = linked.splice(0, examined.length).at(-1)?.[0] ?? first;
        missed?.add(gone.filter((place) => place >= missed.counts.end).length, last + 1);
        for (const event of events) if (event.hasLostKey) this.keys.claim(event, event.key);
        yield { events, examined: last, isLive: null };
      }
      if (step.isLive !== null) yield { events: [], examined: null, isLive: step.isLive };
    }
  }

  async load(places: readonly number[], signal: AbortSignal): Promise<Omit<Resolved, 'gone'>> {
    const { links: replayed } = this.#options;
    const [first = 0] = places;
    const links = replayed?.has(first) === true ? [] : await this.#due.read(first, signal);
    const linked: Linked[] = [];
    for (const place of places) {
      const link = replayed?.get(place) ?? links[place - first]?.position;
      if (link === undefined) break;
      linked.push([place, link]);
    }
    return linked.length === 0 ? { events: [], examined: [first] } : this.#resolve(linked, signal);
  }

  async loadPostponed(
    { key, place: first, last }: Postponed,
    limit: number,
    signal: AbortSignal,
  ): ReturnType<GroupEvents['loadPostponed']> {
    const events: ReadEvent[] = [];
    let bytes = 0;
    for (let from = first; from <= last;) {
      const places = Array.from({ length: Math.min(CHUNK_LINKS, last + 1 - from) }, (_, at) => from + at);
      const part = await this.load(places, signal);
      for (const event of part.events) {
        if (!this.keys.claim(event, key)) continue;
        events.push({ ...event, key });
        bytes += event.content.length;
        if (events.length >= limit || bytes >= LOAD_BYTES) return { events, isEnd: false };
      }
      from += part.examined.length;
    }
    return { events, isEnd: true };
  }

  /** Reads the events of the first links. It reads in the order of the store, which is faster. */
  async #resolve(all: readonly Linked[], signal: AbortSignal): Promise<Resolved> {
    const linked = all.slice(0, this.#window);
    const found = new Map<number, ReadEvent>();
    let bytes = 0;
    const positions = linked.map(([, link]) => link);
    for await (const part of linkedEvents(this.#parts.pipeline, positions, signal)) {
      bytes += part.reduce((sum, { append, ordinal }) => sum + append.wireLength(ordinal, ordinal + 1), 0);
      if (bytes > 2 * LOAD_BYTES && linked.length > 1) break;
      const wire = Buffer.concat(part.map(({ append, ordinal }) => append.wire(ordinal, ordinal + 1)));
      for (const event of this.#decoder.eventsOf({ wire })) found.set(event.place, event);
    }
    if (bytes > 2 * LOAD_BYTES && linked.length > 1) {
      this.#window = Math.max(1, Math.floor(found.size / 2));
      found.clear();
      return this.#resolve(all, signal);
    }
    if (bytes < LOAD_BYTES / 2) this.#window = Math.min(STEP_LINKS, 2 * this.#window);
    const hidden = await this.#visibility?.hidden(() => new Set(found.values().map(({ streamId }) => streamId)));
    const [events, gone] = [Array<ReadEvent>(), Array<number>()];
    for (const [place, link] of linked) {
      const event = found.get(link);
      const due = event && this.#dueTimeOf(messageEvent(event.content));
      if (event === undefined || !due) gone.push(place);
      else if (hidden?.has(event.streamId) !== true) {
        // With a key of its own, an event without a time holds no other event when it is parked.
        const key = due.problem === undefined ? event.key : this.keys.current(`$invalid-${place}`);
        events.push({ ...event, place, link, key, createdAt: due.micros, problem: due.problem });
      }
    }
    return { events, examined: linked.map(([place]) => place), gone };
  }
}
