// Server projections when something around them goes wrong. The rules that planted faults must
// break are in test/support/projections/scenarios.ts.
import { expect, it, vi } from 'vitest';
import { countEvents } from '../../../src/domain/append-size.ts';
import { diskFull, notServing } from '../../../src/domain/errors.ts';
import { limits } from '../../../src/domain/limits.ts';
import { tooManyErasures } from '../../../src/domain/removal/erasure-limit.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import { recordsIn } from '../../../src/storage/record/removed-records.ts';
import { eventsOf } from '../../../src/storage/record/stored-append.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { taskFailures } from '../../../src/runtime/telemetry/keep-trying.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { Renumbering } from '../../../src/tools/restore/renumbering.ts';
import { Scene } from '../../support/projections/scene.ts';
import { add, collected, collecting, inStatus, texts } from '../../support/projections/scripts.ts';
import { startSecured } from '../../support/security/secured-service.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';

it('stays within a transaction and a small cache, and keeps only the newest states', async () => {
  await using scene = await Scene.open();
  const leader = await scene.lead({ memory: 20_000 });
  const { client } = leader;
  let largest = 0;
  leader.intercept = (store, append) => {
    largest = Math.max(largest, countEvents(append));
    return store();
  };
  await add(client, 'in', ...Array.from({ length: 3000 }, (_, n) => n));
  const burst = 'if (e.data.v < 11) for (let n = 0; n < 1000; n++) emit("out", "T", {})';
  const script = collecting('fromStream("in").partitionBy((e) => `p${e.data.v % 1500}`)', burst);
  await client.serverProjections.create('p', script, { emit: true });
  for (const n of [0, 700, 1499]) expect(await collected(client, 'p', `p${n}`)).toEqual([n, n + 1500]);
  expect(await texts(client, 'out')).toHaveLength(11_000);
  expect(largest).toBeLessThanOrEqual(limits.eventsPerAppend);
  const filter = { kind: 'type-prefix', prefix: '$projection-' } as const;
  expect(await client.readAll({ filter, includeSystem: true }).toArray()).toHaveLength(1500 + 2);
});

it('waits for room on the disk, and shows its lag while it is stuck', async () => {
  await using scene = await Scene.open();
  const leader = await scene.lead();
  const { client } = leader;
  await client.serverProjections.create('p', collecting('fromAll()'), { stopped: true });
  await add(client, 'in', 1);
  const full = diskFull({ member: 'm', path: '/data', freeBytes: 0, neededBytes: 1 });
  const disk = vi.spyOn(scene.store, 'refuseAppend').mockImplementation((_, kind) => (kind === 'events' ? full : null));
  const failures = taskFailures().get('run a server projection') ?? 0;
  await client.serverProjections.start('p');
  expect(await inStatus(client, 'p', 'blocked')).toMatchObject({ error: full.message, handledEvents: 0 });
  expect(taskFailures().get('run a server projection')).toBeGreaterThan(failures);
  disk.mockRestore();
  await inStatus(client, 'p', 'running');

  const held = Promise.withResolvers<null>();
  leader.intercept = (store) => held.promise.then(store);
  await add(client, 'in', 2);
  await expect.poll(async () => (await leader.job.measure())[0]?.lagMillis).toBeGreaterThan(50);
  const readAll = scene.store.readAll.bind(scene.store);
  vi.spyOn(scene.store, 'readAll').mockImplementation(async function* (...range) {
    await held.promise;
    yield* readAll(...range);
  });
  // The store does not answer, so the lag grows by the time for which the scrape has waited.
  expect((await leader.job.measure())[0]?.lagMillis).toBeGreaterThan(2000);
  held.resolve(null);
  expect(await collected(client, 'p')).toEqual([1, 2]);
  expect(await leader.job.measure()).toMatchObject([{ lagMillis: 0, lagPositions: 0 }]);
});

it('has no lag after its events were removed, however long it takes to pass them', async () => {
  await using scene = await Scene.open();
  let spent = 0;
  const { client } = await scene.lead({
    clock: { ...systemClock, monotonicMillis: () => systemClock.monotonicMillis() + spent },
  });
  await client.serverProjections.create('p', collecting('fromCategory("in")'), { stopped: true });
  for (let n = 0; n < 200; n++) await add(client, 'in-1', n);
  await client.setStreamMetadata('in-1', { truncateBefore: 200 });
  await add(client, 'other', 1);
  const readAll = scene.store.readAll.bind(scene.store);
  vi.spyOn(scene.store, 'readAll').mockImplementation(async function* (...range) {
    for await (const chunk of readAll(...range)) {
      spent += 100;
      yield chunk;
    }
  });
  await expect.poll(() => client.serverProjections.get('p')).toMatchObject({ lagMillis: 0, lagPositions: 0 });
});

