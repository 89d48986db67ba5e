// Reads whose callers go away, that reach a limit or deadline, or whose server stops.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { StoreError } from '../../../../src/domain/errors.ts';
import { createReads } from '../../../../src/pipeline/read/create-reads.ts';
import type { AllRead, StreamRead } from '../../../../src/pipeline/event-pipeline.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';
import type { Store } from '../../../../src/storage/ports/store.ts';
import { collectEvents } from '../../../support/pipeline/decoded-batch.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { storeWith } from '../../../support/store/store-with.ts';
import { StoreWriter } from '../../../support/store/store-writer.ts';
import { writeVaried } from '../../../support/store/varied-events.ts';

const never = new AbortController().signal;
const local = { kind: 'local' } as const;

let store: MemoryStore;
let writer: StoreWriter;

beforeEach(async () => {
  store = await MemoryStore.open();
  writer = new StoreWriter(store);
});

afterEach(async () => {
  await store.close();
});

/** Wraps the store to count open iterators. Its streams are streamed, however short. */
function watched(inner: Store): { store: Store; held: () => number; opened: () => number } {
  let held = 0;
  let opened = 0;
  const watch = async function* <T>(source: AsyncIterable<T>): AsyncGenerator<T> {
    held += 1;
    opened += 1;
    try {
      yield* source;
    } finally {
      held -= 1;
    }
  };
  const watching = storeWith(inner, {
    loadStream: () => Promise.resolve(null),
    readAll: (from, direction) => watch(inner.readAll(from, direction)),
    readStream: (streamId, from, direction) => watch(inner.readStream(streamId, from, direction)),
    readQuery: (query, from, direction) => watch(inner.readQuery(query, from, direction)),
  });
  return { store: watching, held: () => held, opened: () => opened };
}

async function failureOf(work: Promise<unknown>): Promise<StoreError> {
  try {
    await work;
  } catch (error) {
    return error as StoreError;
  }
  throw new Error('did not fail');
}

async function until(condition: () => boolean): Promise<void> {
  const end = Date.now() + 10_000;
  while (!condition()) {
    if (Date.now() > end) throw new Error('not in time');
    await new Promise((resolve) => setImmediate(resolve));
  }
}

const allRead: AllRead = { direction: 'forwards', from: null, limit: null, filter: null, consistency: local };
const streamRead: StreamRead = {
  streamId: 's',
  direction: 'forwards',
  fromRevision: null,
  limit: null,
  consistency: local,
};

describe('a caller that goes away', () => {
  it('releases the store at once, even without a pending request', async () => {
    await writeVaried(writer, 20);
    const { store: inner, held } = watched(store);
    const reads = createReads(inner);
    const abort = new AbortController();
    const iterator = reads.readAll(allRead, abort.signal)[Symbol.asyncIterator]();
    expect((await iterator.next()).done).toBe(false);
    expect(held()).toBe(1);
    expect(reads.active).toBe(1);
    abort.abort(new Error('gone'));
    expect(reads.active).toBe(0);
    await until(() => held() === 0);
    await expect(iterator.next()).rejects.toThrow('gone');
    expect((await iterator.next()).done).toBe(true);
  });

  it('that ends the iteration early releases the store', async () => {
    await writeVaried(writer, 20);
    const { store: inner, held } = watched(store);
    const reads = createReads(inner);
    for await (const batch of reads.readStream({ ...streamRead, streamId: 'é' }, never)) {
      expect(batch.count).toBeGreaterThan(0);
      break;
    }
    expect(held()).toBe(0);
    expect(reads.active).toBe(0);
  });

  it('is noticed in a long scan without matches, which does not block the event loop', async () => {
    await writeVaried(writer, 10);
    // The same few chunks over and over, so that the scan never ends by itself.
    let chunks = 0;
    const endless = storeWith(store, {
      readAll: async function* () {
        for (;;) {
          for await (const chunk of store.readAll(0, 'forwards')) {
            chunks += 1;
            yield chunk;
          }
        }
      },
    });
    const reads = createReads(endless);
    const abort = new AbortController();
    const filter = { kind: 'type-prefix', prefix: 'none' } as const;
    const done = collectEvents(reads.readAll({ ...allRead, filter }, abort.signal));
    const failure = failureOf(done);
    await until(() => chunks > 50);
    abort.abort(new Error('gone'));
    expect((await failure).message).toBe('gone');
    const after = chunks;
    await new Promise((resolve) => setImmediate(resolve));
    expect(chunks).toBe(after);
  });

  it('before the read begins reads nothing', async () => {
    await writeVaried(writer, 1);
    const { store: inner, opened } = watched(store);
    const reads = createReads(inner);
    const signal = AbortSignal.abort(new Error('gone'));
    expect((await failureOf(collectEvents(reads.readAll(allRead, signal)))).message).toBe('gone');
    expect(opened()).toBe(0);
  });
});

