/**
 * Decodes and validates the events of a large append request ahead, in slices of the event loop, so
 * that appends of others proceed meanwhile. The request is then read as usual and takes its events
 * from here. Small requests are not prepared.
 *
 * Invariant: preparing changes no result. Events that cannot be prepared are left to the usual
 * reading, which reports what is wrong and where.
 */
import type { ProposedEvent } from '../../../domain/event.ts';
import type { CheckedEvents } from '../../../domain/validate/validate-append.ts';
import { validateEvent } from '../../../domain/validate/validate-append.ts';
import { systemClock } from '../../../lib/clock.ts';
import { WorkSlices } from '../../../lib/flow/work-slices.ts';
import { IMPORTED, REQUEST, TRANSACTION } from '../../../lib/protobuf/tags.ts';
import { LIST } from '../../../wire/lists/requests.ts';
import { RequestReader, skip } from '../../../wire/request-reader.ts';
import { readEvent } from './event-reader.ts';

/** Requests from this length on are prepared. Reading a smaller one takes less than a slice. */
export const LARGE_REQUEST_BYTES = 64 * 1024;

/** An event with more tags decodes them again whenever they are needed. */
const KEPT_TAGS_MAX = 4;

/** The fields of a message that are events or contain some, by their tags on the wire. */
interface EventPath {
  readonly [tag: number]: EventPath | 'event';
}

const APPEND: EventPath = { [REQUEST.events]: 'event' };

/** The fields that lead to the events of each kind of request. */
export const EVENT_PATHS = {
  append: APPEND,
  transaction: { [TRANSACTION.appends]: APPEND, [TRANSACTION.imports]: { [IMPORTED.append]: APPEND } },
  session: { [LIST.request]: APPEND },
} as const satisfies Readonly<Record<string, EventPath>>;

/** Shared by all large requests, and by nothing else: searches of others cannot hold them up. */
const slices = new WorkSlices(systemClock);

export class PreparedEvents {
  /** The events with their sizes, for the validation of the append. */
  readonly checked: CheckedEvents;
  readonly #events: ReadonlyMap<number, PreparedEvent>;

  /** `events` by the offset in the message at which their length begins. */
  constructor(events: ReadonlyMap<number, PreparedEvent>) {
    this.#events = events;
    this.checked = new Map([...events.values()].map(({ event, bytes }) => [event, bytes]));
  }

  /** The event whose length is read next, and moves the reader behind it. Null: not prepared. */
  take(reader: RequestReader): ProposedEvent | null {
    if (this.#events.size === 0) return null;
    const found = this.#events.get(reader.pos);
    if (found === undefined) return null;
    reader.pos = found.end;
    return found.event;
  }
}

interface PreparedEvent {
  readonly event: ProposedEvent;
  /** See {@link validateEvent}. */
  readonly bytes: number;
  /** Offset after the event. */
  readonly end: number;
}

export const NOTHING_PREPARED = new PreparedEvents(new Map());

/** Prepares the events that `path` leads to. Never rejects. */
export async function prepareEvents(message: Uint8Array, path: EventPath): Promise<PreparedEvents> {
  const events = new Map<number, PreparedEvent>();
  const reader = new RequestReader(message);
  try {
    for (const { at, end } of eventPlaces(reader, reader.len, path)) {
      const start = reader.pos;
      const event = readEvent(reader, end);
      const bytes = validateEvent(event, '', 0);
      const isHeavy = event.tags.length > KEPT_TAGS_MAX;
      events.set(at, { event: isHeavy ? withLazyTags(event, message.subarray(start, end), bytes) : event, bytes, end });
      if (slices.over) await slices.next();
    }
  } catch {
    // The usual reading finds the same error.
  }
  return new PreparedEvents(events);
}

/** As strings, the tags of a request could take several times its size until it is answered. */
function withLazyTags(event: ProposedEvent, encoded: Uint8Array, valueBytes: number): ProposedEvent {
  const { id, type, data, contentType, metadata } = event;
  const tags = (): readonly string[] => readEvent(new RequestReader(encoded), encoded.length).tags;
  const lazy = { id, type, data, contentType, metadata, valueBytes, tagCount: event.tags.length };
  return Object.defineProperty(lazy, 'tags', { get: tags, enumerable: true }) as typeof lazy & ProposedEvent;
}

/** Finds the events one after the other. The caller reads each before it asks for the next. */
function* eventPlaces(
  reader: RequestReader,
  end: number,
  path: EventPath,
): Generator<{ readonly at: number; readonly end: number }> {
  while (reader.pos < end) {
    const tag = reader.uint32();
    const at = reader.pos;
    const inner = path[tag];
    if (inner === undefined) skip(reader, tag);
    else if (inner !== 'event') yield* eventPlaces(reader, reader.nestedEnd(end), inner);
    else yield { at, end: reader.nestedEnd(end) };
  }
}
