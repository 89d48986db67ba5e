// What creations and updates cost, when they answer, and which deletions a new script gets.
import { status as Code } from '@grpc/grpc-js';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Sandbox } from '../../../src/jobs/projections/sandbox/sandbox.ts';
import { ScriptThread } from '../../../src/jobs/projections/sandbox/thread.ts';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { headers, streamsClient } from '../../support/kurrent/raw-streams.ts';
import { callMethod, encodeFields } from '../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../support/kurrent/sample-calls.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { Scene } from '../../support/projections/scene.ts';
import { add, collected, collecting, texts } from '../../support/projections/scripts.ts';

const SCRIPT = collecting('fromStream("in")');

// The thread asks for its restart as soon as 32 MiB of closed instances survive a collection.
it('closed scripts are freed without a new thread, but the growth of open scripts needs one', async () => {
  const sandbox = new Sandbox();
  onTestFinished(() => sandbox.close());
  using asked = vi.spyOn(ScriptThread.prototype, 'ask');
  const restarts = () => asked.mock.settledResults.filter((one) => one.type === 'fulfilled' && one.value.needsRestart);
  const loadLarge = (n: number) => sandbox.load(`new Uint8Array(8e6).fill(${n}); ${SCRIPT}`);
  await sandbox.load(SCRIPT);
  for (let n = 0; n < 20; n++) (await loadLarge(n)).close();
  expect(restarts()).toHaveLength(0);
  for (let n = 0; n < 6; n++) await loadLarge(n);
  expect(restarts()).toHaveLength(1);
});

it('an update loads its script only if the text or the rules differ', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const projections = client.serverProjections;
  using loads = vi.spyOn(Sandbox.prototype, 'load');
  using closes = vi.spyOn(ScriptThread.prototype, 'forget');
  await projections.create('p', SCRIPT);
  await projections.update('p', { script: SCRIPT, emit: true });
  await add(client, 'in', 1);
  expect(await collected(client, 'p')).toEqual([1]);
  expect([loads.mock.calls.length, closes.mock.calls.length]).toEqual([1, 0]);
  await projections.update('p', { kurrentRules: true });
  await projections.update('p', { script: `${SCRIPT};` });
  expect([loads.mock.calls.length, closes.mock.calls.length]).toEqual([3, 2]);
});

it('a script with a time zone is saved only under the rules of KurrentDB', async () => {
  await using scene = await Scene.open();
  const projections = (await scene.lead()).client.serverProjections;
  const script = `${SCRIPT}; new Date(0).toLocaleDateString('en', { timeZone: 'Asia/Tokyo' })`;
  await expect(projections.create('p', script)).rejects.toThrow('"timeZone"');
  await projections.create('p', SCRIPT);
  await expect(projections.update('p', { script })).rejects.toThrow('"timeZone"');
  await projections.update('p', { script, kurrentRules: true });
  await expect(projections.update('p', { kurrentRules: false })).rejects.toThrow('"timeZone"');
  await projections.update('p', { emit: true });
});

it("through KurrentDB's API, the output exists when a creation or update has answered", async () => {
  await using scene = await Scene.open();
  // The job's time stands still, so that a slow machine cannot use up the wait.
  const { client, job } = await scene.lead({ clock: { ...systemClock, monotonicMillis: () => 0 } });
  const service = await startService({ pipeline: scene.pipeline, projections: job, more: kurrentMethods });
  scene.defer(service.stop);
  const raw = streamsClient(service.address);
  const call = async (method: string, options: Fields) =>
    expect((await callMethod(raw, method, [encodeFields({ 1: options })], headers({}))).code).toBe(Code.OK);
  const linking = (target: string) => `fromStream('in').when({ added(s, e) { linkTo('${target}', e) } })`;
  await add(client, 'in', ...Array.from({ length: 300 }));

  await call('Projections/Create', { 3: { 1: 'a', 2: 1 }, 4: linking('a') });
  expect(await texts(client, 'a')).toHaveLength(300);
  // Emitting is off, so this projection is faulted until its update.
  await call('Projections/Create', { 3: { 1: 'b' }, 4: linking('b') });
  await call('Projections/Update', { 1: 'b', 2: linking('b'), 3: 1 });
  expect(await texts(client, 'b')).toHaveLength(300);
});

it('refuses an edit that another edit, or a new projection of that name, has overtaken', async () => {
  await using scene = await Scene.open();
  const first = await scene.lead();
  const [call, changed] = [{ signal: new AbortController().signal, guard: null }, { code: 'PROJECTION_CHANGED' }];
  const creation = { name: 'p', script: SCRIPT, emit: false, stopped: false, id: crypto.randomUUID() };
  await first.job.create(creation, call);
  const { etag } = await first.job.get('p', call);
  await first.job.reset('p', call);
  await first.job.stop('p', call);
  await first.job.close();

  const { client, job } = await scene.lead();
  const projections = client.serverProjections;
  const edits = await Promise.allSettled(
    [1, 2].map((n) => projections.replace('p', etag, { script: `${SCRIPT} // ${n}` })),
  );
  const saved = await projections.get('p');
  expect(edits.toSorted((a, b) => a.status.localeCompare(b.status))).toMatchObject([
    { value: saved.etag },
    { reason: changed },
  ]);
  expect(await projections.replace('p', etag, { script: saved.script }), 'a retry').toBe(saved.etag);
  await expect(projections.replace('p', '', {})).rejects.toMatchObject({ field: 'etag' });
  await expect(projections.replace('p', saved.etag, { script: '\n\n)' })).rejects.toMatchObject({ line: 3 });

  await projections.delete('p');
  await expect(projections.replace('p', saved.etag, {})).rejects.toMatchObject({ code: 'PROJECTION_NOT_FOUND' });
  await expect.poll(() => projections.list(), { timeout: 60_000 }).toEqual([]);
  await job.create(creation, call);
  await expect(projections.replace('p', etag, { reset: true })).rejects.toMatchObject(changed);
});

