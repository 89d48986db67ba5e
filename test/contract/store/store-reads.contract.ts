/**
 * The reads of every store, compared with a plain list of the written events. A part of the
 * contract in `store.contract.ts`.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { DecisionNeed } from '../../../src/domain/append.ts';
import type { ProposedEvent, RecordedEvent } from '../../../src/domain/event.ts';
import type { Query } from '../../../src/domain/query/query.ts';
import type { ReadDirection } from '../../../src/storage/ports/store-reads.ts';
import { eventId, proposed } from '../../support/events.ts';
import { collect } from '../../support/store/store-subject.ts';
import type { StoreSubject, WantedAppend } from '../../support/store/store-subject.ts';

const DIRECTIONS: readonly ReadDirection[] = ['forwards', 'backwards'];
const END = Number.MAX_SAFE_INTEGER;

/** Returns an event without an id; the position determines the id. */
function event(overrides: Partial<ProposedEvent> = {}): Omit<ProposedEvent, 'id'> {
  return proposed(0, overrides);
}

const anyStream = fc.constantFrom('a', 'b', 'ab', 'ä', 'orders/1', 'orders/2', 'z'.repeat(1024));
const anyType = fc.constantFrom('t1', 't2', 't\0', 'ty');
const anyTag = fc.constantFrom('g1', 'g2', 'g3', 'g\0');
const anyEvent = fc.record({
  type: anyType,
  tags: fc.uniqueArray(anyTag, { maxLength: 3 }),
  data: fc.constantFrom(0, 10, 1000, 5000, 40_000).map((length) => Buffer.alloc(length, 7)),
  contentType: fc.constantFrom('', 'application/json'),
  metadata: fc.uint8Array({ maxLength: 9 }),
});
const anyAppend = fc.record({ streamId: anyStream, events: fc.array(anyEvent, { minLength: 1, maxLength: 4 }) });
const anyGroups = fc.array(fc.array(anyAppend, { minLength: 1, maxLength: 8 }), { minLength: 1, maxLength: 5 });
const anyItem = fc
  .record({ types: fc.uniqueArray(anyType, { maxLength: 2 }), tags: fc.uniqueArray(anyTag, { maxLength: 2 }) })
  .filter(({ types, tags }) => types.length + tags.length > 0);
const anyQuery: fc.Arbitrary<Query> = fc.record({ items: fc.array(anyItem, { minLength: 1, maxLength: 3 }) });

/** A second, simple implementation of queries, to compare with. */
function matches({ items }: Query, { type, tags }: RecordedEvent): boolean {
  return items.some(
    (item) => (item.types.length === 0 || item.types.includes(type)) && item.tags.every((tag) => tags.includes(tag)),
  );
}

