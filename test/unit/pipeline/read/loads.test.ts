// What loads share, where they end, and what they keep in memory.
import { describe, expect, it, vi } from 'vitest';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { ByteBudget } from '../../../../src/lib/flow/byte-budget.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import type { AllRead, StreamRead } from '../../../../src/pipeline/event-pipeline.ts';
import { createReads } from '../../../../src/pipeline/read/create-reads.ts';
import { LOAD_BYTES_MAX, LOAD_EVENTS_MAX } from '../../../../src/storage/ports/store-reads.ts';
import { corruption } from '../../../../src/storage/record/corruption.ts';
import { INLINE_PAGE_BYTES } from '../../../../src/storage/record/page.ts';
import { BatchingReader } from '../../../../src/storage/key-value/batching-reader.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import { meterReads } from '../../../../src/storage/metered-store.ts';
import { EventState } from '../../../../src/storage/state/event-state.ts';
import { keyKinds } from '../../../../src/storage/state/keys.ts';
import { RecentHeads } from '../../../../src/storage/state/recent-heads.ts';
import { StreamRuns } from '../../../../src/storage/state/stream-runs/stream-runs.ts';
import { ANY, proposed } from '../../../support/events.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { collectEvents, decodeBatch } from '../../../support/pipeline/decoded-batch.ts';
import { guarded } from '../../../support/pipeline/load-runs.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';
import { storeWith } from '../../../support/store/store-with.ts';
import { StoreWriter } from '../../../support/store/store-writer.ts';

const { signal } = new AbortController();
const consistency = { kind: 'linearizable' } as const;
const STREAMS = Array.from({ length: 40 }, (_, n) => `s${n}`);

function whole(streamId: string, more: Partial<StreamRead> = {}): StreamRead {
  return { streamId, direction: 'forwards', fromRevision: null, limit: null, consistency, ...more };
}

/** A restarted store with three events in each of STREAMS, and whatever `write` adds. */
async function open(write: (writer: StoreWriter) => Promise<void> = () => Promise.resolve()) {
  const engine = new MemoryKeyValue();
  const keyValue = await StreamRuns.open(engine, 'memory', { bytes: 1, streams: 99, writes: 9, packEntries: 32 });
  const writer = new StoreWriter(MemoryStore.over(await EventState.open(keyValue)));
  await write(writer);
  for (let n = 0; n < 3; n++) await writer.write(...STREAMS.map((id) => ({ streamId: id, events: [{ tags: [id] }] })));
  await writer.write({ streamId: 'last', events: [{}] });
  const store = MemoryStore.over(await EventState.open(keyValue));
  const [gets, scans] = [vi.spyOn(engine, 'getMany'), vi.spyOn(engine, 'scan')];
  return { store, reads: createReads(store), gets, scans };
}

