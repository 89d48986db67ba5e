// A store with the stream index in runs reads like one with a key for each entry: at any time,
// after a crash at any write, and beside merges and deletions.
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import { DEFAULT_SHAPE } from '../../../src/storage/state/event-id-index/index-shape.ts';
import {
  FORMAT_WITHOUT_IMPORTS,
  readMeta,
  STATE_FORMAT,
  writeFirstMeta,
  writeFormat,
} from '../../../src/storage/state/state-meta.ts';
import type { KeyValue, KeyValueEntry, WriteBatch } from '../../../src/storage/key-value/key-value.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import {
  keyAfter,
  kindRange,
  streamHeadKey,
  streamIndexKey,
  streamJournalKey,
} from '../../../src/storage/state/keys.ts';
import { BULK_LIMITS, MERGE_STEP_KEYS, StreamRuns } from '../../../src/storage/state/stream-runs/stream-runs.ts';
import { encodeHead, encodeLocation } from '../../../src/storage/state/values.ts';
import { joinGroup } from '../../../src/storage/record/group.ts';
import type { StoredRecord } from '../../../src/storage/record/record.ts';
import { recordsIn, RemovedRange, stubOf } from '../../../src/storage/record/removed-records.ts';
import type { PageItem } from '../../../src/storage/record/removed-records.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { History } from '../../support/backup/histories.ts';
import { runs as cases } from '../../support/runs.ts';

type Fill = (batch: WriteBatch) => void;

const LIMITS = { bytes: 600, streams: 3, writes: 5, packEntries: 4 };
const ALL = { limit: 10_000 };
const hex = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString('hex');
const shown = (entries: readonly KeyValueEntry[]): string[] =>
  entries.map(({ key, value }) => `${hex(key)} ${hex(value)}`);

async function emptyEngine(): Promise<MemoryKeyValue> {
  const engine = new MemoryKeyValue();
  await writeFirstMeta(engine, DEFAULT_SHAPE);
  return engine;
}

/** Makes the writes of appends. `gap` revisions are left out before a record. */
function appender(): (records: readonly { stream: number; count: number; gap: number }[]) => Fill {
  const next = new Map<number, number>();
  let position = 0;
  return (records) => {
    const entries = records.flatMap(({ stream, count, gap }) => {
      const revision = (next.get(stream) ?? 0) + gap;
      next.set(stream, revision + count);
      const place = encodeLocation({ firstPosition: position, pagePosition: position, count });
      const head = encodeHead({ streamNumber: stream, lastRevision: revision + count - 1, lastPosition: position++ });
      return [[streamIndexKey(stream, revision), place] as const, [streamHeadKey(`s${stream}`), head] as const];
    });
    return (batch) => {
      for (const [key, value] of entries) batch.put(key, value);
    };
  };
}

const one = (stream: number): { stream: number; count: number; gap: number }[] => [{ stream, count: 1, gap: 0 }];
const stream = fc.nat(3);
const indexKey = fc.tuple(stream, fc.nat(24)).map(([number, revision]) => streamIndexKey(number, revision));
const headKey = stream.map((number) => streamHeadKey(`s${number}`));
const record = fc.record({ stream, count: fc.integer({ min: 1, max: 2 }), gap: fc.constantFrom(0, 0, 0, 0, 0, 2) });

function rangeOf(key: fc.Arbitrary<Uint8Array>, { gte, lt } = kindRange('streamIndex')): fc.Arbitrary<typeof INDEX> {
  const bound = (end: Uint8Array): fc.Arbitrary<Uint8Array> => fc.oneof(key, key.map(keyAfter), fc.constant(end));
  return fc.record({ gte: bound(gte), lt: bound(lt) });
}

const [INDEX, HEADS] = [kindRange('streamIndex'), kindRange('streamHead')];
const step = fc.record({
  appended: fc.array(record, { maxLength: 12 }),
  deleted: fc.option(fc.array(fc.oneof(indexKey, indexKey, headKey), { maxLength: 12 }), { freq: 2 }),
  keys: fc.array(fc.oneof(indexKey, indexKey, headKey)),
  range: fc.oneof(rangeOf(indexKey), rangeOf(indexKey), rangeOf(headKey, HEADS)),
  options: fc.record({ limit: fc.integer({ min: 1, max: 40 }), reverse: fc.boolean(), keysOnly: fc.boolean() }),
});

/** What may be left of a record. */
const LEFT: readonly ((record: StoredRecord) => PageItem)[] = [
  (whole) => whole,
  (removed) => stubOf(removed, true),
  ({ firstPosition, count, createdAt }) => RemovedRange.of(firstPosition, count, createdAt),
];