describe('limits and deadlines of reads', () => {
  it('reject with OVERLOADED exactly above the maximum number of reads', async () => {
    await writeVaried(writer, 3);
    const reads = createReads(store, { readsMax: 2 });
    const open = () => reads.readAll(allRead, never)[Symbol.asyncIterator]();
    const [first, second, third] = [open(), open(), open()];
    await first.next();
    await second.next();
    const error = await failureOf(third.next());
    expect(error).toMatchObject({ code: 'OVERLOADED', details: { queue: 'reads', limit: 2 } });
    await first.return?.();
    expect((await open().next()).done).toBe(false);
  });

  it('end the wait for a position at the deadline', async () => {
    await writeVaried(writer, 2);
    const clock = new ManualClock();
    const lagging = storeWith(store, { awaitLinearizable: () => new Promise<void>(() => undefined) });
    const reads = createReads(lagging, { consistencyWaitMillis: 100 }, clock);
    const end = store.appliedEnd;
    const at = (position: number) => reads.readAll({ ...allRead, consistency: { kind: 'at-least', position } }, never);
    expect(await collectEvents(at(end - 1))).toHaveLength(end);
    const waiting = failureOf(collectEvents(at(end)));
    clock.advance(99);
    expect(reads.active).toBe(1);
    clock.advance(1);
    expect(await waiting).toMatchObject({ code: 'DEADLINE_EXCEEDED' });
    expect(reads.active).toBe(0);
    const arrives = collectEvents(at(end));
    await writer.write({ streamId: 'x', events: [{}] });
    expect(await arrives).toHaveLength(end + 1);
  });

  it('end a linearizable read that no member confirms', async () => {
    const clock = new ManualClock();
    const stuck = storeWith(store, { awaitLinearizable: () => new Promise<void>(() => undefined) });
    const reads = createReads(stuck, { consistencyWaitMillis: 50 }, clock);
    const waiting = failureOf(
      collectEvents(reads.readAll({ ...allRead, consistency: { kind: 'linearizable' } }, never)),
    );
    clock.advance(50);
    expect(await waiting).toMatchObject({ code: 'DEADLINE_EXCEEDED' });
  });

  it('reject page sizes exactly outside the range', async () => {
    const reads = createReads(store);
    const page = (limit: number) => reads.listStreams({ prefix: '', after: null, limit, consistency: local }, never);
    expect((await page(1)).streams).toEqual([]);
    expect((await page(1000)).streams).toEqual([]);
    for (const limit of [0, 1001, 1.5, -1]) {
      expect(await failureOf(page(limit))).toMatchObject({ code: 'INVALID_ARGUMENT', details: { field: 'page_size' } });
    }
  });
});

describe('stopping', () => {
  it('ends current and later reads with NOT_SERVING, and releases the store', async () => {
    await writeVaried(writer, 20);
    const { store: inner, held } = watched(store);
    const reads = createReads(inner);
    const iterator = reads.readAll(allRead, never)[Symbol.asyncIterator]();
    await iterator.next();
    reads.stop();
    expect(reads.active).toBe(0);
    await until(() => held() === 0);
    expect(await failureOf(iterator.next())).toMatchObject({ code: 'NOT_SERVING' });
    expect(await failureOf(collectEvents(reads.readAll(allRead, never)))).toMatchObject({ code: 'NOT_SERVING' });
    const page = reads.listStreams({ prefix: '', after: null, limit: 1, consistency: local }, never);
    expect(await failureOf(page)).toMatchObject({ code: 'NOT_SERVING' });
  });
});

describe('a read of large events', () => {
  const large = { streamId: 's', events: [{ data: new Uint8Array(2 * 1024 * 1024) }, {}] };

  it.each([
    ['forwards', null, [0, 1, 2, 3, 4, 5]],
    ['forwards', 3, [0, 1, 2]],
    ['backwards', null, [5, 4, 3, 2, 1, 0]],
    ['backwards', 5, [5, 4, 3, 2, 1]],
  ] as const)('%s, limit %s: keeps no pass open between them, and ends', async (direction, limit, expected) => {
    for (let n = 0; n < 3; n++) await writer.write(large);
    const { store: inner, opened } = watched(store);
    const reads = createReads(inner);
    const all = await collectEvents(reads.readAll({ ...allRead, direction, limit }, never));
    expect(all.map(({ position }) => position)).toEqual(expected);
    expect(opened()).toBeGreaterThanOrEqual(Math.ceil(expected.length / 2));

    let count = 0;
    for await (const batch of reads.readStream({ ...streamRead, direction, limit }, never)) {
      count += batch.count;
      await writer.write({ streamId: 's', events: [{}] });
    }
    // The events that were appended during the first pass may be included, but no later ones.
    expect(count).toBeGreaterThanOrEqual(expected.length);
    expect(count).toBeLessThanOrEqual(expected.length + 2);
  });
});

describe('a read while others wait for memory', () => {
  it.each([
    ['forwards', null],
    ['forwards', 70],
    ['backwards', null],
    ['backwards', 70],
  ] as const)('%s, limit %s: keeps no pass open between chunks, and returns the same', async (direction, limit) => {
    for (let n = 0; n < 100; n++) await writer.write({ streamId: 's', events: [{}] });
    const readBoth = async (isShort: boolean): Promise<{ positions: number[]; passes: number }> => {
      const { store: inner, opened } = watched(store);
      const reads = createReads(storeWith(inner, { isShortOfMemory: () => isShort }));
      const all = await collectEvents(reads.readAll({ ...allRead, direction, limit }, never));
      const ofStream = await collectEvents(reads.readStream({ ...streamRead, direction, limit }, never));
      return { positions: [...all, ...ofStream].map(({ position }) => position), passes: opened() };
    };
    const [usual, short] = [await readBoth(false), await readBoth(true)];
    expect(usual.positions).toHaveLength(2 * (limit ?? 100));
    expect(short.positions).toEqual(usual.positions);
    expect(usual.passes).toBe(2);
    expect(short.passes).toBeGreaterThanOrEqual(10);
  });
});
