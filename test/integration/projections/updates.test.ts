// What creating and updating a projection costs the others, and when KurrentDB's API answers.
import { status as Code } from '@grpc/grpc-js';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Sandbox } from '../../../src/jobs/projections/sandbox/sandbox.ts';
import { ScriptThread } from '../../../src/jobs/projections/sandbox/thread.ts';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { systemClock } from '../../../src/lib/clock.ts';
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
