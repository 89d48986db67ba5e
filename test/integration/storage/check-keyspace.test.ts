// The check of a keyspace accepts whatever a crash can leave, and finds planted damage.
import { randomBytes } from 'node:crypto';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ConcurrencyLimit } from '../../../src/lib/flow/concurrency-limit.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { checkKeyspace } from '../../../src/storage/cql/check/check-keyspace.ts';
import type { KeyspaceReport } from '../../../src/storage/cql/check/check-keyspace.ts';
import type { CqlTables } from '../../../src/storage/cql/control-table.ts';
import { KeyWriter } from '../../../src/storage/cql/keys/key-writer.ts';
import { idTreeOf } from '../../../src/storage/cql/keys/layout.ts';
import type { CqlStore } from '../../../src/storage/cql/server/cql-store.ts';
import { writeProgress } from '../../../src/storage/cql/progress.ts';
import type { Ask } from '../../../src/storage/cql/until-answered.ts';
import * as keys from '../../../src/storage/state/keys.ts';
import { encodeHead, encodeLocation } from '../../../src/storage/state/values.ts';
import { EAGER, openPatientStore, untilRemoved } from '../../support/cql/cql-subjects.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { RemovingNode } from '../../support/cql/removing-nodes.ts';
import { ANY, proposed } from '../../support/events.ts';
import { appendOfStep } from '../../support/store/life-steps.ts';
import type { LifeStep } from '../../support/store/life-steps.ts';

const { signal } = new AbortController();
const ask: Ask = (work) => work();
const LATE = 1_000_000;
const append = (name: string, count = 3): LifeStep => ({ kind: 'append', name, count, expected: 'any', alone: false });
const HISTORY: readonly LifeStep[] = [
  ...['kept', 'kept', 'large', 'deleted', 'ended', 'ended', 'erased', 'cut', 'cut'].map((name) => append(name)),
  { kind: 'metadata', name: 'cut', maxCount: null, maxAgeSeconds: null, truncateBefore: 4 },
  { kind: 'soft', name: 'deleted', expected: 'any' },
  { kind: 'tombstone', name: 'ended', expected: 'any' },
  { kind: 'erase', name: 'erased', from: 1, count: 1, expected: 'any' },
  { kind: 'erase', name: 'large', from: 0, count: 1, expected: 'any' },
];

function check(tables: CqlTables): Promise<KeyspaceReport> {
  return checkKeyspace(tables, ask, 'shop', () => undefined);
}

async function open(tables: CqlTables): Promise<CqlStore> {
  const idShape = { runBits: 2, bucketBits: 1, mergeBits: 1 };
  const store = await openPatientStore(tables, 1, { ...EAGER, idShape });
  onTestFinished(() => store.close());
  await store.grant(signal);
  return store;
}

/** Plays the history, waits until all of it is erased and reclaimed, and stops the server. */
async function live(tables: CqlTables): Promise<void> {
  const store = await open(tables);
  const pipeline = createPipeline(store);
  for (const [i, step] of HISTORY.entries()) {
    const ids = Array.from({ length: step.kind === 'append' ? step.count : 1 }, (_, n) => 10 * i + n);
    const data = randomBytes(step.name === 'large' ? 20_000 : 10);
    const eventOf = (id: number) => proposed(id, step.kind === 'append' ? { data, tags: [`tag-${id}`] } : {});
    await pipeline.append(appendOfStep(step, ids, eventOf), signal);
  }
  await untilRemoved(store);
  await pipeline.stop();
  await store.close();
}

it('accepts the gaps and the reused ids of a stream that forgets removed ids', async () => {
  const tables = memoryTables();
  const store = await open(tables);
  const pipeline = createPipeline(store);
  const data = Buffer.from('{"$maxCount":1,"$forgetRemovedIds":true}');
  const events = [proposed(9, { type: '$metadata', data })];
  const change = { streamId: '$$s', events, expectedVersion: { kind: 'any' }, change: 'set' } as const;
  await pipeline.append({ streams: [change], condition: null }, signal);
  for (const id of [1, 2, 1, 2, 1]) await pipeline.append(appendOfStep(append('s', 1), [id]), signal);
  await untilRemoved(store);
  await pipeline.stop();
  await store.close();
  expect(await check(tables)).toMatchObject({ problems: [], events: 6, records: 3 });
});

it.each([2, 3] as const)('accepts schema %i after a crash before any write, or within it', async (schema) => {
  const tables = memoryTables(schema);
  const crashed = { ...tables, control: Object.create(null) as CqlTables['control'] };
  crashed.control.read = () => tables.control.read();
  crashed.control.nodes = () => Promise.resolve([]);
  const reports: KeyspaceReport[] = [];
  const turns = new ConcurrencyLimit(1);
  const checked = <T>(write: () => Promise<T>): Promise<T> =>
    turns.run(() =>
      check(crashed)
        .then((report) => reports.push(report))
        .then(write),
    );
  const watched = <T extends object>(table: T): T =>
    new Proxy(table, {
      get: (target, name) => {
        const method: unknown = Reflect.get(target, name, target);
        if (typeof method !== 'function') return method;
        const call = (...args: unknown[]) => Reflect.apply(method, target, args) as Promise<unknown>;
        if (!/^(write|drop|swap|rewrite|addChunk|emptyChunk)$/.test(String(name))) return call;
        return async (first: unknown, ...rest: unknown[]) => {
          if (Array.isArray(first))
            await checked(() =>
              call(
                first.filter((_, i) => i % 2 === 1),
                ...rest,
              ),
            );
          return checked(() => call(first, ...rest));
        };
      },
    });
  await live({ ...tables, log: watched(tables.log), state: watched(tables.state) });
  expect(reports.length).toBeGreaterThan(50);
  expect(reports.flatMap(({ problems }) => problems)).toEqual([]);
  expect(await check(tables)).toMatchObject({ clean: true, events: 32, removedEvents: 12, streams: 10 });
});