it('keeps the content of events out of the store and the log when a script quotes it', async () => {
  await using scene = await Scene.open();
  const warn = vi.fn<typeof silentLogger.warn>();
  const { client } = await scene.lead({ logger: { ...silentLogger, warn } });
  await add(client, 'in', 'Ann Smith', 'Ann Smith');
  const script =
    'fromAll().when({ $any(s, e) { log(e.data.v); if (e.sequenceNumber > 0) throw new Error(e.data.v) } })';
  await client.serverProjections.create('p', script);
  expect((await inStatus(client, 'p', 'faulted')).logs).toEqual(['Ann Smith']);
  await client.eraseEvents('in', 'all', { reason: 'request' });
  expect(JSON.stringify([await inStatus(client, 'p', 'running'), warn.mock.calls])).not.toContain('Ann Smith');
  expect(warn).toHaveBeenCalledOnce();
  expect(await scene.holds('Ann Smith')).toBe(false);
});

it('asks for a reset after a salvage, instead of skipping renumbered events', async () => {
  await using scene = await Scene.open();
  const old = await scene.lead();
  await add(old.client, 'in', 'lost', 'lost', 'lost');
  await add(old.client, 'in', 1);
  await old.client.serverProjections.create('p', collecting('fromAll()', 'emit("out", "T", e.data)'), { emit: true });
  await collected(old.client, 'p');
  await old.client.serverProjections.update('p', { emitFrom: 3 });
  const renumbering = new Renumbering(0, null);
  const kept = (await Array.fromAsync(scene.store.records(3))).flat().filter(({ firstPosition }) => firstPosition >= 3);
  const state = await EventState.open(new MemoryKeyValue());
  const appends = recordsIn(kept.flatMap((item) => renumbering.take(item))).map((record) => {
    const { streamId, streamNumber, firstRevision, firstPosition, createdAt } = record;
    return { streamId, streamNumber, firstRevision, firstPosition, createdAt, events: eventsOf(record) };
  });
  await state.apply([{ index: state.appliedIndex + 1, term: 1, group: encodeGroup(appends) }]);

  await using salvaged = await Scene.open(MemoryStore.over(state));
  const { client } = await salvaged.lead();
  await expect(client.serverProjections.state('p')).rejects.toThrow('needs a reset');
  await inStatus(client, 'p', 'blocked');
  await client.serverProjections.reset('p');
  expect(await collected(client, 'p')).toEqual([1]);
  expect(await texts(client, 'out')).toEqual(['{"v":1}']);
});

it("runs with its owner's current rights", async () => {
  const service = await startSecured();
  const admin = service.as();
  const grant = (...actions: string[]): Promise<void> => admin.access.setRole('shop', [{ actions, streams: 'shop-*' }]);
  await grant('read', 'projection-admin');
  await admin.access.setUser('ann', { password: 'password of ann', roles: ['shop'] });
  const own = service.as({ username: 'ann', password: 'password of ann' }).serverProjections;
  const script = collecting('fromCategory("shop").foreachStream()', 'emit("shop-out", "T", e.data)');
  await admin.serverProjections.create('secret', collecting('fromAll()'));
  for (const name of ['secret', 'missing']) await expect(own.state(name)).rejects.toThrow('"projection-read"');
  await expect(own.create('other', script)).rejects.toThrow('"projection-admin"');
  await expect(own.create('shop-p', collecting('fromAll()'))).rejects.toThrow('the whole source');
  await own.create('shop-p', script, { emit: true });
  expect(await own.list()).toMatchObject([{ name: 'shop-p', owner: 'ann' }]);

  await admin.setStreamMetadata('shop-hidden', { acl: { read: ['admin'] } });
  await add(admin, 'shop-hidden', 'hidden');
  await add(admin, 'payroll', 'linked');
  await admin.append('shop-1', [{ type: '$>', data: Buffer.from('0@payroll') }]);
  await add(admin, 'shop-1', 1, 2);
  expect((await inStatus(admin, 'shop-p', 'faulted')).error).toContain('"append" on stream "shop-out"');
  await grant('read', 'append', 'projection-admin');
  await own.start('shop-p');
  expect(await collected(admin, 'shop-p', 'shop-1')).toEqual([1, 2]);
  expect(await texts(admin, 'shop-out')).toEqual(['{"v":1}', '{"v":2}']);

  expect((await admin.serverProjections.get('shop-p')).warnings).toEqual([]);
  await admin.access.disableUser('ann');
  expect((await inStatus(admin, 'shop-p', 'blocked')).error).toContain('is disabled');
  await admin.access.enableUser('ann');
  await inStatus(admin, 'shop-p', 'running');
  await admin.access.removeUser('ann');
  expect((await inStatus(admin, 'shop-p', 'blocked')).error).toContain('was removed');
  await admin.eraseEvents('shop-1', [1], { reason: 'request' });
  await expect(admin.serverProjections.state('shop-p', { partition: 'shop-1' })).rejects.toThrow('was erased');
  await admin.serverProjections.update('shop-p', {});
  // The partition is rebuilt for the new owner, who may follow the link.
  expect(await collected(admin, 'shop-p', 'shop-1')).toEqual(['linked', 2]);
  expect((await admin.serverProjections.get('shop-p')).warnings).toEqual([
    expect.stringContaining('outside its source'),
  ]);
});

