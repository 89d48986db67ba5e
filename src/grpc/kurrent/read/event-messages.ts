/**
 * Collects the messages that carry events to one client, with their links resolved. Reads,
 * subscriptions and persistent subscriptions number the fields of these messages alike.
 */
import type { RecordedEvent } from '../../../domain/event.ts';
import { limits } from '../../../domain/limits.ts';
import { fieldLength } from '../../../lib/protobuf/write-fields.ts';
import { varintLength } from '../../../lib/varint.ts';
import type { CallerPipeline } from '../../../pipeline/event-pipeline.ts';
import { encodeRecordedEvent } from '../../../storage/record/write-event.ts';
import { MessageBuffer, varintTag, delimitedTag } from '../message-buffer.ts';
import { EventCopier } from './event-copier.ts';
import type { EventForm } from './event-copier.ts';
import { isResolvable, linkedEvent } from './links.ts';

/** An event that the server builds for a response, such as a link in a `-parked` stream. */
export interface ListedEvent extends RecordedEvent {
  /** The stored event that this link points to, if it is loaded and the caller may read it. */
  readonly target?: Uint8Array | null;
}

/** The client that gets the messages. */
export interface Recipient {
  /** The pipeline, restricted to the caller's rights. */
  readonly pipeline: CallerPipeline;
  readonly form: EventForm;
  readonly signal: AbortSignal;
}

/** One write to the client has at most this many links, because other calls run between writes. */
const LINKS_PER_WRITE = 256;
const LOCAL = { kind: 'local' } as const;
const WITHOUT_WAIT = { kind: 'at-least', position: 0 } as const;

// `original` holds the event that was read, and `resolved` holds its target if it is a link. All
// calls share both, so an idle subscriber retains no event. Open them again after an await.
const original = new EventCopier();
const resolved = new EventCopier();

export class EventMessages extends MessageBuffer {
  readonly #recipient: Recipient;
  #links = 0;

  /** `expected` is the number of bytes to allocate at first. */
  constructor(recipient: Recipient, expected = 0) {
    super(expected);
    this.#recipient = recipient;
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
    const { form } = this.#recipient;
    original.open(wire, start, end);
    const resolves = form.resolveLinks && (!original.isLink || isResolvable(original.data));
    if (resolves && original.isLink) return this.#addLink(wire, start, end, retries);
    if (resolves && form.derived !== null) this.#write(resolved.open(wire, start, end), original, retries);
    else this.#write(original, null, retries);
    return null;
  }

  /** Encodes and adds an event that the server has built or changed for this response. */
  async addListed(event: ListedEvent): Promise<void> {
    const wire = encodeRecordedEvent(event);
    const { target = null } = event;
    if (target === null || !this.#recipient.form.resolveLinks) await this.addStored(wire, 0, wire.length);
    else this.#write(resolved.open(target, 0, target.length), original.open(wire, 0, wire.length));
  }

  /** Adds a link with its target, or only the link if the target is gone. */
  async #addLink(wire: Uint8Array, start: number, end: number, retries?: number): Promise<void> {
    const { pipeline, signal } = this.#recipient;
    // Only the first link of a write waits for the newest entries to be applied.
    const consistency = this.#links === 0 ? LOCAL : WITHOUT_WAIT;
    this.#links += 1;
    const target = await linkedEvent(pipeline, original.data, consistency, signal);
    this.#write(target && resolved.open(target, 0, target.length), original.open(wire, start, end), retries);
  }

  /** Writes a ReadResp. Either `event` or `link` is the copier `original`. */
  #write(event: EventCopier | null, link: EventCopier | null, retries?: number): void {
    const { form } = this.#recipient;
    if (form.derived !== null) original.showAsLinkIn(form.derived, form.positions);
    const events = (event?.measure(form) ?? 0) + (link?.measure(form) ?? 0);
    const position = original.commitPosition;
    const length = events + 1 + varintLength(position) + (retries === undefined ? 0 : 1 + varintLength(retries));
    this.begin(fieldLength(length)).field(delimitedTag(1), length);
    event?.write(1, form, this);
    link?.write(2, form, this);
    this.field(varintTag(3), position);
    if (retries !== undefined) this.field(varintTag(5), retries);
  }
}
