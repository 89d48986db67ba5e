/**
 * A system stream of links to events. The links are numbered from 0, and each event of the stream
 * has a chunk of them, as JSON: the number of the first, and the differences between their spans
 * and between their positions.
 */
import type { StreamAppend } from '../../../domain/append.ts';
import { SCHEDULE_STREAMS } from '../../../domain/consumer-group.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf } from '../../../domain/removal/stream-metadata.ts';
import type { EventPipeline } from '../../../pipeline/event-pipeline.ts';
import { eventFrom, eventsIn, lastEvent, LOCAL, streamBatches } from '../../../pipeline/read/stream-reads.ts';
import { jsonEvent } from '../../job-events.ts';

export interface Link {
  /** The span of time in which the event is due. */
  readonly span: number;
  /** The position of the event in the store. */
  readonly position: number;
  /** The exact time and the stream are only in memory. The time is null if the event is gone. */
  dueAt?: number | null | undefined;
  streamId?: string;
}

/** Consecutive links, and the number of the first. */
export interface Chunk {
  readonly from: number;
  readonly links: Link[];
}

/** The links below `taken` are no longer needed, and those below `kept` were truncated. */
export interface LinkCounts {
  written: number;
  taken: number;
  kept: number;
}

/** The most links that are moved together, and whose events are then read together. */
export const STEP_LINKS = 4096;
export const CHUNK_LINKS = 1024;
/** One read takes this many chunks at most, because a chunk may have a single link. */
export const READ_CHUNKS = 16;

const ANY = { kind: 'any' } as const;

/** Names a stream of a schedule. A run is named by its slot. */
export function scheduleStream(group: string, part: 'state' | 'due' | number): string {
  return `${SCHEDULE_STREAMS}${part}-${group}`;
}

/** Decodes an event of a link stream. */
export function readChunk({ data }: Pick<RecordedEvent, 'data'>): Chunk {
  type Stored = Record<'spans' | 'positions', number[]> & { readonly from: number };
  const { from, spans, positions } = JSON.parse(new TextDecoder().decode(data)) as Stored;
  let [span, position] = [0, 0];
  return {
    from,
    links: spans.map((step, at) => ({ span: (span += step), position: (position += positions[at] ?? 0) })),
  };
}

/** It reads what this member has applied. */
export class LinkStream {
  readonly streamId: string;
  readonly #pipeline: EventPipeline;
  /** Where the last read has ended. A read from there needs no search. */
  #next = { from: -1, revision: 0 };

  constructor(pipeline: EventPipeline, group: string, part: 'due' | number) {
    this.#pipeline = pipeline;
    this.streamId = scheduleStream(group, part);
  }

  /** Returns the append of at least one link, and counts them as written. */
  append(counts: LinkCounts, links: readonly Link[]): StreamAppend {
    const events = Array.from({ length: Math.ceil(links.length / CHUNK_LINKS) }, (_, chunk) => {
      const some = links.slice(chunk * CHUNK_LINKS, (chunk + 1) * CHUNK_LINKS);
      const steps = (name: 'span' | 'position'): number[] =>
        some.map((one, at) => one[name] - (some[at - 1]?.[name] ?? 0));
      const from = counts.written + chunk * CHUNK_LINKS;
      return jsonEvent('$links', { from, spans: steps('span'), positions: steps('position') });
    });
    counts.written += links.length;
    return { streamId: this.streamId, events, expectedVersion: ANY };
  }

  /** Returns the append that removes the chunks which are taken, and counts them as truncated. */
  async truncation(counts: LinkCounts, signal: AbortSignal): Promise<StreamAppend[]> {
    if (counts.kept === counts.taken) return [];
    const revision = await this.revisionOf(counts.taken, signal);
    const event = jsonEvent(METADATA_EVENT_TYPE, { $tb: counts.taken === counts.written ? revision + 1 : revision });
    counts.kept = counts.taken;
    return [{ streamId: metadataStreamOf(this.streamId), events: [event], expectedVersion: ANY, change: 'set' }];
  }

  /** Returns some links from a number on. There are none if the stream lacks that link. */
  async read(from: number, signal: AbortSignal): Promise<Link[]> {
    const fromRevision = from === this.#next.from ? this.#next.revision : await this.revisionOf(from, signal);
    const links: Link[] = [];
    for await (const event of this.#events(fromRevision, READ_CHUNKS, signal)) {
      const chunk = readChunk(event);
      if (chunk.from > from + links.length) break;
      links.push(...chunk.links.slice(from + links.length - chunk.from));
      this.#next = { from: chunk.from + chunk.links.length, revision: event.revision + 1 };
      if (links.length >= CHUNK_LINKS) break;
    }
    return links;
  }

  /** Returns the number of a link among those from `first` on, which are nearly sorted by span. */
  async find({ span, position }: Link, first: number, signal: AbortSignal): Promise<number | null> {
    const isEarlier = ({ from, links }: Chunk): boolean => from <= first || (links[0]?.span ?? 0) < span - 1;
    for await (const event of this.#events(await this.#lastRevision(isEarlier, signal), null, signal)) {
      const { from, links } = readChunk(event);
      const at = links.findIndex((link, index) => link.position === position && from + index >= first);
      if (at !== -1) return from + at;
      if (from >= first && (links[0]?.span ?? 0) > span + 1) break;
    }
    return null;
  }

  /** Returns the revision of the chunk that has a link, or of the nearest one. */
  revisionOf(number: number, signal: AbortSignal): Promise<number> {
    return this.#lastRevision(({ from }) => from <= number, signal);
  }

  /** Finds the last chunk that passes a test which all earlier ones pass too, or else the first. */
  async #lastRevision(passes: (chunk: Chunk) => boolean, signal: AbortSignal): Promise<number> {
    const last = await lastEvent(this.#pipeline, this.streamId, signal, LOCAL);
    if (last === null || passes(readChunk(last))) return last?.revision ?? 0;
    let [low, high] = [0, last.revision - 1];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      const event = await eventFrom(this.#pipeline, this.streamId, middle, signal, LOCAL);
      if (event !== null && passes(readChunk(event))) low = event.revision;
      else if (event !== null && event.revision > middle) return event.revision;
      else high = middle - 1;
    }
    return low;
  }

  #events(fromRevision: number, limit: number | null, signal: AbortSignal): AsyncIterable<RecordedEvent> {
    const read = { streamId: this.streamId, direction: 'forwards', fromRevision, limit, consistency: LOCAL } as const;
    return eventsIn(streamBatches(this.#pipeline, read, signal, 'is-empty'));
  }
}