it('says that a leader has no memory for its script, and can still be deleted', async () => {
  await using scene = await Scene.open();
  const first = await scene.lead();
  await first.client.serverProjections.create('p', collecting('fromAll().foreachStream()'));
  await add(first.client, 'a', 1);
  await first.client.serverProjections.state('p', { atLeast: 'end' });
  await first.job.close();
  const { client } = await scene.lead({ budget: new ByteBudget('projections', 1) });
  await expect.poll(async () => (await client.serverProjections.get('p')).error).toContain('no room for scripts');
  await client.eraseEvents('a', [0], { reason: 'asked' });
  const reading = client.serverProjections.state('p', { partition: 'a', deadlineMillis: 20_000 });
  await expect(reading).rejects.toMatchObject({ code: 'PROJECTION_NOT_READY' });
  await client.serverProjections.delete('p');
  await expect.poll(() => client.serverProjections.list()).toEqual([]);
});

it('leaves room for the erasures of users during a reset, and keeps its place meanwhile', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await client.serverProjections.create('p', `${collecting('fromAll().foreachStream()')}.outputState()`);
  await Promise.all(Array.from({ length: limits.streamsPerTransaction + 1 }, (_, n) => add(client, `s-${n}`, n)));
  await client.serverProjections.state('p', { atLeast: 'end' });
  await client.serverProjections.stop('p');
  const listings = vi.spyOn(scene.store, 'listStreams');
  const steps = () => listings.mock.calls.filter((call) => call[2] === limits.streamsPerTransaction);
  // The first step of the reset fills nine tenths of the memory for erasures.
  const full = vi.spyOn(scene.store, 'refuseErasure').mockImplementation((share = 1) => {
    return steps().length > 0 && share < 0.9 ? tooManyErasures('a', 9, 10 * share) : null;
  });
  await client.serverProjections.reset('p');
  await expect
    .poll(() => client.serverProjections.get('p'), { timeout: 20_000 })
    .toMatchObject({ status: 'resetting', error: expect.stringContaining('not carried out') as string });
  await client.eraseEvents('s-0', [0], { reason: 'asked' });
  full.mockRestore();
  await expect.poll(() => client.serverProjections.get('p')).toMatchObject({ status: 'stopped' });
  expect(steps().filter(([, after]) => after === null)).toHaveLength(1);
});

it('emits from a position on, through a change of the leader and a reset', async () => {
  await using scene = await Scene.open();
  const first = await scene.lead();
  const projections = first.client.serverProjections;
  await add(first.client, 'out', 1);
  const emitFrom = await add(first.client, 'in', 1, 2);
  const script = `${collecting('fromStream("in")', 'emit("out", "T", e.data)')}.outputState()`;
  await projections.create('p', script, { emit: true, stopped: true });
  await expect(projections.update('p', { emitFrom: scene.store.appliedEnd + 1 })).rejects.toThrow('beyond the end');
  await projections.update('p', { emitFrom: scene.store.appliedEnd });
  await projections.update('p', { emitFrom });
  first.intercept = (store, { streams }) => (streams.length > 1 ? Promise.reject(notServing('it is busy')) : store());
  await projections.start('p');
  await first.job.close();
  const { client } = await scene.lead();
  expect(await collected(client, 'p')).toEqual([1, 2]);
  expect(await texts(client, 'out')).toEqual(['{"v":1}', '{"v":2}']);
  await client.serverProjections.reset('p');
  expect(await collected(client, 'p')).toEqual([1, 2]);
  expect(await texts(client, 'out')).toEqual(['{"v":1}', '', '{"v":2}']);
  expect(await texts(client, '$projections-p-result')).toEqual(['{"all":[1]}', '{"all":[1,2]}']);
});
