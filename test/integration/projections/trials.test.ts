// A trial reports what the saved projection then does, stores nothing, and stays within its limits.
import { expect, it, vi } from 'vitest';
import { trialLimits } from '../../../src/domain/projection-trial.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { Scene } from '../../support/projections/scene.ts';
import { add, collected, collecting, inStatus } from '../../support/projections/scripts.ts';
import { TEST_SEED } from '../../support/runs.ts';
import { startSecured } from '../../support/security/secured-service.ts';
import { SeededRandom } from '../../support/seeded-random.ts';

const COUNT = 'fromAll().when({ $init: () => 0, added: (n) => n + 1 })';
/** This script names no type, so no index spares its scan. */
const SCAN = 'fromAll().when({ $any() {} })';
const EFFECTS = 'log(e.streamId); emit("out", "T", { r: Math.random(), v: e.data.v }); linkTo("links", e)';
const SHARED = `options({ biState: true }); fromCategory("in").foreachStream().when({
  $init: () => ({ n: 0 }), $initShared: () => ({ n: 0 }), $any(s) { s[0].n++; s[1].n++; return s } })`;
const DELETIONS = `fromCategory("in").foreachStream().when({
  added(s, e) { s.v = e.data.v }, $deleted(s) { s.gone = true } }).outputState()`;
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

it.each([
  ['emitted events', collecting('fromAll()', EFFECTS), false],
  ['results', `${collecting('fromCategory("in").foreachStream()', EFFECTS)}.outputState()`, false],
  [
    'filters',
    `${collecting('fromAll().partitionBy((e) => String(e.data.v))')}.filterBy((s) => s.all.length % 2).outputState()`,
    false,
  ],
  ['a shared state', SHARED, true],
  ['deletions', DELETIONS, true],
])(`agrees with the saved projection on %s (TEST_SEED=${TEST_SEED})`, async (_, script, kurrentRules) => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const projections = client.serverProjections;
  const random = new SeededRandom(TEST_SEED, 'events');
  for (const stream of ['in-0', 'in-deleted', 'in-erased', 'other']) await add(client, stream, 1, 2);
  for (const stream of ['in-0', 'in-deleted']) await client.deleteStream(stream);
  await client.eraseEvents('in-erased', [0], { reason: 'request' });
  for (let n = 0; n < 20; n++) await add(client, `in-${random.below(4)}`, random.below(5));
  await client.append('in-1', [
    { type: '$>', data: Buffer.from('1@other') },
    { type: 'added', data: Buffer.from('{"v":9007199254740993}'), contentType: 'application/json' },
  ]);
  const end = scene.store.appliedEnd;
  const options = { emit: true, kurrentRules };
  const { steps, warnings, ...report } = await projections.try('p', script, options);
  expect(report).toMatchObject({ outcome: 'complete', nextPosition: end });
  expect(steps.length).toBeGreaterThan(20);
  expect([scene.store.appliedEnd, await projections.list()]).toEqual([end, []]);

  await projections.create('p', script, options);
  for (const [partition, { state, result }] of new Map(steps.map((step) => [step.partition, step]))) {
    expect(await projections.stateJson('p', { partition, atLeast: 'end' })).toMatchObject({ state, result });
  }
  if (script === SHARED) expect(steps.at(-1)?.sharedState).toBe((await projections.stateJson('p')).state ?? 'a state');
  const output = (await client.readAll().toArray())
    .filter(({ position, streamId }) => position >= end && streamId !== '$projections-p-result')
    .map(({ streamId, type, data, metadata }) => ({ streamId, type, data: text(data), metadata: text(metadata) }));
  expect(steps.flatMap(({ emitted }) => emitted)).toEqual(output);
  const logs = steps.flatMap((step) => step.logs).slice(-20);
  expect(await projections.get('p')).toMatchObject({ handledEvents: steps.length, logs, warnings });
  expect((await projections.try('p', script, options)).steps, 'beside its saved states and output').toEqual(steps);
});

it.each([
  ['throw new Error("bad")', true],
  ['emit("out", "T", {})', false],
  ['emit("gone", "T", {})', true],
])('has the fault of the saved projection for %s, with its log', async (failing, emit) => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await add(client, 'in', 1, 2, 3);
  await add(client, 'gone', 1);
  await client.deleteStream('gone', { tombstone: true });
  const script = collecting('fromStream("in")', `log(e.data.v); if (e.data.v === 2) ${failing}`);
  const trial = await client.serverProjections.try('p', script, { emit });
  expect(await client.serverProjections.try('p', script, { emit, limit: 1 })).toMatchObject({ fault: null });
  await client.serverProjections.create('p', script, { emit });
  const { error, fault } = await inStatus(client, 'p', 'faulted');
  expect(trial).toMatchObject({
    steps: [{ logs: ['1'] }],
    outcome: 'fault',
    nextPosition: 1,
    error,
    fault,
    faultLogs: ['2'],
  });
});