it.each([2, 3] as const)(
  'reads, erases, reclaims and accepts streams that skip revisions, in schema %i',
  async (schema) => {
    const tables = memoryTables(schema);
    const node = await RemovingNode.open(tables, 'leader');
    const follower = await RemovingNode.open(tables, 'follower');
    const streams = [7, 1_000_000, 1_000_001].flatMap((firstRevision) =>
      ['kept', 'erased', 'deleted'].map((streamId) => {
        const events = [proposed(firstRevision, { data: Buffer.from(String(firstRevision)) })];
        return { streamId, firstRevision, events, expectedVersion: ANY };
      }),
    );
    await node.pipeline.appendSequence({ streams }, signal);
    await node.delete('deleted');
    await node.untilErased(await node.erase('erased'));
    await untilRemoved(node.store);
    expect(await follower.texts('kept')).toEqual(['1000000', '1000001']);
    expect(await follower.texts('erased')).toEqual(['', '']);
    await follower.close();
    await node.close();
    expect(await check(tables)).toMatchObject({ problems: [], events: 17 });
  },
);

type Plant = (tables: CqlTables, writer: KeyWriter) => unknown;
const lose =
  (key: Uint8Array): Plant =>
  (_, writer) =>
    writer.delete([key], LATE);
const put =
  (key: Uint8Array, value: Uint8Array): Plant =>
  (_, writer) =>
    writer.put([{ key, value }], LATE, null);
const HEAD = { streamNumber: 0, lastRevision: 2, lastPosition: 2 };

/** Makes the log's first row look like this. Null: it is lost. */
function firstRow(change: (data: Uint8Array) => Uint8Array | null): Plant {
  return ({ log }) => {
    const rows = log.rows.bind(log);
    log.rows = async (...range) =>
      (await rows(...range)).flatMap((row) => {
        if (row.position > 0 || row.data === null) return row;
        const data = change(row.data);
        return data === null ? [] : { ...row, data };
      });
  };
}

it.each<[string, Plant, RegExp]>([
  ['a row that is cut off', firstRow((data) => data.subarray(0, -1)), /is damaged: [^;]*$/],
  ['a lost row', firstRow(() => null), /3 events are missing/],
  ['a lost chunk', ({ log }) => (log.chunks = () => Promise.resolve([null])), /page at position 6 is damaged/],
  [
    'a lost end',
    ({ state }) => writeProgress(state, { nextPosition: 40, lastCreatedAt: 1 }),
    /have already made 40 events visible/,
  ],
  ['a lost head', lose(keys.streamHeadKey('kept')), /head of stream "kept" is missing/],
  ['an old head', put(keys.streamHeadKey('kept'), encodeHead(HEAD)), /ends at revision 2, but revision 5 exists/],
  ['a surplus head', put(keys.streamHeadKey('other'), encodeHead(HEAD)), /found 11 listed stream heads, expected 10/],
  [
    'a stream that is not listed',
    ({ state }) => state.write([{ ...idTreeOf(keys.streamHeadKey('')), row: Buffer.from('kept'), value: null }], LATE),
    /found 9 listed stream heads, expected 10/,
  ],
  ['a lost index entry', lose(keys.streamIndexKey(0, 3)), /entry of "kept" revision 3 is missing/],
  [
    'a surplus index entry',
    put(keys.streamIndexKey(0, 1), encodeLocation({ firstPosition: 1, count: 1, pagePosition: 0 })),
    /has revision 1 instead of 3/,
  ],
  ['a lost type', lose(keys.typeKey('tested', 3)), /type index entry of "tested" for page 3 is missing/],
  ['a lost tag', lose(keys.tagKey('tag-11', 3)), /tag index entry of "tag-11" for page 3 is missing/],
  ['a lost retention', lose(keys.retentionKey('cut')), /retention of stream "cut" is missing/],
  [
    'lost event ids',
    (_, writer) =>
      writer.delete(
        [0, 1, 2, 3].map((level) => keys.eventIdBucketKey(level, 0, 0)),
        LATE,
      ),
    /of the event id index is missing/,
  ],
])('finds %s', async (_, plant, finding) => {
  const tables = memoryTables();
  await live(tables);
  await plant(tables, new KeyWriter({ table: tables.state, ask }));
  const { clean, problems } = await check(tables);
  expect(clean).toBe(false);
  expect(problems.map(({ message }) => message)).toContainEqual(expect.stringMatching(finding));
});

describe('gives no report', () => {
  it('without a store, or while a server leads', async () => {
    const tables = memoryTables();
    await expect(check(tables)).rejects.toThrow('has no store');
    const store = await open(tables);
    await expect(check(tables)).rejects.toMatchObject({ code: 'STORAGE_LOCKED', details: { holder: 'node-1' } });
    await store.close();
    expect(await check(tables)).toMatchObject({ clean: true, events: 0 });
  });

  it('if a server has led meanwhile', async () => {
    const tables = memoryTables();
    await live(tables);
    let asked = 0;
    const interrupted: Ask = async (work) => {
      if (++asked === 10) await (await open(tables)).close();
      return work();
    };
    await expect(checkKeyspace(tables, interrupted, 'shop', () => undefined)).rejects.toThrow('during the check');
  });
});
