/**
 * The appends that are decided but not known to be applied: the difference between the store's
 * state and the state that the next append is decided against.
 *
 * Invariants: holds every decided append that a load might miss if it began now; appends are in the
 * order of positions, without gaps up to `nextPosition`. An append is dropped only after it is
 * applied, and only when no facts that were loaded before are still in use. Therefore nothing
 * is dropped between a load and its decision. The owner bounds the size: it waits for the store
 * when {@link unappliedBytes} is large.
 */
import type { DecidedAppend } from '../../domain/append.ts';
import type { ProposedEvent } from '../../domain/event.ts';
import { decodeErasure, ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import { metadataStreamOf, subjectOf } from '../../domain/removal/stream-metadata.ts';
import { assert } from '../../lib/assert.ts';
import { ChurningMap } from '../../lib/collections/churning-map.ts';
import type { StoreTail } from '../../storage/ports/store.ts';
import { InFlightStream } from './in-flight-stream.ts';
import { RecentEvents } from './conditions/recent-events.ts';

interface InFlightGroup {
  /** One more than its last position. */
  readonly end: number;
  readonly bytes: number;
}

export class InFlightState {
  /** What append conditions need to know of the newest events, including applied ones. */
  readonly recent = new RecentEvents();
  /**
   * The end of the newest change that raises a maximum age. Until the store has applied it, a
   * search could take an event for expired that the change keeps.
   */
  prolongedEnd = 0;
  readonly #streams = new ChurningMap<string, InFlightStream>();
  readonly #groups: InFlightGroup[] = [];
  /** By metadata stream: the newest in-flight erasure, and the last revision that it covers. */
  readonly #erasedMetadata = new Map<string, { readonly position: number; readonly revision: number }>();
  #appends: DecidedAppend[] = [];
  #nextPosition: number;
  #lastCreatedAt: number;
  #unappliedBytes = 0;
  /** The number of in-flight appends that may remove or erase events. */
  #removals = 0;

  constructor(tail: StoreTail) {
    this.#nextPosition = tail.nextPosition;
    this.#lastCreatedAt = tail.lastCreatedAt;
  }

  /** The position that the next event gets. */
  get nextPosition(): number {
    return this.#nextPosition;
  }

  /** The size of all closed groups in this state, in bytes. */
  get unappliedBytes(): number {
    return this.#unappliedBytes;
  }

  /**
   * The end position of the oldest group. It can be dropped once the store has applied that much.
   */
  get oldestEnd(): number {
    return this.#groups[0]?.end ?? this.#nextPosition;
  }

  /** The time of the newest event, in microseconds; 0 when there is none. */
  get lastCreatedAt(): number {
    return this.#lastCreatedAt;
  }

  /** The in-flight appends of the stream; undefined when there are none. */
  stream(streamId: string): InFlightStream | undefined {
    return this.#streams.get(streamId);
  }

  /** Whether an append is in flight that may remove or erase events of some stream. */
  get removesEvents(): boolean {
    return this.#removals > 0;
  }

  /** The newest in-flight event of the stream's metadata; undefined when there is none. */
  metadataOf(streamId: string): ProposedEvent | undefined {
    return this.#removals === 0 ? undefined : this.#streams.get(metadataStreamOf(streamId))?.lastEvent;
  }

  /** The highest revision of a metadata stream that an in-flight erasure covers. */
  erasedRevisionOf(metadataStreamId: string): number | undefined {
    return this.#erasedMetadata.get(metadataStreamId)?.revision;
  }

  /** Adds an append that was just decided. */
  add(decided: DecidedAppend): void {
    assert(decided.firstPosition === this.#nextPosition, () => {
      return `the next append begins at ${this.#nextPosition}, not at ${decided.firstPosition}`;
    });
    this.#appends.push(decided);
    if (mayRemove(decided.streamId)) this.#removals += 1;
    if (decided.streamId === ERASURES_STREAM) this.#noteErasures(decided);
    this.recent.add(decided);
    const stream = this.#streams.get(decided.streamId);
    if (stream === undefined) this.#streams.set(decided.streamId, new InFlightStream(decided));
    else stream.add(decided);
    this.#nextPosition += decided.events.length;
    this.#lastCreatedAt = decided.createdAt;
  }

  #noteErasures({ events, firstPosition: position }: DecidedAppend): void {
    for (const { streamId, ranges } of events.flatMap(({ data }) => decodeErasure(data) ?? [])) {
      if (subjectOf(streamId) === null) continue;
      const revision = Math.max(ranges.at(-1)?.[1] ?? 0, this.erasedRevisionOf(streamId) ?? 0);
      this.#erasedMetadata.set(streamId, { position, revision });
    }
  }

  /** Closes a group of `bytes` bytes, which consists of everything added since the last call. */
  closeGroup(bytes: number): void {
    this.#groups.push({ end: this.#nextPosition, bytes });
    this.#unappliedBytes += bytes;
    this.recent.nextGroup();
  }

  /**
   * Drops the applied groups. To be called only while no load is in use, because only a later load
   * sees all that is applied now.
   */
  dropApplied(appliedEnd: number): void {
    let end = 0;
    for (let group = this.#groups[0]; group !== undefined && group.end <= appliedEnd; group = this.#groups[0]) {
      end = group.end;
      this.#unappliedBytes -= group.bytes;
      this.#groups.shift();
    }
    if (end === 0) return;
    for (const [streamId, { position }] of this.#erasedMetadata)
      if (position < end) this.#erasedMetadata.delete(streamId);
    const kept = this.#appends.findIndex((decided) => decided.firstPosition >= end);
    const dropped = this.#appends.splice(0, kept === -1 ? this.#appends.length : kept);
    for (const { streamId } of dropped) {
      if (mayRemove(streamId)) this.#removals -= 1;
      const stream = this.#streams.get(streamId);
      if (stream === undefined) continue;
      if (stream.head.lastPosition < end) this.#streams.delete(streamId);
      else stream.dropBelow(end);
    }
  }
}

/** Whether events of this stream may remove or erase events of others. */
function mayRemove(streamId: string): boolean {
  return subjectOf(streamId) !== null || streamId === ERASURES_STREAM;
}
