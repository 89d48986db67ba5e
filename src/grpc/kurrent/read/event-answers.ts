/**
 * Encodes the messages of Read, with their gRPC prefixes.
 */
import { limits } from '../../../domain/limits.ts';
import type { CallerPipeline, EventBatch } from '../../../pipeline/event-pipeline.ts';
import { FieldCursor } from '../../../lib/field-cursor.ts';
import { POSITION } from '../../../record/event-fields.ts';
import { readEvent } from '../../../record/read-event.ts';
import { ReadResp } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { MessageBuffer } from '../message-buffer.ts';
import { EventCopier } from './event-copier.ts';
import { resolvedEvent } from './links.ts';
import type { EventForm } from './links.ts';

/** Each item is some messages for one write. */
export type Answers = AsyncGenerator<Uint8Array, void, undefined>;

/** An event has about this many bytes more than in the store. */
const GROWTH_BYTES = 112;
/** The generated code is slow, and others get their turn while a write is awaited. */
export const CONVERTED_MAX = 256;
const NONE: readonly never[] = [];

/** A single message. */
export function answer(content: ReadResp['content']): Uint8Array {
  return new MessageBuffer().add(ReadResp.encode({ content }).finish()).take();
}

export class EventAnswers {
  readonly #pipeline: CallerPipeline;
  readonly #form: EventForm;
  readonly #signal: AbortSignal;
  readonly #copier: EventCopier | null;
  readonly #isOfAll: boolean;

  /** `pipeline`: as the caller may use it. `isOfAll` is false for the events of one stream. */
  constructor(pipeline: CallerPipeline, form: EventForm, signal: AbortSignal, isOfAll: boolean) {
    this.#isOfAll = isOfAll;
    this.#pipeline = pipeline;
    this.#form = form;
    this.#signal = signal;
    this.#copier = form.derived === null ? new EventCopier(form) : null;
  }

  /**
   * Yields a message for each event, in bounded chunks, because small links may point to large
   * events. `preceding` gives the messages to send before the event at a position.
   */
  async *encode(
    { wire, count }: EventBatch,
    preceding?: (position: number) => readonly ReadResp['content'][],
  ): Answers {
    this.#form.positions.checkStart();
    const out = new MessageBuffer(this.#copier === null ? 0 : wire.length + count * GROWTH_BYTES);
    const events = new FieldCursor(wire, 0, wire.length);
    let converted = 0;
    while (events.step()) {
      const before = preceding?.(positionOf(wire, events.start, events.end)) ?? NONE;
      if (before.length > 0) {
        for (const content of before) out.add(ReadResp.encode({ content }).finish());
        if (out.length >= limits.responseBytes) yield out.take();
      }
      if (this.#copier?.copy(wire, events.start, events.end, out) === true) continue;
      const stored = readEvent(wire, events.start, events.end);
      if (this.#isOfAll && this.#form.positions.hides(stored)) continue;
      const event = await resolvedEvent(stored, this.#form, this.#pipeline, this.#signal);
      out.add(ReadResp.encode({ content: { $case: 'event', event } }).finish());
      converted += 1;
      if (out.length >= limits.responseBytes || converted % CONVERTED_MAX === 0) yield out.take();
    }
    if (out.length > 0) yield out.take();
  }
}

function positionOf(wire: Uint8Array, start: number, end: number): number {
  const fields = new FieldCursor(wire, start, end);
  while (fields.step()) if (fields.tag === POSITION) return fields.number;
  return 0;
}
