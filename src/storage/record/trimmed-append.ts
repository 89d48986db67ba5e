/**
 * An append whose oldest events are removed, presented as an append of the remaining ones. Shares
 * the record's bytes.
 */
import type { EventFacts, EventId, RecordedEvent } from '../../domain/event.ts';
import type { StoredAppend } from './stored-append.ts';

export class TrimmedAppend implements StoredAppend {
  readonly #whole: StoredAppend;
  readonly #removed: number;
  readonly count: number;

  /** `removed` is the number of removed events: at least 1, and fewer than there are. */
  constructor(whole: StoredAppend, removed: number) {
    this.#whole = whole;
    this.#removed = removed;
    this.count = whole.count - removed;
  }

  get bytes(): Uint8Array {
    return this.#whole.bytes;
  }

  get streamId(): string {
    return this.#whole.streamId;
  }

  get isSystem(): boolean {
    return this.#whole.isSystem;
  }

  get streamNumber(): number {
    return this.#whole.streamNumber;
  }

  get firstRevision(): number {
    return this.#whole.firstRevision + this.#removed;
  }

  get firstPosition(): number {
    return this.#whole.firstPosition + this.#removed;
  }

  get createdAt(): number {
    return this.#whole.createdAt;
  }

  get continues(): boolean {
    return this.#whole.continues;
  }

  wire(from: number, to: number): Uint8Array {
    return this.#whole.wire(from + this.#removed, to + this.#removed);
  }

  wireLength(from: number, to: number): number {
    return this.#whole.wireLength(from + this.#removed, to + this.#removed);
  }

  eventId(ordinal: number): EventId {
    return this.#whole.eventId(ordinal + this.#removed);
  }

  eventIdOffset(ordinal: number): number {
    return this.#whole.eventIdOffset(ordinal + this.#removed);
  }

  facts(ordinal: number): EventFacts {
    return this.#whole.facts(ordinal + this.#removed);
  }

  repeatsFacts(ordinal: number): boolean {
    return this.#whole.repeatsFacts(ordinal + this.#removed);
  }

  event(ordinal: number): RecordedEvent {
    return this.#whole.event(ordinal + this.#removed);
  }
}