describe('concurrent loads', () => {
  it('share one read index and one multi-get for each level, and leave their heads to appends', async () => {
    const { store, reads, gets, scans } = await open();
    const waits = vi.spyOn(store, 'awaitLinearizable');
    const loaded = await Promise.all(STREAMS.map((id) => reads.loadStream(whole(id), signal)));
    const found = loaded.map((one) => (one?.batch ? decodeBatch(one.batch).map(({ streamId }) => streamId) : []));
    expect(found).toEqual(STREAMS.map((id) => [id, id, id]));
    await store.loadForDecision({ streams: new Map(STREAMS.map((id) => [id, []])) });
    expect([waits, gets, scans].map(({ mock }) => mock.calls.length)).toEqual([1, 3, 0]);
  });

  it('never join a read index that has begun', async () => {
    const { store } = await open();
    const rounds: (() => void)[] = [];
    const reads = createReads(storeWith(store, { awaitLinearizable: () => new Promise((done) => rounds.push(done)) }));
    const first = reads.loadStream(whole('s0'), signal);
    await yieldToEventLoop();
    const second = reads.loadStream(whole('s1'), signal);
    rounds[0]?.();
    await first;
    await yieldToEventLoop();
    expect([rounds.length, reads.active]).toEqual([2, 1]);
    rounds[1]?.();
    await second;
  });

  it('of jobs leave the places of applications free', async () => {
    const { store } = await open();
    const confirmed = Promise.withResolvers<undefined>();
    const slow = storeWith(store, { awaitLinearizable: () => confirmed.promise });
    const pipeline = createPipeline(slow, { read: { readsMax: 2 } });
    const ofJobs = STREAMS.map((id) => pipeline.forJobs.loadStream(whole(id), signal));
    const ofApplications = ['s0', 's1'].map((id) => pipeline.loadStream(whole(id), signal));
    await expect(pipeline.loadStream(whole('s2'), signal)).rejects.toMatchObject({ code: 'OVERLOADED' });
    confirmed.resolve(undefined);
    expect(await Promise.all([...ofJobs, ...ofApplications])).toHaveLength(STREAMS.length + 2);
    await pipeline.stop();
  });

  it('end one by one: at an abort, at the deadline, beyond the limit, and when the server stops', async () => {
    const { store } = await open();
    const clock = new ManualClock();
    const stuck = storeWith(store, { awaitLinearizable: () => new Promise(() => undefined) });
    const reads = createReads(stuck, { consistencyWaitMillis: 50, readsMax: 2 }, clock);
    const abort = new AbortController();
    const [gone, late] = [reads.loadStream(whole('s0'), abort.signal), reads.loadStream(whole('s1'), signal)];
    await expect(reads.loadStream(whole('s2'), signal)).rejects.toMatchObject({ code: 'OVERLOADED' });
    await yieldToEventLoop();
    abort.abort(new Error('gone'));
    await expect(gone).rejects.toThrow('gone');
    clock.advance(50);
    await expect(late).rejects.toMatchObject({ code: 'DEADLINE_EXCEEDED' });
    const stopped = reads.loadStream(whole('s0'), signal);
    reads.stop();
    await expect(stopped).rejects.toMatchObject({ code: 'NOT_SERVING' });
    expect(reads.active).toBe(0);
  });

  it('wait for memory, and give it back', async () => {
    const { store } = await open();
    const budget = new ByteBudget('responses', LOAD_BYTES_MAX);
    const metered = meterReads(store, budget, new ManualClock());
    const loads = Promise.all(['s0', 's1'].map((id) => metered.loadStream(whole(id))));
    expect([budget.used, budget.waiting]).toEqual([LOAD_BYTES_MAX, 1]);
    await loads;
    expect(budget.used).toBe(0);
  });

  it('do not share the damage that one of them finds', async () => {
    const engine = new MemoryKeyValue();
    vi.spyOn(engine, 'getMany').mockImplementation((keys) =>
      keys.some((key) => key[0] === 1) ? Promise.reject(corruption('a block', 'bad')) : Promise.resolve([null]),
    );
    const reader = new BatchingReader(engine, 1);
    const settled = await Promise.allSettled([1, 2].map((byte) => reader.getMany([Uint8Array.of(byte)])));
    expect(settled.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
  });
});

describe('a load', () => {
  it.each([
    ['the most events', LOAD_EVENTS_MAX, 0, true],
    ['one event more', LOAD_EVENTS_MAX + 1, 0, false],
    ['nearly the most bytes', 8, LOAD_BYTES_MAX / 8 - 200, true],
    ['more bytes', 8, LOAD_BYTES_MAX / 8, false],
    ['a large record', 1, 40_000, false],
  ])('of %s fits or is streamed', async (_, count, bytes, fits) => {
    const append = { streamId: 'x', events: [{ data: new Uint8Array(bytes) }] };
    const { reads } = await open((writer) => writer.write(...Array.from({ length: count }, () => append)));
    expect((await reads.loadStream(whole('x'), signal))?.batch?.count).toBe(fits ? count : undefined);
    expect(await collectEvents(reads.readStream(whole('x'), signal))).toHaveLength(count);
  });

  it.each([1, 10])('finds a revision inside a pack of appends with %i events', async (count) => {
    const append = { streamId: 'x', events: Array.from({ length: count }, () => ({})) };
    const { reads, scans } = await open((writer) => writer.write(...Array.from({ length: 64 }, () => append)));
    const loaded = await reads.loadStream(whole('x', { direction: 'backwards', limit: 2 }), signal);
    expect(loaded).toMatchObject({ lastRevision: 64 * count - 1, batch: { count: 2, lastRevision: 64 * count - 2 } });
    expect(scans).toHaveBeenCalledTimes(2);
  });

  it.each([
    ['forwards', null, [1, 41, 81]],
    ['forwards', 41, [41, 81]],
    ['forwards', 42, [81]],
    ['backwards', 80, [41, 1]],
  ] as const)('by a tag, %s from %s, takes one scan and one multi-get', async (direction, position, expected) => {
    const { reads, gets, scans } = await open();
    const filter = { kind: 'query', query: { items: [{ types: [], tags: ['s1'] }] } } as const;
    const from: AllRead['from'] = position === null ? null : { kind: 'position', position };
    const events = await collectEvents(reads.readAll({ direction, from, limit: null, filter, consistency }, signal));
    expect(events.map((event) => event.position)).toEqual(expected);
    expect([scans.mock.calls.length, gets.mock.calls.length]).toEqual([1, 1]);
  });
});

it('whether a load by a query fits does not reveal hidden events', async () => {
  const large = { data: new Uint8Array(LOAD_BYTES_MAX), tags: ['t'] };
  const pipeline = createPipeline((await open((writer) => writer.write({ streamId: 'x', events: [large] }))).store);
  const filter = { kind: 'query', query: { items: [{ types: [], tags: ['t'] }] } } as const;
  const read = { direction: 'forwards', from: null, limit: null, filter, consistency } as const;
  expect(await guarded(pipeline).loadAll(read, signal)).toBeNull();
  const events = [proposed(1_000_000, { type: '$metadata', data: Buffer.from('{"$acl":{"$r":["other"]}}') })];
  const streams = [{ streamId: '$$x', events, expectedVersion: ANY, change: 'set' as const }];
  await pipeline.append({ streams, condition: null }, signal);
  expect(await guarded(pipeline).loadAll(read, signal)).toEqual({ batch: null });
  await pipeline.stop();
});

describe('the condition after a load by its query', () => {
  const query = { items: [{ types: [], tags: ['s1'] }] };
  const read = { from: null, limit: null, filter: { kind: 'query', query }, consistency } as const;

  it.each(['forwards', 'backwards'] as const)(
    '%s: needs no search, and still fails where it must',
    async (direction) => {
      const { store, scans } = await open();
      const pipeline = createPipeline(store);
      let ids = 1_000_000;
      const append = (afterPosition: number): Promise<unknown> => {
        const streams = [{ streamId: 'x', events: [proposed(ids++, { tags: ['s1'] })], expectedVersion: ANY }];
        return pipeline.append({ streams, condition: { query, afterPosition } }, signal);
      };
      const failure = { code: 'APPEND_CONDITION_FAILED' };
      await pipeline.loadAll({ ...read, direction }, signal);
      await expect(append(80)).rejects.toMatchObject(failure);
      scans.mockClear();
      await append(81);
      expect(scans).not.toHaveBeenCalled();
      await expect(append(81)).rejects.toMatchObject(failure);
      await pipeline.stop();
    },
  );

  it.each([
    ['forwards', 82, 41],
    ['backwards', 80, 41],
  ] as const)('%s from %i: sees the matches that the load has left out', async (direction, position, afterPosition) => {
    const pipeline = createPipeline((await open()).store);
    await pipeline.loadAll({ ...read, direction, from: { kind: 'position', position } }, signal);
    const streams = [{ streamId: 'x', events: [proposed(1_000_000)], expectedVersion: ANY }];
    const appended = pipeline.append({ streams, condition: { query, afterPosition } }, signal);
    await expect(appended).rejects.toMatchObject({ code: 'APPEND_CONDITION_FAILED' });
    await pipeline.stop();
  });
});

describe('memory', () => {
  it.each([
    [6 * INLINE_PAGE_BYTES, 6],
    [6 * INLINE_PAGE_BYTES - 1, 3],
    [1, 3],
  ])('of %i bytes lets loads fetch %i pages at once', async (limit, pages) => {
    const { store, reads, gets } = await open();
    const budget = new ByteBudget('loads', limit);
    store.limitLoads(budget);
    const loaded = await Promise.all(STREAMS.map((id) => reads.loadStream(whole(id), signal)));
    expect(loaded.map((one) => one?.batch && decodeBatch(one.batch).length)).toEqual(STREAMS.map(() => 3));
    const fetched = gets.mock.calls.map(([keys]) => keys.filter((key) => key[0] === keyKinds.page).length);
    expect([Math.max(...fetched), budget.used]).toEqual([pages, 0]);
  });

  it('takes no head that a write has outdated while it was read', () => {
    const heads = new RecentHeads({ heads: 1, characters: 100 });
    const head = (lastRevision: number) => ({ streamNumber: 0, lastRevision, lastPosition: lastRevision });
    const { generation } = heads;
    for (const id of ['a', 'b', 'c']) heads.take(new Map([[id, head(1)]]));
    heads.learn('a', head(0), generation);
    heads.learn('c', head(0), heads.generation);
    expect([heads.get('a'), heads.get('c')]).toEqual([undefined, head(1)]);
  });
});
