/**
 * Collects the messages that carry events to one client, with their links resolved. Reads,
 * subscriptions and persistent subscriptions number the fields of these messages alike.
 */
import type { RecordedEvent } from '../../../domain/event.ts';
import { limits } from '../../../domain/limits.ts';
import { varintLength } from '../../../lib/varint.ts';
import type { CallerPipeline } from '../../../pipeline/event-pipeline.ts';
import { encodeRecordedEvent } from '../../../record/write-event.ts';
import { fieldBytes, MessageBuffer, numeric, sized } from '../message-buffer.ts';
import { EventCopier } from './event-copier.ts';
import type { EventForm } from './event-copier.ts';
import { linkedEvent } from './links.ts';

/** An event as a view lists it. */
export interface ListedEvent extends RecordedEvent {
  /** The stored event that this link points to, if it is loaded and the caller may read it. */
  readonly target?: Uint8Array | null;
}

/** Whom the messages are for. */
export interface EventReader {
  /** The pipeline as the caller may use it. */
  readonly pipeline: CallerPipeline;
  readonly form: EventForm;
  readonly signal: AbortSignal;
}

/** A write has at most this many links, because other calls run only between writes. */
const LINKS_PER_WRITE = 256;
const LOCAL = { kind: 'local' } as const;
const WITHOUT_WAIT = { kind: 'at-least', position: 0 } as const;

// All calls share the copiers, so an idle subscriber retains no event. An await invalidates them.
const listed = new EventCopier();
const linked = new EventCopier();

export class EventMessages extends MessageBuffer {
  readonly #reader: EventReader;
  #links = 0;

  /** `expected` is the number of bytes to allocate at first. */
  constructor(reader: EventReader, expected = 0) {
    super(expected);
    this.#reader = reader;
  }

  /** Whether the messages should be taken and sent now. Small links may point to large events. */
  get isFull(): boolean {
    return this.length >= limits.responseBytes || this.#links >= LINKS_PER_WRITE;
  }

  override take(): Uint8Array {
    this.#links = 0;
    return super.take();
  }

  /**
   * Adds the stored event `wire[start, end)`. For a link that must be resolved, it returns a
   * promise to await before the next use. Only persistent subscriptions have `retries`.
   */
  addStored(wire: Uint8Array, start: number, end: number, retries?: number): Promise<void> | null {
    const { form } = this.#reader;
    listed.open(wire, start, end);
    if (form.resolveLinks && listed.isLink) return this.#addLink(wire, start, end, retries);
    if (form.resolveLinks && form.derived !== null) this.#write(linked.open(wire, start, end), listed, retries);
    else this.#write(listed, null, retries);
    return null;
  }

  /** Adds an event that is not stored as it is shown. */
  async addListed(event: ListedEvent): Promise<void> {
    const wire = encodeRecordedEvent(event);
    const { target = null } = event;
    if (target === null || !this.#reader.form.resolveLinks) await this.addStored(wire, 0, wire.length);
    else this.#write(linked.open(target, 0, target.length), listed.open(wire, 0, wire.length));
  }

  /** A link whose event is gone comes alone. */
  async #addLink(wire: Uint8Array, start: number, end: number, retries?: number): Promise<void> {
    const { pipeline, signal } = this.#reader;
    // Only the first link of a write waits for the newest entries to be applied.
    const consistency = this.#links === 0 ? LOCAL : WITHOUT_WAIT;
    this.#links += 1;
    const target = await linkedEvent(pipeline, listed.data, consistency, signal);
    this.#write(target && linked.open(target, 0, target.length), listed.open(wire, start, end), retries);
  }

  /** Writes a ReadResp. Either `event` or `link` is the copier `listed`. */
  #write(event: EventCopier | null, link: EventCopier | null, retries?: number): void {
    const { form } = this.#reader;
    if (form.derived !== null) listed.showAsLinkIn(form.derived, form.positions);
    const events = (event?.measure(form) ?? 0) + (link?.measure(form) ?? 0);
    const position = listed.commitPosition;
    const length = events + 1 + varintLength(position) + (retries === undefined ? 0 : 1 + varintLength(retries));
    this.begin(fieldBytes(length)).field(sized(1), length);
    event?.write(1, form, this);
    link?.write(2, form, this);
    this.field(numeric(3), position);
    if (retries !== undefined) this.field(numeric(5), retries);
  }
}
