// Managing indexes, and the advice of slow searches, through the SDK, the CLI and HTTP.
import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../../../src/cli/program.ts';
import { limits } from '../../../src/client/index.ts';
import type { IndexedField, IndexStatus, Search } from '../../../src/client/index.ts';
import { diskFull } from '../../../src/domain/errors.ts';
import { BUILT_IN_INDEXES, INDEXES_STREAM } from '../../../src/domain/query/index-definition.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { IndexCatalog } from '../../../src/pipeline/system/index-catalog.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import { openCqlNode } from '../../../src/storage/cql/server/open-cql-node.ts';
import { createIndexMetrics } from '../../../src/runtime/telemetry/metrics/index-metrics.ts';
import { MetricsRegistry } from '../../../src/runtime/telemetry/metrics/metrics-registry.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { eventId } from '../../support/events.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { startSecured } from '../../support/security/secured-service.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';

const status = (name: string, state: IndexStatus['state'], more: Partial<IndexStatus> = {}): IndexStatus => ({
  ...{ name, state, source: 'data', paths: [name], types: null, reason: '', end: 0, entries: 0, bytes: 0 },
  ...BUILT_IN_INDEXES.find((one) => one.name === name),
  ...more,
});

/** Each look at this clock takes `millis`. */
function hastyClock(millis: number): Clock {
  let now = 0;
  return { ...systemClock, monotonicMillis: () => (now += millis) };
}

async function serviceWith(overrides: Partial<Store>, clock = systemClock) {
  const store = Object.assign(await MemoryStore.open(), overrides);
  const pipeline = createPipeline(store, { clock, append: { clock: systemClock } });
  onTestFinished(() => pipeline.stop());
  return serviceOfTest({ pipeline, indexes: new IndexCatalog(store, pipeline) });
}

/** Returns all that the command prints. */
async function run(address: string, line: string, clock = systemClock): Promise<string> {
  let output = '';
  const sink = (): PassThrough => new PassThrough().on('data', (chunk: Buffer) => (output += chunk.toString()));
  const terminal = { stdin: new PassThrough().end(), stdout: sink(), stderr: sink(), environment: {}, clock };
  await runProgram([...line.split(' '), '--address', address], {
    ...terminal,
    interrupted: new AbortController().signal,
  });
  return output;
}

it('stores a repeated change once, and audits each call', async () => {
  const { as, audit } = await startSecured();
  const { indexes } = as();
  for (const types of [
    ['b', 'a'],
    ['a', 'b', 'a'],
  ]) {
    await indexes.create('user', { metadata: 'user.id', types });
    await indexes.switch('category', false);
  }
  expect((await indexes.list()).indexes).toMatchObject([
    { name: 'category', state: 'off', types: null },
    { name: 'event-id' },
    { name: 'correlation' },
    { name: 'user', source: 'metadata', paths: ['user.id'], types: ['a', 'b'] },
  ]);
  await expect(indexes.create('user', { data: 'user.id' })).rejects.toThrow(
    'taken by an index of metadata user.id of a, b',
  );
  expect([await indexes.drop('user'), await indexes.drop('user')]).toEqual([true, false]);
  expect(await as().readStream(INDEXES_STREAM).toArray()).toHaveLength(3);
  expect(JSON.stringify(audit)).toMatch(/CreateIndex.*category off.*DropIndex/);
});

it('keeps all concurrent changes, up to the limit', async () => {
  const { indexes } = (await serviceOfTest()).client();
  await Promise.all(Array.from({ length: limits.fieldIndexes }, (_, n) => indexes.create(`i${n}`, { data: `k${n}` })));
  expect((await indexes.list()).indexes).toHaveLength(BUILT_IN_INDEXES.length + limits.fieldIndexes);
  await expect(indexes.create('more', { data: 'k' })).rejects.toThrow('at most 16');
  await indexes.create('i0', { data: 'k0' });
});