/** @param fresh Returns an empty store. @param numRuns Runs of each property. */
export function storeReads(fresh: () => Promise<StoreSubject>, numRuns: number): void {
  const property = async (check: (subject: StoreSubject, groups: WantedAppend[][]) => Promise<void>): Promise<void> => {
    await fc.assert(
      fc.property(anyGroups, async (groups) => {
        const subject = await fresh();
        for (const group of groups) await subject.write(...group);
        await check(subject, groups);
      }),
      { numRuns },
    );
  };

  it('reads all events from any position in both directions', async () => {
    await property(async (subject) => {
      const { store, log } = subject;
      expect(store.appliedEnd).toBe(log.length);
      for (const direction of DIRECTIONS) {
        for (const from of [0, 1, Math.floor(log.length / 2), log.length - 1, log.length, END]) {
          expect(await collect(store.readAll(from, direction))).toEqual(subject.expected(direction, 'position', from));
        }
      }
    });
  });

  it('reads each stream from any revision in both directions', async () => {
    await property(async (subject) => {
      const { store } = subject;
      for (const streamId of ['a', 'ä', 'orders/1', 'z'.repeat(1024), 'none']) {
        const mine = ({ streamId: other }: RecordedEvent): boolean => other === streamId;
        for (const direction of DIRECTIONS) {
          for (const from of [0, 1, 3, END]) {
            const expected = subject.expected(direction, 'revision', from, mine);
            expect(await collect(store.readStream(streamId, from, direction))).toEqual(expected);
          }
        }
      }
    });
  });

  it('finds the events of a query from any position in both directions', async () => {
    await fc.assert(
      fc.property(anyGroups, fc.array(anyQuery, { minLength: 1, maxLength: 4 }), async (groups, queries) => {
        const subject = await fresh();
        for (const group of groups) await subject.write(...group);
        for (const query of queries) {
          for (const direction of DIRECTIONS) {
            for (const from of [0, Math.floor(subject.log.length / 2), subject.log.length, END]) {
              const wanted = (one: RecordedEvent): boolean => matches(query, one);
              const expected = subject.expected(direction, 'position', from, wanted);
              expect(await collect(subject.store.readQuery(query, from, direction), wanted)).toEqual(expected);
            }
          }
        }
      }),
      { numRuns },
    );
  });

  it('looks up streams, positions and event ids', async () => {
    await property(async (subject) => {
      const { store, log } = subject;
      const streams = new Map<string, { id: string }[]>();
      for (const streamId of ['a', 'b', 'ab', 'ä', 'none']) {
        const mine = subject.of(streamId);
        const [first, last] = [mine[0], mine.at(-1)];
        const summary =
          first && last
            ? { streamId, lastRevision: last.revision, firstPosition: first.position, lastPosition: last.position }
            : null;
        expect(await store.stream(streamId)).toEqual(summary);
        for (const { revision, position } of mine) expect(await store.positionOf(streamId, revision)).toBe(position);
        expect(await store.positionOf(streamId, mine.length)).toBeNull();
        streams.set(streamId, [...mine, { id: eventId(1_000_000) }, { id: log[0]?.id ?? '' }]);
      }
      const { heads, revisions } = await store.loadForDecision({ streams } satisfies DecisionNeed);
      for (const streamId of streams.keys()) {
        const mine = subject.of(streamId);
        const last = mine.at(-1);
        expect(heads.get(streamId)).toEqual(
          last && { streamNumber: mine[0]?.position, lastRevision: last.revision, lastPosition: last.position },
        );
        expect(revisions.get(streamId) ?? new Map()).toEqual(new Map(mine.map(({ id, revision }) => [id, revision])));
      }
    });
  });

  it('lists streams in pages, in the byte order of their ids', async () => {
    await property(async (subject) => {
      const ids = [...new Set(subject.log.map(({ streamId }) => streamId))];
      ids.sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
      for (const prefix of ['', 'a', 'orders/', 'ä', 'none']) {
        const found: string[] = [];
        for (;;) {
          const page = await subject.store.listStreams(prefix, found.at(-1) ?? null, 2);
          for (const summary of page) expect(summary).toEqual(await subject.store.stream(summary.streamId));
          found.push(...page.map(({ streamId }) => streamId));
          if (page.length < 2) break;
        }
        expect(found).toEqual(ids.filter((id) => id.startsWith(prefix)));
      }
      expect(await subject.store.listStreams('orders/', 'a', 1)).toEqual(
        await subject.store.listStreams('orders/', null, 1),
      );
      expect(await subject.store.listStreams('a', 'b', 1)).toEqual([]);
    });
  });

  it('finds the first position at or after a time', async () => {
    const subject = await fresh();
    for (let i = 0; i < 40; i += 1) {
      const createdAt = 5000 + Math.floor(i / 3) * 100;
      await subject.write(
        { streamId: `s${i % 4}`, events: [event({ data: Buffer.alloc((i % 5) * 1000) })], createdAt },
        { streamId: 'two', events: [event(), event()], createdAt },
        {
          streamId: 'large',
          events: [event({ data: Buffer.alloc(i % 7 === 0 ? 50_000 : 1) })],
          createdAt: createdAt + (i % 3 === 2 ? 50 : 0),
        },
      );
    }
    for (let micros = 4900; micros < 6600; micros += 25) {
      const position = subject.log.find(({ createdAt }) => createdAt >= micros)?.position ?? subject.log.length;
      expect(await subject.store.positionAtTime(micros), `${micros}`).toBe(position);
    }
  });

  it('reads the appends at any positions, close together or far apart', async () => {
    const subject = await fresh();
    for (let i = 0; i < 30; i += 1) {
      const small = Array.from({ length: 20 }, (_, n) => ({ streamId: `s${n}`, events: [event(), event(), event()] }));
      await subject.write(...small, { streamId: 'large', events: [event({ data: Buffer.alloc((i % 3) * 150_000) })] });
    }
    for (const step of [1, 2, 30, 61, 500]) {
      const positions = [...Array(subject.log.length + 600).keys()].filter((at) => (at + 1) % step === 0);
      const appends = (await Array.fromAsync(subject.store.readAt(positions))).flat();
      const firstOf = (at: number): number => at - ((at % 61) % 3);
      const expected = new Set(positions.filter((at) => at < subject.log.length).map(firstOf));
      expect(
        appends.map(({ firstPosition }) => firstPosition),
        `${step}`,
      ).toEqual([...expected]);
    }
  });

  it('reads a snapshot from the start of the read', async () => {
    const subject = await fresh();
    for (let i = 0; i < 30; i += 1) {
      await subject.write({ streamId: 's', events: [event({ type: 't', data: Buffer.alloc(3000) })] });
    }
    const query = { items: [{ types: ['t'], tags: [] }] };
    for (const direction of DIRECTIONS) {
      const from = direction === 'forwards' ? 0 : END;
      const { store } = subject;
      const reads = [
        store.readAll(from, direction),
        store.readStream('s', from, direction),
        store.readQuery(query, from, direction),
      ];
      const expected = subject.expected(direction, 'position', from);
      const iterators = reads.map((read) => read[Symbol.asyncIterator]());
      const firsts = await Promise.all(iterators.map((iterator) => iterator.next()));
      await subject.write({ streamId: 's', events: [event({ type: 't' })] });
      for (const [i, iterator] of iterators.entries()) {
        const first = firsts[i];
        const rest = { [Symbol.asyncIterator]: () => iterator };
        const chunk = first?.done === false ? first.value : [];
        const found = [...(await collect(once(chunk))), ...(await collect(rest))];
        expect(found).toEqual(expected);
      }
    }
  });

  it('reads small and large events in chunks of limited size', async () => {
    const subject = await fresh();
    const query = { items: [{ types: ['t'], tags: [] }] };
    for (let i = 0; i < 8; i += 1) {
      const small = Array.from({ length: 500 }, () => ({ streamId: 's', events: [event({ type: 't' })] }));
      const middle = Array.from({ length: 60 }, () => ({
        streamId: 's',
        events: [event({ type: 't', data: Buffer.alloc(30_000, i) })],
      }));
      const large = { streamId: 's', events: [event({ type: 't', data: Buffer.alloc(1_500_000, i) })] };
      await subject.write(...small, ...middle, large);
    }
    for (const direction of DIRECTIONS) {
      const from = direction === 'forwards' ? 0 : END;
      const { store } = subject;
      const reads = {
        all: store.readAll(from, direction),
        stream: store.readStream('s', from, direction),
        query: store.readQuery(query, from, direction),
      };
      for (const [kind, read] of Object.entries(reads)) {
        let [count, chunks] = [0, 0];
        for await (const chunk of read) {
          chunks += 1;
          count += chunk.length;
          const bytes = chunk.reduce((sum, append) => sum + append.bytes.length, 0);
          expect(bytes, `a chunk of ${chunk.length}, ${kind} ${direction}`).toBeLessThan(9 * 2 ** 20);
        }
        expect(count, `${kind} ${direction}`).toBe(8 * 561);
        expect(chunks, `${kind} ${direction}`).toBeGreaterThan(16);
      }
    }
  });

  it('stores an event of the maximum size, and an append with the maximum number of events', async () => {
    const subject = await fresh();
    const data = Buffer.alloc(16 * 1024 * 1024, 'x');
    await subject.write({ streamId: 'large', events: [event({ data })] });
    await subject.write({ streamId: 'many', events: Array.from({ length: 10_000 }, () => event({ tags: ['g'] })) });
    for (const direction of DIRECTIONS) {
      const from = direction === 'forwards' ? 0 : END;
      expect(await collect(subject.store.readAll(from, direction))).toEqual(
        subject.expected(direction, 'position', from),
      );
    }
    expect(await subject.store.positionOf('many', 9999)).toBe(10_000);
    expect((await collect(subject.store.readStream('many', 9999, 'forwards'))).length).toBe(1);
  });

  it('allows a reader to stop early', async () => {
    const subject = await fresh();
    for (let i = 0; i < 100; i += 1) {
      await subject.write({ streamId: 's', events: [event({ data: Buffer.alloc(5000) })] });
    }
    for (let i = 0; i < 50; i += 1) {
      for await (const chunk of subject.store.readAll(0, 'forwards')) {
        expect(chunk[0]?.firstPosition).toBe(0);
        break;
      }
    }
  });
}

/** Yields a single value. */
async function* once<T>(value: T): AsyncGenerator<T> {
  await Promise.resolve();
  yield value;
}
