/**
 * Encodes the messages of Read, with their gRPC prefixes.
 */
import { SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import type { CallerPipeline, EventBatch } from '../../../pipeline/event-pipeline.ts';
import { FieldCursor } from '../../../lib/field-cursor.ts';
import { POSITION, STREAM_ID } from '../../../lib/protobuf/event-fields.ts';
import { readEvent } from '../../../storage/record/read-event.ts';
import { ReadResp } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { MessageBuffer } from '../message-buffer.ts';
import type { Positions } from '../values/position.ts';
import type { EventForm } from './event-copier.ts';
import { EventMessages } from './event-messages.ts';
import type { Recipient } from './event-messages.ts';

/** Each item is some messages for one write. */
export type Answers = AsyncGenerator<Uint8Array, void, undefined>;

/** An event has about this many bytes more than in the store. */
const GROWTH_BYTES = 112;
const NONE: readonly never[] = [];

/** A single message. */
export function answer(content: ReadResp['content']): Uint8Array {
  return new MessageBuffer().add(ReadResp.encode({ content }).finish()).take();
}

/** Messages that share a write with events. */
interface Surrounding {
  /** Gives the messages to send before the event at a position. */
  readonly preceding?: (position: number) => readonly ReadResp['content'][];
  readonly closing?: ReadResp['content'];
}

export class EventAnswers {
  readonly #recipient: Recipient;
  readonly #isOfAll: boolean;

  /** `pipeline` checks the caller's rights. `isOfAll` is false for the events of one stream. */
  constructor(pipeline: CallerPipeline, form: EventForm, signal: AbortSignal, isOfAll: boolean) {
    this.#recipient = { pipeline, form, signal };
    this.#isOfAll = isOfAll;
  }

  /** Yields a message for each event, in bounded chunks. */
  async *encode({ wire, count }: EventBatch, { preceding, closing }: Surrounding = {}): Answers {
    const { positions } = this.#recipient.form;
    positions.checkStart();
    const out = new EventMessages(this.#recipient, wire.length + count * GROWTH_BYTES);
    for (const events = new FieldCursor(wire, 0, wire.length); events.step();) {
      const { start, end } = events;
      const before = preceding?.(positionOf(wire, start, end)) ?? NONE;
      for (const content of before) out.add(ReadResp.encode({ content }).finish());
      if (this.#isOfAll && isHidden(positions, wire, start, end)) continue;
      const resolving = out.addStored(wire, start, end);
      if (resolving !== null) await resolving;
      if (out.isFull) yield out.take();
    }
    if (closing !== undefined) out.add(ReadResp.encode({ content: closing }).finish());
    if (out.length > 0) yield out.take();
  }
}

/** Only a move hides events, and only those of reserved streams, so no other event is decoded. */
function isHidden(positions: Positions, wire: Uint8Array, start: number, end: number): boolean {
  if (positions.importedEnd === 0) return false;
  const fields = new FieldCursor(wire, start, end);
  while (fields.step() && fields.tag !== STREAM_ID);
  return wire[fields.start] === SYSTEM_PREFIX.charCodeAt(0) && positions.hides(readEvent(wire, start, end));
}

function positionOf(wire: Uint8Array, start: number, end: number): number {
  const fields = new FieldCursor(wire, start, end);
  while (fields.step()) if (fields.tag === POSITION) return fields.number;
  return 0;
}
