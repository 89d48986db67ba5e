// Reads, compared with a naive filter over all written events.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import * as fc from 'fast-check';
import { compileFilter, matchesFilter } from '../../../../src/domain/query/compiled-filter.ts';
import type { RecordedEvent } from '../../../../src/domain/event.ts';
import type { Filter } from '../../../../src/domain/query/filter.ts';
import { createReads } from '../../../../src/pipeline/read/create-reads.ts';
import { scan, wholeScan } from '../../../../src/pipeline/read/scan.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';
import { collectEvents } from '../../../support/pipeline/decoded-batch.ts';
import { StoreWriter } from '../../../support/store/store-writer.ts';
import { nth } from '../../../support/nth.ts';
import { writeVaried } from '../../../support/store/varied-events.ts';
import { runs } from '../../../support/runs.ts';

const never = new AbortController().signal;
const local = { kind: 'local' } as const;
const streams = ['order-1', 'order-2', 'cart-1', 'é'];
const filters: (Filter | null)[] = [
  null,
  { kind: 'stream-prefix', prefix: 'order-' },
  { kind: 'type-prefix', prefix: 'p' },
  { kind: 'type-regex', pattern: 'ed$' },
  { kind: 'stream-regex', pattern: '-1$' },
  {
    kind: 'query',
    query: {
      items: [
        { types: ['paid'], tags: ['a'] },
        { types: [], tags: ['b', 'a'] },
      ],
    },
  },
  { kind: 'query', query: { items: [{ types: ['shipped', 'placed'], tags: [] }] } },
];

let store: MemoryStore;
let writer: StoreWriter;

beforeEach(async () => {
  store = await MemoryStore.open();
  writer = new StoreWriter(store);
});

afterEach(async () => {
  await store.close();
});

describe('reads, compared with a naive filter over the log', () => {
  const place = fc.option(fc.integer({ min: 0, max: 130 }), { nil: null });
  const limit = fc.option(fc.integer({ min: 0, max: 130 }), { nil: null });
  const direction = fc.constantFrom('forwards' as const, 'backwards' as const);

  function naive(
    log: readonly RecordedEvent[],
    matches: (event: RecordedEvent) => boolean,
    dir: string,
    max: number | null,
  ) {
    const found = log.filter(matches);
    const ordered = dir === 'backwards' ? found.toReversed() : found;
    return ordered.slice(0, max ?? undefined).map((event) => event.position);
  }

  it('readAll', async () => {
    await writeVaried(writer, 40);
    const reads = createReads(store);
    await fc.assert(
      fc.property(
        direction,
        fc.oneof(
          fc.constant(null),
          fc.integer({ min: 0, max: 130 }).map((position) => ({ kind: 'position' as const, position })),
          fc
            .integer({ min: 1_000_000 - 15, max: 1_000_000 + 415 })
            .map((micros) => ({ kind: 'time' as const, micros })),
          fc.constant({ kind: 'time' as const, micros: Number.MAX_SAFE_INTEGER }),
        ),
        limit,
        fc.constantFrom(...filters),
        async (dir, asked, max, filter) => {
          // Forwards, the next position is the last valid start.
          const isPlace = dir === 'forwards' && asked?.kind === 'position';
          const from = isPlace ? { ...asked, position: Math.min(asked.position, writer.log.length) } : asked;
          const compiled = filter === null ? null : compileFilter(filter);
          const sign = dir === 'forwards' ? 1 : -1;
          const expected = naive(
            writer.log,
            (event) => {
              if (compiled !== null && !matchesFilter(compiled, event)) return false;
              if (from === null) return true;
              const [is, bound] =
                from.kind === 'time' ? [event.createdAt, from.micros] : [event.position, from.position];
              return (is - bound) * sign >= 0;
            },
            dir,
            max,
          );
          const events = await collectEvents(
            reads.readAll({ direction: dir, from, limit: max, filter, consistency: local }, never),
          );
          expect(events.map((event) => event.position)).toEqual(expected);
        },
      ),
      { numRuns: runs(300) },
    );
    expect(reads.active).toBe(0);
  });

  it('readStream', async () => {
    await writeVaried(writer, 40);
    const reads = createReads(store);
    await fc.assert(
      fc.property(fc.constantFrom(...streams), direction, place, limit, async (streamId, dir, asked, max) => {
        const length = writer.log.filter((event) => event.streamId === streamId).length;
        const from = dir === 'forwards' && asked !== null ? Math.min(asked, length) : asked;
        const expected = naive(
          writer.log,
          (event) =>
            event.streamId === streamId &&
            (from === null || (dir === 'forwards' ? event.revision >= from : event.revision <= from)),
          dir,
          max,
        );
        const read = { streamId, direction: dir, fromRevision: from, limit: max, consistency: local };
        const events = await collectEvents(reads.readStream(read, never));
        expect(events.map((event) => event.position)).toEqual(expected);
        for (const event of events) {
          const written = nth(writer.log, event.position);
          expect(event).toMatchObject({ id: written.id, type: written.type, tags: written.tags, streamId });
        }
      }),
      { numRuns: runs(300) },
    );
  });

  it('scans with any limit on batches, and up to a position', async () => {
    await writeVaried(writer, 30);
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 600 }),
        fc.nat(100),
        fc.option(fc.nat(100), { nil: null }),
        fc.constantFrom(...filters),
        async (batchBytesMax, from, length, filter) => {
          const untilPosition = length === null ? null : from + length;
          const compiled = filter === null ? null : compileFilter(filter);
          const open = (next: number) => store.readAll(next, 'forwards');
          const positions: number[] = [];
          let lastExamined = from - 1;
          for await (const step of scan({
            ...wholeScan,
            open,
            store,
            from,
            untilPosition,
            filter: compiled,
            batchBytesMax,
          })) {
            if (step.batch !== null) {
              const events = await collectEvents(only(step.batch));
              positions.push(...events.map((event) => event.position));
              expect(nth(events, 0).position).toBeGreaterThan(lastExamined);
              if (events.length > 1) expect(step.batch.wire.length).toBeLessThanOrEqual(batchBytesMax);
            }
            expect(step.lastExamined).toBeGreaterThanOrEqual(lastExamined);
            lastExamined = step.lastExamined;
          }
          const end = untilPosition ?? writer.log.length;
          const expected = writer.log.slice(from, Math.max(from, end));
          expect(positions).toEqual(
            expected.filter((event) => compiled === null || matchesFilter(compiled, event)).map((e) => e.position),
          );
          if (expected.length > 0 && filter?.kind !== 'query')
            expect(lastExamined).toBe(nth(expected, expected.length - 1).position);
        },
      ),
      { numRuns: runs(200) },
    );
  });
});

async function* only<T>(value: T): AsyncGenerator<T> {
  await Promise.resolve();
  yield value;
}