async function contentOf(keyValue: KeyValue): Promise<string> {
  return shown([...(await keyValue.scan(INDEX, ALL)), ...(await keyValue.scan(HEADS, ALL))]).join();
}

describe('a store with the stream index in runs', () => {
  it('reads like a plain one, and after a crash like a plain one before or after the write', async () => {
    const property = fc.property(fc.array(step, { size: 'medium', maxLength: 25 }), async (steps) => {
      const [engine, model, append] = [await emptyEngine(), new MemoryKeyValue(), appender()];
      const write = engine.write.bind(engine);
      let recovered: string[] = [];
      engine.write = async (fill) => {
        await write(fill);
        recovered.push(await contentOf(await StreamRuns.open(engine, 'here', LIMITS)));
      };
      const runs = await StreamRuns.open(engine, 'here', LIMITS);
      for (const { appended, deleted, keys, range, options } of steps) {
        const remove: Fill = (batch) => deleted?.forEach((key) => batch.delete(key));
        for (const fill of [append(appended), remove]) {
          const before = await contentOf(model);
          recovered = [];
          await Promise.all([runs.write(fill), model.write(fill)]);
          expect(recovered).toEqual([...recovered.slice(1).fill(before), await contentOf(model)]);
          expect((await runs.getMany(keys)).map(hex)).toEqual((await model.getMany(keys)).map(hex));
          expect(shown(await runs.scan(range, options))).toEqual(shown(await model.scan(range, options)));
        }
      }
    });
    await fc.assert(property, { numRuns: cases(300) });
  });

  it('shows each surviving entry once to a read that runs concurrently with merges and deletions', async () => {
    const property = fc.property(fc.scheduler(), fc.nat(9), fc.boolean(), async (scheduler, from, reverse) => {
      const [engine, append] = [await emptyEngine(), appender()];
      const runs = await StreamRuns.open(engine, 'here', LIMITS);
      for (let n = 0; n < 12; n++) await runs.write(append(one(0)));
      for (const name of ['scan', 'getMany', 'write'] as const) {
        const call = (engine[name] as (...args: unknown[]) => Promise<unknown>).bind(engine);
        const turn = (): Promise<unknown> => scheduler.schedule(Promise.resolve());
        const delayed = async (...args: unknown[]): Promise<unknown> =>
          turn()
            .then(() => call(...args))
            .finally(turn);
        Object.assign(engine, { [name]: delayed });
      }
      const deleted = [from, from + 1].map((revision) => streamIndexKey(0, revision));
      const surviving = Array.from({ length: 10 - from }, (_, i) => streamIndexKey(0, from + 2 + i));
      const range = { gte: streamIndexKey(0, from), lt: streamIndexKey(0, 12) };
      const writes = deleted.map((key) => runs.write((batch) => batch.delete(key)));
      const later = <T>(read: () => Promise<T>): Promise<T> => scheduler.schedule(Promise.resolve()).then(read);
      const reads = [later(() => runs.scan(range, { ...ALL, reverse })), later(() => runs.getMany(surviving))] as const;
      const [entries, values] = await scheduler.waitFor(Promise.all([...reads, ...writes, runs.write(append(one(0)))]));
      const found = entries.map(({ key }) => hex(key)).filter((key) => !deleted.map(hex).includes(key));
      expect(reverse ? found.reverse() : found).toEqual(surviving.map(hex));
      expect(values).not.toContain(null);
      expect(await scheduler.waitFor(runs.getMany(deleted))).toEqual([null, null]);
    });
    await fc.assert(property, { numRuns: cases(300) });
  });

  it('shows nothing of a write before the engine has it', async () => {
    const engine = await emptyEngine();
    const runs = await StreamRuns.open(engine, 'here');
    engine.write = () => new Promise(() => undefined);
    void runs.write(appender()(one(0)));
    await yieldToEventLoop();
    expect(await contentOf(runs)).toBe('');
  });

  it('costs the engine two keys for a stream and a run, and keeps older versions out', async () => {
    const [engine, append] = [await emptyEngine(), appender()];
    const runs = await StreamRuns.open(engine, 'here', { ...LIMITS, packEntries: 5 });
    for (let n = 0; n < 5; n++) await runs.write(append(one(0)));
    const kinds = [INDEX, HEADS, kindRange('streamJournal')];
    const counts = (): Promise<number[]> =>
      Promise.all(kinds.map(async (kind) => (await engine.scan(kind, ALL)).length));
    expect(await counts()).toEqual([0, 0, 5]);
    await runs.write(append(one(0)));
    expect(await counts()).toEqual([1, 1, 1]);
    expect((await readMeta(engine, 'here'))?.format).toBe(FORMAT_WITHOUT_IMPORTS);
  });

  it.each([
    [1, 200],
    [2, MERGE_STEP_KEYS + 200],
  ])('with %i entries a stream merges in writes of less than %i keys', async (entries, keysMax) => {
    const [engine, model, append] = [await emptyEngine(), new MemoryKeyValue(), appender()];
    const runs = await StreamRuns.open(engine, 'here', { bytes: 1 << 20, streams: 1200, writes: 999, packEntries: 32 });
    const write = engine.write.bind(engine);
    engine.write = (fill) =>
      write((batch) => {
        const counted = { put: vi.fn(batch.put.bind(batch)), delete: vi.fn(batch.delete.bind(batch)) };
        fill(counted);
        expect(counted.put.mock.calls.length + counted.delete.mock.calls.length).toBeLessThan(keysMax);
      });
    for (let first = 0; first < 1300; first += 12) {
      const fill = append(Array.from({ length: 12 * entries }, (_, n) => one(first + (n % 12))).flat());
      await Promise.all([runs.write(fill), model.write(fill)]);
    }
    expect(await engine.scan(INDEX, ALL)).toHaveLength(1200);
    expect(await contentOf(runs)).toBe(await contentOf(model));
  });

  it('goes on after a crash within a merge, although its packs grow and lose entries', async () => {
    const [engine, model, append] = [await emptyEngine(), new MemoryKeyValue(), appender()];
    let runs = await StreamRuns.open(engine, 'here');
    const both = (fill: Fill) => Promise.all([runs.write(fill), model.write(fill)]);
    await both(append(Array.from({ length: 1200 }, (_, n) => one(n % 600)).flat()));
    const write = engine.write.bind(engine);
    const remove: Fill = (batch) => batch.delete(streamIndexKey(0, 1));
    engine.write = (fill) => write(fill).then(() => Promise.reject(new Error('crash')));
    await expect(runs.write(remove)).rejects.toThrow('crash');
    engine.write = write;
    runs = await StreamRuns.open(engine, 'here');
    expect(await contentOf(runs)).toBe(await contentOf(model));
    expect(await runs.getMany([streamIndexKey(0, 2)])).toEqual([null]);
    await both(append(one(0)));
    await both(remove);
    expect(await contentOf(runs)).toBe(await contentOf(model));
  });

  it('gets the same entries from a bulk load, also after a crash, and has no journal after its flush', async () => {
    const item = fc.tuple(fc.constantFrom('a', 'ab', 'ü', 'x'.repeat(1024)), fc.constantFrom(...LEFT));
    const groups = fc.array(fc.array(item, { minLength: 1, maxLength: 40 }), { minLength: 1, maxLength: 6 });
    const property = fc.property(groups, async (wanted) => {
      const [engine, model, history] = [await emptyEngine(), new MemoryKeyValue(), new History()];
      const runs = await StreamRuns.open(engine, 'here', { ...BULK_LIMITS, bytes: 4096 });
      const states = [await EventState.open(runs), await EventState.open(model)];
      for (const records of wanted) {
        const items = records.flatMap(([streamId, left]) =>
          recordsIn(history.append(streamId).items.slice(-1)).map(left),
        );
        for (const state of states) await state.applyRecords(joinGroup(items));
        for (const one of [runs, await StreamRuns.open(engine, 'here')]) {
          expect(await contentOf(one)).toBe(await contentOf(model));
        }
      }
      await runs.flush();
      expect(await engine.scan(kindRange('streamJournal'), ALL)).toEqual([]);
      expect(await contentOf(await StreamRuns.open(engine, 'here'))).toBe(await contentOf(model));
    });
    await fc.assert(property, { numRuns: cases(50) });
  });

  it.each<[string, Fill, string]>([
    ['lacks a write', (batch) => batch.delete(streamJournalKey(0)), 'STORAGE_CORRUPT'],
    ['has a short write', (batch) => batch.put(streamJournalKey(1), Uint8Array.of(0, 17, 4)), 'STORAGE_CORRUPT'],
    ['has another kind of key', (batch) => batch.put(streamJournalKey(1), new Uint8Array(26)), 'STORAGE_CORRUPT'],
    ['is of a newer format', (batch) => writeFormat(batch, STATE_FORMAT + 1), 'STORAGE_FORMAT_TOO_NEW'],
  ])('is refused when its journal %s', async (_, damage, code) => {
    const [engine, append] = [await emptyEngine(), appender()];
    const runs = await StreamRuns.open(engine, 'here');
    for (const number of [0, 1]) await runs.write(append(one(number)));
    await engine.write(damage);
    await expect(StreamRuns.open(engine, 'here')).rejects.toMatchObject({ code });
  });
});
