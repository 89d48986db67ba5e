/**
 * The in-flight appends of one stream: decided, but not known to be applied.
 */
import type { DecidedAppend, StreamHead } from '../../domain/append.ts';
import type { EventId, ProposedEvent } from '../../domain/event.ts';
import { defined } from '../../lib/assert.ts';

/**
 * Up to this many events are searched linearly; for more, the first search builds a map. Most
 * streams have one or two events in flight, and many are never searched.
 */
const MAP_FROM = 16;

export class InFlightStream {
  /** The head of the stream, including its in-flight appends. */
  head: StreamHead;
  readonly #appends: DecidedAppend[] = [];
  #events = 0;
  #revisions: Map<EventId, number> | null = null;

  constructor(first: DecidedAppend) {
    this.head = headAfter(first);
    this.add(first);
  }

  /** The newest event in flight. */
  get lastEvent(): ProposedEvent | undefined {
    return this.#appends.at(-1)?.events.at(-1);
  }

  /** Adds the stream's next append. */
  add(decided: DecidedAppend): void {
    this.head = headAfter(decided);
    this.#appends.push(decided);
    this.#events += decided.events.length;
    if (this.#revisions !== null) addRevisions(this.#revisions, decided);
  }

  /** Drops the appends below the position. At least one append must remain. */
  dropBelow(position: number): void {
    let dropped = 0;
    for (const decided of this.#appends) {
      if (decided.firstPosition >= position) break;
      dropped += 1;
      this.#events -= decided.events.length;
      if (this.#revisions !== null) dropRevisions(this.#revisions, decided);
    }
    this.#appends.splice(0, dropped);
  }

  /**
   * The revision of the newest event in flight with this id, undefined when there is none. An id
   * can occur twice when the stream was deleted in between.
   */
  revisionOf(eventId: EventId): number | undefined {
    if (this.#events > MAP_FROM) this.#revisions ??= revisionsOf(this.#appends);
    if (this.#revisions !== null) return this.#revisions.get(eventId);
    for (let i = this.#appends.length - 1; i >= 0; i--) {
      const { events, firstRevision } = defined(this.#appends[i], 'an append in flight');
      for (let ordinal = 0; ordinal < events.length; ordinal++) {
        if (events[ordinal]?.id === eventId) return firstRevision + ordinal;
      }
    }
    return undefined;
  }

  /** The position of an event in flight, undefined when the revision is not in flight. */
  positionOf(revision: number): number | undefined {
    for (const { events, firstRevision, firstPosition } of this.#appends) {
      const ordinal = revision - firstRevision;
      if (ordinal >= 0 && ordinal < events.length) return firstPosition + ordinal;
    }
    return undefined;
  }
}

function headAfter(decided: DecidedAppend): StreamHead {
  const last = decided.events.length - 1;
  return {
    streamNumber: decided.streamNumber,
    lastRevision: decided.firstRevision + last,
    lastPosition: decided.firstPosition + last,
  };
}

function revisionsOf(appends: readonly DecidedAppend[]): Map<EventId, number> {
  const revisions = new Map<EventId, number>();
  for (const decided of appends) addRevisions(revisions, decided);
  return revisions;
}

function addRevisions(revisions: Map<EventId, number>, decided: DecidedAppend): void {
  for (const [ordinal, event] of decided.events.entries()) revisions.set(event.id, decided.firstRevision + ordinal);
}

function dropRevisions(revisions: Map<EventId, number>, { events, firstRevision }: DecidedAppend): void {
  for (const { id } of events) if ((revisions.get(id) ?? 0) < firstRevision + events.length) revisions.delete(id);
}