it("reads and emits with the caller's rights", async () => {
  const service = await startSecured();
  const admin = service.as();
  await admin.access.setRole('shop', [{ actions: ['read', 'projection-admin'], streams: 'shop-*' }]);
  await admin.access.setUser('ann', { password: 'password of ann', roles: ['shop'] });
  const own = service.as({ username: 'ann', password: 'password of ann' }).serverProjections;
  await admin.setStreamMetadata('shop-hidden', { acl: { read: ['admin'] } });
  for (const stream of ['shop-hidden', 'payroll']) await add(admin, stream, 'secret');
  await admin.append('shop-1', [{ type: '$>', data: Buffer.from('0@payroll') }]);
  await add(admin, 'shop-1', 1, 2);
  const script = collecting('fromCategory("shop")', 'if (e.data.v === 2) emit("shop-out", "T", {})');
  await expect(own.try('other', script)).rejects.toThrow('"projection-admin"');
  await expect(own.try('shop-p', COUNT)).rejects.toThrow('the whole source');
  await expect(admin.serverProjections.try('p', collecting('fromStream("$users")'))).rejects.toThrow('system stream');
  const { steps, error } = await own.try('shop-p', script, { emit: true, limit: 2 });
  expect(steps).toMatchObject([{ state: '{"all":[1]}' }]);
  expect(error).toContain('"append" on stream "shop-out"');
});

it('bounds its steps and its report, and returns its memory', async () => {
  await using scene = await Scene.open();
  const budget = new ByteBudget('projections', 200 * MiB);
  const { client } = await scene.lead({ clock: new ManualClock(), budget });
  const projections = client.serverProjections;
  await add(client, 'in', ...Array.from({ length: 1001 }, () => 0));
  expect((await projections.try('p', COUNT)).steps).toHaveLength(100);
  expect(await projections.try('p', COUNT, { limit: 1000 })).toMatchObject({
    outcome: 'event-limit',
    nextPosition: 1000,
  });
  expect(await projections.try('p', COUNT, { limit: 1, from: 1000 })).toMatchObject({
    outcome: 'complete',
    steps: [{ state: '1' }],
  });
  expect(await projections.try('p', COUNT, { from: 1001 })).toMatchObject({ outcome: 'complete', steps: [] });
  await expect(projections.try('p', COUNT, { from: 1002 })).rejects.toMatchObject({ code: 'BEYOND_END' });
  await expect(projections.try('p', COUNT, { limit: 1001 })).rejects.toMatchObject({ field: 'limit' });
  await expect(projections.try('p', '\n)')).rejects.toMatchObject({ field: 'script', line: 2 });
  // The page of a member before 0.8.0 finds the line only in the message.
  await expect(projections.try('p', '\n)')).rejects.toThrow(/^script: line 2/);
  // Each step has this text as its state and as its result.
  const large = await projections.try('p', 'fromAll().when({ $any: () => "x".repeat(100_000) })');
  expect(large).toMatchObject({ outcome: 'size-limit', nextPosition: 6 });
  expect(budget.used).toBe(0);
});

it('bounds the bytes that it searches', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead({ clock: new ManualClock() });
  const data = Buffer.alloc(trialLimits.scannedBytes / 8);
  for (let n = 0; n < 8; n++) await client.append('in', [{ type: 'other', data }]);
  await add(client, 'in', 1);
  expect(await client.serverProjections.try('p', COUNT)).toMatchObject({ outcome: 'complete', nextPosition: 9 });
  expect(await client.serverProjections.try('p', SCAN)).toMatchObject({ outcome: 'scan-limit', nextPosition: 8 });
  expect(await client.serverProjections.try('p', SCAN, { from: 1 })).toMatchObject({ outcome: 'complete' });
});

it('ends in time amid a slow batch, and amid removed events', async () => {
  await using scene = await Scene.open();
  const clock = new ManualClock();
  const { client } = await scene.lead({ clock });
  await add(client, 'in', ...Array.from({ length: 20 }, () => 0));
  const readAll = scene.store.readAll.bind(scene.store);
  const reads = vi.spyOn(scene.store, 'readAll').mockImplementation((...given) => {
    clock.advance(trialLimits.seconds * 1000);
    return readAll(...given);
  });
  const slow = await client.serverProjections.try('p', collecting('fromAll()', 'for (let n = 0; n < 2e6; n++);'));
  expect(slow.outcome).toBe('time-limit');
  expect(slow.steps.length).toBeLessThan(10);

  reads.mockImplementation(async function* () {
    for (;;) {
      clock.advance(1000);
      yield await Promise.resolve([]);
    }
  });
  const began = clock.monotonicMillis();
  expect(await client.serverProjections.try('p', SCAN)).toMatchObject({ outcome: 'time-limit', nextPosition: 0 });
  expect(clock.monotonicMillis() - began).toBe(trialLimits.seconds * 1000);
});

it('ends a stuck script early for a projection that waits', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await client.serverProjections.create('running', collecting('fromStream("in")'));
  await add(client, 'in', 0);
  const stuck = collecting('fromAll()', 'const bytes = new Uint8Array(2e7); for (;;) bytes.fill(1)');
  const ended = new AbortController();
  const trial = client.serverProjections.try('p', stuck).finally(() => ended.abort());
  for (let count = 2; !ended.signal.aborted; count++) {
    await add(client, 'in', 0);
    expect(await collected(client, 'running')).toHaveLength(count);
  }
  expect((await trial).error).toContain('longer than 2 seconds');
});
