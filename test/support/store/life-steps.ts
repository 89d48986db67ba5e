/**
 * The steps of a program over the life cycle of streams: as an append to a store, and as a change
 * of {@link LifeModel}.
 */
import type { Append, ExpectedVersion, MetadataChange, StreamAppend } from '../../../src/domain/append.ts';
import type { RevisionRange } from '../../../src/domain/removal/erasure.ts';
import type { ProposedEvent } from '../../../src/domain/event.ts';
import { metadataStreamOf } from '../../../src/domain/removal/stream-metadata.ts';
import { ANY, at, NO_STREAM, proposed, STREAM_EXISTS } from '../events.ts';
import type { Expectation, LifeModel, Outcome } from './life-model.ts';

export type LifeStep =
  | {
      readonly kind: 'append';
      readonly name: string;
      readonly count: number;
      readonly expected: Expectation;
      /** Append under the condition that no event is visible. */
      readonly alone: boolean;
    }
  | {
      readonly kind: 'metadata';
      readonly name: string;
      readonly maxCount: number | null;
      readonly maxAgeSeconds: number | null;
      readonly truncateBefore: number | null;
    }
  | { readonly kind: 'soft' | 'tombstone'; readonly name: string; readonly expected: Expectation }
  | {
      readonly kind: 'erase';
      readonly name: string;
      readonly from: number;
      /** Null: all events. */
      readonly count: number | null;
      readonly expected: Expectation;
    }
  /** Delete and erase in one append. */
  | { readonly kind: 'erase-stream'; readonly name: string; readonly expected: Expectation };

/** The tag of all events that steps append. */
export const LIFE_TAG = 'life';
const NOTHING_VISIBLE = { query: { items: [{ types: [], tags: [LIFE_TAG] }] }, afterPosition: null };
/** The same, for events whose metadata is {@link LIFE_METADATA}. */
export const NO_VISIBLE_FIELD = {
  query: { items: [{ types: [], tags: [], metadata: [{ key: ['label'], value: LIFE_TAG }] }] },
  afterPosition: null,
};
export const LIFE_METADATA = Buffer.from(JSON.stringify({ label: LIFE_TAG }));

/** Carries the step out on the model. `ids` are those of the appended events. */
export function applyStep(model: LifeModel, one: LifeStep, ids: readonly number[], now: number): Outcome {
  if (one.kind === 'append') return model.append(one.name, ids, one.expected, now, one.alone);
  if (one.kind === 'metadata') return model.setMetadata(one.name, one, now);
  if (one.kind === 'erase') {
    const [from, to] = rangeOf(one) ?? [0, null];
    return model.erase(one.name, from, to, one.expected);
  }
  if (one.kind === 'erase-stream') {
    const outcome = model.delete(one.name, one.expected, 'soft');
    return outcome === 'done' ? model.erase(one.name, 0, null, 'any') : outcome;
  }
  return model.delete(one.name, one.expected, one.kind);
}

/** The append that carries the step out on a store. `eventOf` makes the events with these ids. */
export function appendOfStep(
  one: LifeStep,
  ids: readonly number[],
  eventOf: (id: number) => ProposedEvent = (id) => proposed(id, { tags: one.kind === 'append' ? [LIFE_TAG] : [] }),
): Append {
  const condition = one.kind === 'append' && one.alone ? NOTHING_VISIBLE : null;
  return { streams: partsOf(one, ids.map(eventOf)), condition };
}

function partsOf(one: LifeStep, events: readonly ProposedEvent[]): readonly StreamAppend[] {
  const { kind, name: streamId } = one;
  const change = (
    what: MetadataChange,
    expectedVersion: ExpectedVersion,
    data: Uint8Array = new Uint8Array(0),
  ): StreamAppend => {
    const changes = events.map((event) => ({ ...event, type: '$metadata', data }));
    return { streamId: metadataStreamOf(streamId), events: changes, expectedVersion, change: what };
  };
  const erase = (ranges: readonly RevisionRange[] | null, expectedVersion: ExpectedVersion): StreamAppend => {
    const erasures = events.map((event) => ({ ...event, type: '$erasure' }));
    return {
      streamId: '$erasures',
      events: erasures,
      expectedVersion,
      erasure: { streamId, ranges, reason: 'a test' },
    };
  };
  switch (kind) {
    case 'append':
      return [{ streamId, events, expectedVersion: versionOf(one.expected) }];
    case 'metadata':
      return [change('set', ANY, documentOf(one))];
    case 'soft':
      return [change('delete', versionOf(one.expected))];
    case 'tombstone':
      return [change('tombstone', versionOf(one.expected))];
    case 'erase': {
      const range = rangeOf(one);
      return [erase(range === null ? null : [range], versionOf(one.expected))];
    }
    case 'erase-stream':
      return [change('delete', versionOf(one.expected)), erase(null, ANY)];
  }
}

function rangeOf({ from, count }: Extract<LifeStep, { kind: 'erase' }>): readonly [number, number] | null {
  return count === null ? null : [from, from + count - 1];
}

function documentOf({ maxCount, maxAgeSeconds, truncateBefore }: Extract<LifeStep, { kind: 'metadata' }>): Uint8Array {
  const document = { $maxCount: maxCount, $maxAge: maxAgeSeconds, $tb: truncateBefore, colour: 'green' };
  return new TextEncoder().encode(JSON.stringify(document));
}

function versionOf(expectation: Expectation): ExpectedVersion {
  if (typeof expectation === 'number') return at(expectation);
  return { any: ANY, none: NO_STREAM, exists: STREAM_EXISTS }[expectation];
}
