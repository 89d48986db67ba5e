// Reads by type prefixes, and lists of types, give what a scan gives, and read far less.
import * as fc from 'fast-check';
import { beforeAll, expect, it } from 'vitest';
import { anyPrefixPattern } from '../../../../../src/domain/query/filter.ts';
import type { Filter } from '../../../../../src/domain/query/filter.ts';
import { typeLookupOf } from '../../../../../src/domain/query/lookup.ts';
import { encodeRetention, KEEP_ALL } from '../../../../../src/domain/removal/retention.ts';
import type { Retention } from '../../../../../src/domain/removal/retention.ts';
import { createPipeline } from '../../../../../src/pipeline/create-pipeline.ts';
import type { AllRead, EventBatch } from '../../../../../src/pipeline/event-pipeline.ts';
import { listEventTypes } from '../../../../../src/pipeline/search/summaries.ts';
import { EventState } from '../../../../../src/storage/state/event-state.ts';
import { TYPES_MAX } from '../../../../../src/storage/state/read/type-reads.ts';
import { decodeBatch } from '../../../../support/pipeline/decoded-batch.ts';
import { runs } from '../../../../support/runs.ts';
import { CountingKeyValue } from '../../../../support/store/counting-key-value.ts';
import { MemoryStore } from '../../../../support/store/memory-store.ts';
import { storeWith } from '../../../../support/store/store-with.ts';
import { StoreWriter } from '../../../../support/store/store-writer.ts';
import type { Written } from '../../../../support/store/store-writer.ts';

const PAGES = 400;
const RARE = ['a', 'a\0', 'a\0b', 'a.b', 'ab', 'é', '$time'];
const ALL: AllRead = { direction: 'forwards', from: null, limit: null, filter: null, consistency: { kind: 'local' } };
const { signal } = new AbortController();
const visibility = { hidden: (ids: () => Iterable<string>) => new Set([...ids()].filter((id) => id === 'hidden')) };

const append = (streamId: string, ...types: string[]): Written => ({
  streamId,
  events: types.map((type) => ({ type })),
});
const removal = (streamId: string, retention: Partial<Retention>): Written => ({
  streamId: `$$${streamId}`,
  events: [{ type: '$metadata', metadata: encodeRetention({ ...KEEP_ALL, ...retention }) }],
});

async function open() {
  const keyValue = new CountingKeyValue();
  const store = MemoryStore.over(await EventState.open(keyValue));
  const scanning = storeWith(store, { readAll: (from, direction) => store.readAll(from, direction) });
  return {
    keyValue,
    store,
    writer: new StoreWriter(store),
    indexed: createPipeline(store),
    scan: createPipeline(scanning),
  };
}

async function eventsOf(batches: AsyncIterable<EventBatch>): Promise<string[]> {
  const events = (await Array.fromAsync(batches)).filter(({ count }) => count > 0).flatMap(decodeBatch);
  return events.map(({ type, position }) => `${type} ${position}`);
}

let scene: Awaited<ReturnType<typeof open>>;

beforeAll(async () => {
  scene = await open();
  await scene.writer.write(append('open', 'oldest'));
  for (let page = 0; page < PAGES; page += 1) {
    await scene.writer.write(append('bulk', 'x', 'y', 'x', 'y', 'x'), append('$audit', '$audit'));
    const streamId = ['open', 'hidden', 'cut', 'gone'][page / 100];
    if (streamId === undefined) continue;
    await scene.writer.write(append(streamId, ...RARE, `a-${streamId}`), append('$time', '$time'));
  }
  await scene.writer.write(
    removal('cut', { removedBelow: 3 }),
    removal('gone', { state: 'tombstoned', removedBelow: 8 }),
  );
});

it('gives what a scan gives, with any rights and removals', async () => {
  const prefix = fc.constantFrom(...RARE, 'x', '$', '$stream', 'none');
  const filters = fc.oneof(
    prefix.map((one): Filter => ({ kind: 'type-prefix', prefix: one })),
    prefix.map((one): Filter => ({ kind: 'type-prefix', prefix: one, showsTombstones: true })),
    fc.tuple(prefix, prefix).map((both): Filter => ({ kind: 'type-regex', pattern: anyPrefixPattern(both) })),
  );
  const reads = fc.record(
    {
      filter: filters,
      direction: fc.constantFrom('forwards', 'backwards'),
      from: fc.nat(scene.store.appliedEnd).map((position) => ({ kind: 'position' as const, position })),
      includeRemovals: fc.constant(true),
    },
    { requiredKeys: [] },
  );
  await fc.assert(
    fc.property(reads, fc.boolean(), fc.boolean(), fc.boolean(), async (drawn, lists, isLimited, includeSystem) => {
      const read = { ...ALL, ...drawn, includeSystem, ...(isLimited && { visibility }) };
      const [found, expected] = [scene.indexed, scene.scan].map((pipeline) =>
        eventsOf(lists ? listEventTypes(pipeline, read, signal) : pipeline.readAll(read, signal)),
      );
      expect(await found).toEqual(await expected);
    }),
    { numRuns: runs(200) },
  );
});

