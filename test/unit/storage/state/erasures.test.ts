// Erased events: what reads show of them from the moment their erasure is applied.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { encodeErasure, ERASURE_EVENT_TYPE, ERASURES_STREAM } from '../../../../src/domain/removal/erasure.ts';
import { mergeRanges } from '../../../../src/domain/removal/erasure.ts';
import type { RevisionRange } from '../../../../src/domain/removal/erasure.ts';
import type { ProposedEvent, RecordedEvent } from '../../../../src/domain/event.ts';
import { eraseEvents } from '../../../../src/storage/record/erase-events.ts';
import { ErasedRevisions } from '../../../../src/storage/state/erased-revisions.ts';
import { EventState } from '../../../../src/storage/state/event-state.ts';
import { encodeGroup } from '../../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import { StoredRecord, verifyRecord } from '../../../../src/storage/record/record.ts';
import type { StoredAppend } from '../../../../src/storage/record/stored-append.ts';
import { RecordedEvent as GeneratedEvent } from '../../../../src/wire/gen/graveyar/v1/event_store.ts';
import { anyEvent, Decider } from '../../../support/store/decided.ts';
import { proposed } from '../../../support/events.ts';

const NOTHING = new Uint8Array(0);
const withoutContent = (event: RecordedEvent): RecordedEvent => ({
  ...event,
  data: NOTHING,
  metadata: NOTHING,
  contentType: '',
  tags: [],
  erased: true,
});
const plain = ({ data, metadata, ...rest }: RecordedEvent): object => ({
  ...rest,
  data: [...data],
  metadata: [...metadata],
});

async function eventsOf(chunks: AsyncIterable<readonly StoredAppend[]>): Promise<RecordedEvent[]> {
  const events: RecordedEvent[] = [];
  for await (const chunk of chunks) {
    for (const append of chunk) for (let i = 0; i < append.count; i += 1) events.push(append.event(i));
  }
  return events;
}

describe('sets of erased revisions', () => {
  const anyRange = fc
    .tuple(fc.nat({ max: 60 }), fc.nat({ max: 9 }))
    .map(([from, more]) => [from, from + more] as const);
  const anyErasure = fc.tuple(fc.constantFrom('a', 'b'), fc.array(anyRange, { minLength: 1, maxLength: 5 }));

  it('have exactly the revisions that were added, in merged ranges', async () => {
    await fc.assert(
      fc.property(fc.array(anyErasure), fc.array(anyErasure), (first, second) => {
        const [erased, more] = [new ErasedRevisions(), new ErasedRevisions()];
        for (const [streamId, ranges] of first) erased.add(streamId, mergeRanges(ranges));
        for (const [streamId, ranges] of second) more.add(streamId, mergeRanges(ranges));
        erased.addAll(more);
        expect(erased.additions).toBe(first.length + second.length);
        for (const streamId of ['a', 'b']) {
          const ranges = [...first, ...second].flatMap(([id, added]) => (id === streamId ? added : []));
          expect(erased.ranges(streamId)).toEqual(mergeRanges(ranges));
          const isErased = erased.of(streamId);
          expect(isErased === null).toBe(ranges.length === 0);
          for (let revision = 0; revision <= 70; revision += 1) {
            const wanted = ranges.some(([from, to]) => from <= revision && revision <= to);
            expect(isErased?.(revision) ?? false).toBe(wanted);
          }
        }
      }),
    );
  });

  it('take memory for merged ranges, streams and additions, and no more', () => {
    const erased = new ErasedRevisions();
    for (let i = 0; i < 1000; i += 1) erased.add('a', [[2 * i, 2 * i]]);
    const apart = erased.bytes;
    expect(apart).toBeGreaterThan(16_000);
    erased.add('a', [[0, 2000]]);
    expect(erased.bytes).toBeLessThan(apart - 15_000);
  });
});

describe('erased events', () => {
  it('lose their content and keep the rest, whatever they held', async () => {
    await fc.assert(
      fc.property(fc.array(anyEvent, { minLength: 1, maxLength: 6 }), fc.nat(), (events, chosen) => {
        const decider = new Decider();
        const group = encodeGroup([decider.decide({ streamId: 'a', createdAt: 7, events })]);
        const record = new StoredRecord(group.appends[0]?.bytes ?? NOTHING);
        const isErased = (revision: number): boolean => ((chosen >> revision) & 1) === 1;
        const erased = eraseEvents(record, isErased);
        verifyRecord(erased);
        const found = decider.log.map((_, i) => erased.event(i));
        const wanted = decider.log.map((event) => (isErased(event.revision) ? withoutContent(event) : event));
        expect(found.map(plain)).toEqual(wanted.map(plain));
        expect(eraseEvents(erased, isErased)).toBe(erased);
      }),
    );
  });

  it('are marked in the API, too', () => {
    const group = encodeGroup([new Decider().decide({ streamId: 'a', createdAt: 7, events: [proposed(0)] })]);
    const erased = eraseEvents(new StoredRecord(group.appends[0]?.bytes ?? NOTHING), () => true);
    expect(GeneratedEvent.decode(erased.wire(0, 1).subarray(2))).toMatchObject({ streamId: 'a', erased: true });
  });

  it('are shown without content from the write on that applies the erasure, also after a restart', async () => {
    const keyValue = new MemoryKeyValue();
    const decider = new Decider();
    const state = await EventState.open(keyValue);
    const append = async (streamId: string, ...events: ProposedEvent[]): Promise<void> => {
      const group = encodeGroup([decider.decide({ streamId, createdAt: 1, events })]);
      await state.apply([{ index: state.appliedIndex + 1, term: 1, group }]);
    };
    const erase = (...ranges: RevisionRange[]): Promise<void> => {
      const data = encodeErasure({ streamId: 'a', ranges, reason: 'asked' });
      return append(ERASURES_STREAM, proposed(0, { type: ERASURE_EVENT_TYPE, data }));
    };
    const tagged = { tags: ['person'] };
    await append('a', proposed(0, tagged), proposed(0, tagged), proposed(0, tagged));
    await append('b', proposed(0, tagged));
    expect([state.erasedThrough, state.reads.removals]).toEqual([4, 0]);
    await erase([1, 1]);
    expect([state.erasedThrough, state.reads.removals]).toEqual([0, 1]);
    await erase([0, 0]);
    for (const one of [state, await EventState.open(keyValue)]) {
      const shown = await eventsOf(one.reads.readAll(0, 'forwards'));
      expect(shown.map(({ erased = false }) => erased)).toEqual([true, true, false, false, false, false]);
      expect(shown.slice(0, 2).map(plain)).toEqual(decider.log.slice(0, 2).map(withoutContent).map(plain));
      const query = { items: [{ types: [], tags: ['person'] }] };
      const found = await eventsOf(one.reads.readQuery(query, 0, 'forwards'));
      expect(found.filter(({ tags }) => tags.includes('person')).map(({ position }) => position)).toEqual([2, 3]);
      expect(one.erasedThrough).toBe(0);
    }
  });
});
