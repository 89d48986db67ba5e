/**
 * Decided appends for storage tests: arbitrary ones for property tests, and a builder that assigns
 * positions and revisions like the pipeline.
 */
import * as fc from 'fast-check';
import type { DecidedAppend } from '../../../src/domain/append.ts';
import type { ProposedEvent, RecordedEvent } from '../../../src/domain/event.ts';
import { eventId } from '../events.ts';

/** An append to decide. Event ids are derived from positions. */
export interface Wanted {
  readonly streamId: string;
  readonly events: readonly Omit<ProposedEvent, 'id'>[];
  readonly createdAt: number;
  /** Revisions to skip before the first event. */
  readonly skipped?: number;
  readonly continues?: boolean;
}

/** Assigns places to appends, starting with an empty store, and records the events. */
export class Decider {
  /** All decided events, by position. */
  readonly log: RecordedEvent[] = [];
  readonly #heads = new Map<string, { readonly streamNumber: number; readonly next: number }>();

  decide({ streamId, events, createdAt, skipped = 0, continues = false }: Wanted): DecidedAppend {
    const firstPosition = this.log.length;
    const { streamNumber, next: end } = this.#heads.get(streamId) ?? { streamNumber: firstPosition, next: 0 };
    const next = end + skipped;
    const withIds = events.map((event, i) => ({ ...event, id: eventId(firstPosition + i) }));
    for (const [i, event] of withIds.entries()) {
      this.log.push({ ...event, streamId, createdAt, revision: next + i, position: firstPosition + i });
    }
    this.#heads.set(streamId, { streamNumber, next: next + events.length });
    return {
      streamId,
      streamNumber,
      firstRevision: next,
      firstPosition,
      createdAt,
      events: withIds,
      ...(continues ? { continues } : {}),
    };
  }
}

const text = fc.oneof(
  fc.string({ unit: 'grapheme', maxLength: 20 }),
  fc.constantFrom('\0', 'a\0b', 'ünïcödé', '🎉'.repeat(40), 'x'.repeat(100)),
);
const bytes = fc.oneof(
  fc.uint8Array({ maxLength: 40 }),
  fc.integer({ min: 100, max: 6000 }).map((length) => new Uint8Array(length).fill(length)),
);

/** Any event, without an id. */
export const anyEvent: fc.Arbitrary<Omit<ProposedEvent, 'id'>> = fc.record({
  type: text.map((value) => value || 'type'),
  data: bytes,
  contentType: text,
  metadata: bytes,
  tags: fc.uniqueArray(text, { maxLength: 4 }),
});

/** Any revision, position or time in the range of safe integers. */
export const anyNumber = fc.oneof(fc.constantFrom(0, 1, 127, 128, 2 ** 31, 2 ** 32, 2 ** 32 - 1), fc.maxSafeNat());