it.each<Partial<AllRead>>([{}, { direction: 'backwards' }, { includeRemovals: true }, { visibility }])(
  'skips most pages for a rare prefix: %o',
  async (more) => {
    scene.keyValue.entries = 0;
    const read: AllRead = { ...ALL, filter: { kind: 'type-prefix', prefix: 'a-' }, ...more };
    expect(await eventsOf(scene.indexed.readAll(read, signal))).toContain('a-open 14');
    expect(scene.keyValue.entries).toBeLessThan(PAGES / 8);
  },
);

it('passes the system events only for the first list, and finds an application that uses their type', async () => {
  const list = (): Promise<string[]> => eventsOf(listEventTypes(scene.indexed, { ...ALL, visibility }, signal));
  const first = await list();
  expect(first.map((one) => one.split(' ')[0]).sort()).toEqual([...RARE, 'a-cut', 'a-open', 'oldest', 'x', 'y'].sort());
  scene.keyValue.entries = 0;
  expect(await list()).toEqual(first);
  expect(scene.keyValue.entries).toBeLessThan(PAGES / 4);
  const position = scene.store.appliedEnd;
  await scene.writer.write(append('open', '$audit'));
  await scene.writer.write(append('$audit', '$audit'));
  for (const round of [1, 2]) expect(await list(), `round ${round}`).toEqual([`$audit ${position}`, ...first]);
});

it('does not report the position of a hidden event while it lists', async () => {
  const { writer, indexed } = await open();
  for (const streamId of ['open', 'hidden'])
    await writer.write(append(streamId, ...Array<string>(3000).fill(streamId)));
  const batches = await Array.fromAsync(listEventTypes(indexed, { ...ALL, visibility }, signal));
  expect(batches.map(({ progress }) => progress?.nextPosition)).toEqual([4095, undefined]);
});

it('leaves out the neighbours of a match, and scans for too many types', async () => {
  const { writer, store } = await open();
  const streams = async (): Promise<string[]> => {
    const chunks = await Array.fromAsync(store.readAll(0, 'forwards', '', true, [], { prefixes: ['t'] }));
    return chunks.flat().map(({ streamId }) => streamId);
  };
  await writer.write(append('many', ...Array.from({ length: TYPES_MAX }, (_, n) => `t${n}`)));
  await writer.write(append('match', 't0'), append('neighbour', 'x'));
  expect(await streams()).toEqual(['many', 'match']);
  await writer.write(append('more', 't'));
  expect(await streams()).toEqual(['many', 'match', 'neighbour', 'more']);
});

it.each(['forwards', 'backwards'] as const)('does not scan a few hundred large events %s', async (direction) => {
  const { writer, keyValue, indexed, scan } = await open();
  for (let n = 0; n < 200; n += 1) {
    const events = [{ type: n < 15 || n >= 185 ? 'rare' : 'x', data: Buffer.alloc(150_000) }];
    await writer.write({ streamId: 'large', events });
  }
  const read: AllRead = { ...ALL, direction, filter: { kind: 'type-prefix', prefix: 'r' } };
  keyValue.entries = 0;
  const found = await eventsOf(indexed.readAll(read, signal));
  expect(keyValue.entries).toBeLessThan(150);
  expect(found).toEqual(await eventsOf(scan.readAll(read, signal)));
});

it('takes only plain prefixes from a pattern', () => {
  const prefixesOf = (pattern: string) => typeLookupOf({ kind: 'type-regex', pattern })?.prefixes;
  expect(['^a', '^(a|b\\.c)$', '^(?:\\$a|b)'].map(prefixesOf)).toEqual([['a'], ['a', 'b.c'], ['$a', 'b']]);
  for (const pattern of ['a', '^', '^a|b', '^ab?', '^a.', '^\\d', '^(a|)', '^(a)?', '^(?!a)', '^(?i)a', '^(a\\|b)']) {
    expect(prefixesOf(pattern), pattern).toBeUndefined();
  }
});