it('validates definitions', async () => {
  const { indexes } = (await serviceOfTest()).client();
  const [name, data] = ['n'.repeat(limits.indexNameBytes), 'p'.repeat(limits.searchKeyBytes)];
  const types = Array.from({ length: limits.indexTypes }, (_, n) => String(n).padEnd(limits.eventTypeBytes, 't'));
  await indexes.create(name, { data, types });
  for (const wrong of ['', `${name}n`, 'a:b', '-a', 'A', 'category']) {
    await expect(indexes.create(wrong, { data }), wrong).rejects.toThrow(/^name: /);
    await expect(indexes.drop(wrong), wrong).rejects.toThrow(/^name: /);
  }
  const wrongTypes = [[], [''], [...types, 'more']].map((list) => ({ data, types: list }));
  for (const field of [
    {},
    { data, metadata: data },
    { data: '' },
    { data: `${data}p` },
    { data, type: 'a' },
    ...wrongTypes,
  ]) {
    await expect(indexes.create('a', field satisfies IndexedField)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  }
  await expect(indexes.switch(name, false)).rejects.toThrow('is not a built-in index');
});

it('drops and switches off while the disk is too full for events', async () => {
  const full = diskFull({ member: 'm', path: 'data', freeBytes: 1, neededBytes: 2 });
  const { address } = await serviceWith({ refuseAppend: (_, kind) => (kind === 'events' ? full : null) });
  expect(await run(address, 'indexes create c --data c.id --type a')).toBe('created: c\n');
  expect(await run(address, 'indexes off event-id')).toBe('switched off: event-id\n');
  expect(await run(address, 'indexes list')).toMatch(/event-id .* off\n.*\nc +data c.id of a /);
  expect(await run(address, 'indexes drop c')).toBe('dropped: c\n');
  expect(await run(address, 'indexes drop c')).toBe('there is no index c\n');
});

it('builds indexes in a CQL database without a question, and accepts --yes', async () => {
  const { store, admin } = await openCqlNode(memoryTables(), { name: 'node-1', clientAddress: '' });
  await store.grant(new AbortController().signal);
  const pipeline = createPipeline(store);
  onTestFinished(() => pipeline.stop().then(() => store.close()));
  const indexes = new IndexCatalog(store, pipeline);
  const { address } = await serviceOfTest({ pipeline, indexes, cluster: { admin, forwardTls: null } });
  expect(await run(address, 'indexes create a --data a')).toBe('created: a\n');
  expect(await run(address, 'indexes on category --yes --wait')).toMatch(/ready on .+: category/);
});

it('waits for a build, unless it makes no progress', async () => {
  const states: IndexStatus['state'][] = ['building', 'ready'];
  const { address } = await serviceWith({
    indexes: () => Promise.resolve([status('a', states.shift() ?? 'paused', { reason: 'no space' })]),
  });
  expect(await run(address, 'indexes wait a')).toMatch(/^ready on/);
  expect(states).toEqual([]);
  expect(await run(address, 'indexes wait', hastyClock(300_000))).toMatch(/no progress .* paused \(0 %\): no space/);
  expect(await run(address, 'indexes wait b')).toContain('is off, or does not exist');
});

it('tells a slow search which index would help', async () => {
  const all = [
    status('category', 'ready'),
    status('event-id', 'off'),
    status('correlation', 'building'),
    status('paused', 'paused'),
    status('typed', 'ready', { types: ['t'] }),
  ];
  const service = await serviceWith({ indexes: () => Promise.resolve(all) }, hastyClock(200));
  await service.client().append('s-1', [{ type: 't', data: { a: 2 } }]);
  const data = (...key: string[]): Partial<Search> => ({ data: { key, value: 1 } });
  for (const [conditions, expected] of [
    [{ eventId: eventId(1) }, 'graveyar indexes on event-id'],
    [{ correlationId: 'c' }, 'correlation will help, but is still being built'],
    [data('paused'), 'its build is paused'],
    [data('typed'), 'typed covers only certain event types'],
    [{ ...data('typed'), types: ['t'] }, 'none'],
    [{ ...data('$a'), streamPrefix: 's-' }, "graveyar indexes create NAME --data '$a'"],
    [data('a', 'b'), 'graveyar indexes create NAME --data a --data b'],
    [{ text: 'a' }, 'No index covers text'],
    [{ text: 'a', streamPrefix: 's-' }, 'none'],
  ] as const) {
    let advice: string | undefined;
    const filter: Search = { ...conditions, kind: 'search' };
    await service
      .client()
      .readAll({ filter, onProgress: (progress) => (advice = progress.advice) })
      .toArray();
    expect(advice ?? 'none').toContain(expected);
  }
  expect(await run(service.address, 'read --data a=1', hastyClock(0))).not.toContain('index');
  expect(await run(service.address, 'read --data a=1', hastyClock(2000))).toMatch(
    /^An index .* --data a\nno event matches\n/,
  );
  const { api } = await webOfTest(service);
  expect((await api.ok<{ advice: string }>('GET /events?dataKey=a&dataValue=1')).advice).toContain('--data a');
});

it('has metrics for each index that is on', async () => {
  const metrics = new MetricsRegistry();
  const all = [status('category', 'off'), status('a', 'paused', { end: 3, bytes: 20 })];
  createIndexMetrics(metrics, { appliedEnd: 10, indexes: () => Promise.resolve(all) }, systemClock);
  expect((await metrics.registry.metrics()).match(/(?<=^graveyar_index_).*/gm)).toEqual([
    'bytes{index="a"} 20',
    'lag_positions{index="a"} 7',
    'paused{index="a"} 1',
  ]);
});