it('creates a deleted projection anew, also while its runner still pauses', async () => {
  await using scene = await Scene.open();
  const clock = new ManualClock();
  const { job } = await scene.lead({ clock });
  const call = { signal: new AbortController().signal, guard: null };
  const creation = { name: 'p', script: SCRIPT, emit: false, stopped: true, id: crypto.randomUUID() };
  await job.create(creation, call);
  await job.delete('p', 'output', call);
  await job.create(creation, call);
  expect(await job.list(call)).toMatchObject([{ name: 'p' }]);
});

const CLOSES = '$deleted(s) { s.all = []; emit("closed", "T", {}) }, $any';
const PLAIN = collecting('fromCategory("s").foreachStream()');
const CLOSING = PLAIN.replace('$any', CLOSES);
const OTHER_SOURCE = CLOSING.replace('"s"', '"other"');
const BY_ID = collecting('fromCategory("s").partitionBy((e) => e.streamId)');
const THEIRS = { kurrentRules: true };
const OURS = { kurrentRules: false };

it.each([
  ['adds $deleted', { script: PLAIN, ...THEIRS }, { script: CLOSING }],
  ["leaves KurrentDB's rules", { script: PLAIN, ...THEIRS }, OURS],
  ['begins to use foreachStream', { script: BY_ID, ...OURS }, { script: CLOSING }],
  ["begins to use foreachStream under KurrentDB's rules", { script: BY_ID, ...THEIRS }, { script: CLOSING }],
  ['brings a source back', { script: OTHER_SOURCE, ...OURS }, { script: CLOSING }],
])('handles only later deletions after an update that %s', async (_, first, update) => {
  await using scene = await Scene.open();
  const leader = await scene.lead();
  const streams = ['s-1', 's-2'];
  for (const streamId of streams) await add(leader.client, streamId, 1);
  const script = first.script === OTHER_SOURCE ? CLOSING : first.script;
  await leader.client.serverProjections.create('p', script, { emit: true, kurrentRules: first.kurrentRules });
  await collected(leader.client, 'p');
  await leader.client.serverProjections.update('p', first);
  for (const streamId of streams) await leader.client.deleteStream(streamId);
  await add(leader.client, 's-1', 2);
  await collected(leader.client, 'p');
  await leader.client.serverProjections.update('p', update);
  await leader.job.close();

  const { client } = await scene.lead();
  for (const streamId of streams) {
    await add(client, streamId, 3);
    const before = await collected(client, 'p', streamId);
    expect(before).toContain(1);
    await client.setStreamMetadata(streamId, { maxCount: 9 });
    expect(await collected(client, 'p', streamId)).toEqual(before);
  }
  expect(await texts(client, 'closed')).toEqual([]);

  const now = Date.now();
  await eventually('a later time', () => Date.now() > now);
  await client.serverProjections.stop('p');
  await client.deleteStream('s-1');
  await client.setStreamMetadata('s-1', { maxCount: 8 });
  await client.serverProjections.start('p');
  expect((await collected(client, 'p', 's-1')) ?? []).toEqual([]);
});

it("begins no partition for an old deletion after a change to KurrentDB's rules, until a reset", async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await add(client, 's-1', 1);
  await client.deleteStream('s-1');
  await client.serverProjections.create('p', CLOSING, { emit: true });
  await collected(client, 'p');
  await client.serverProjections.update('p', THEIRS);
  await client.setStreamMetadata('s-1', { maxCount: 9 });
  await add(client, 's-1', 2, 3);
  expect([await collected(client, 'p', 's-1'), await texts(client, 'closed')]).toEqual([[2, 3], []]);
  await client.serverProjections.reset('p');
  expect([await collected(client, 'p', 's-1'), await texts(client, 'closed')]).toEqual([[2, 3], ['{}']]);
});

it('gives a new $deleted the deletions that a stopped projection has not reached', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await add(client, 's-1', 1);
  await client.serverProjections.create('p', PLAIN, { emit: true, ...THEIRS });
  await collected(client, 'p');
  await client.serverProjections.stop('p');
  await client.deleteStream('s-1');
  await client.serverProjections.update('p', { script: CLOSING });
  await client.serverProjections.start('p');
  expect([await collected(client, 'p', 's-1'), await texts(client, 'closed')]).toEqual([[], ['{}']]);
});
