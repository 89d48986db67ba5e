// Resets and deletions that leave the old states to a sweep.
import { expect, it, vi } from 'vitest';
import { remaindersOf } from '../../../src/domain/removal/erasure-remainders.ts';
import { StoreError } from '../../../src/domain/errors.ts';
import { limits } from '../../../src/domain/limits.ts';
import { SWEEPS_MAX } from '../../../src/jobs/projections/erasing/sweeps.ts';
import { tooManyErasures } from '../../../src/domain/removal/erasure-limit.ts';
import { ERASURES_STREAM } from '../../../src/domain/removal/erasure.ts';
import { erasurePart } from '../../../src/jobs/projections/erasing/clearing.ts';
import { Sweeps } from '../../../src/jobs/projections/erasing/sweeps.ts';
import { readProjections } from '../../../src/jobs/projections/records.ts';
import { defined } from '../../../src/lib/assert.ts';
import { UNSECURED } from '../../support/consumer-groups/groups-subjects.ts';
import { eventually } from '../../support/eventually.ts';
import { Scene } from '../../support/projections/scene.ts';
import type { Leader } from '../../support/projections/scene.ts';
import { add, collected, collecting, texts } from '../../support/projections/scripts.ts';

const FEW = limits.streamsPerTransaction;
const SOURCE = 'fromStream("in").partitionBy((e) => `p${e.sequenceNumber}`)';
const SCRIPT = collecting(SOURCE, 'if (e.data.v === 1) emit("out", "T", e.data)');
const { signal } = new AbortController();

async function fold(scene: Scene, partitions = FEW + 1, script = SCRIPT): Promise<Leader> {
  const leader = await scene.lead();
  await add(leader.client, 'in', ...Array.from({ length: partitions }, (_, n) => n || 'Ann Smith'));
  await leader.client.serverProjections.create('p', script, { emit: true });
  await collected(leader.client, 'p');
  return leader;
}

/** Pending erasures fill a tenth of their memory, until the returned function is called. */
function holdSweeps({ store }: Scene): () => void {
  const spy = vi.spyOn(store, 'refuseErasure');
  spy.mockImplementation((share = 1) => (share < 0.1 ? tooManyErasures('a', 1, 1) : null));
  return () => spy.mockRestore();
}

async function sweeps({ store }: Scene): Promise<string[]> {
  return (await readProjections(store)).flatMap(({ definition }) => (definition.statesOf ? definition.name : []));
}

const swept = (scene: Scene) => eventually('the sweeps', async () => (await sweeps(scene)).length === 0);
const stateStreams = ({ store }: Scene) => store.listStreams('$graveyar-state:', null, limits.pageSize);

it.each([
  [FEW, []],
  [FEW + 1, ['p*old-1', 'p*old-2']],
])('folds %i partitions again after each reset, while the sweeps %j wait', async (partitions, expected) => {
  await using scene = await Scene.open();
  const { client } = await fold(scene, partitions);
  const projections = client.serverProjections;
  const release = holdSweeps(scene);
  for (const reset of [() => projections.reset('p'), () => projections.update('p', { reset: true })]) {
    await Promise.all([reset(), projections.update('p', {})]);
    expect(await collected(client, 'p', 'p1')).toEqual([1]);
    expect(await texts(client, 'out')).toEqual(['{"v":1}']);
  }
  expect(await sweeps(scene)).toEqual(expected);
  expect(await projections.list()).toMatchObject([{ name: 'p', status: 'running', version: 0 }]);
  await expect(projections.create('p*old-1', SCRIPT)).rejects.toThrow(/^name: /);
  release();
  await swept(scene);
  expect(await stateStreams(scene)).toHaveLength(partitions);
  expect(await collected(client, 'p', 'p1')).toEqual([1]);
});

it.each(['reset', 'delete'] as const)('is named after a %s, until the next leader has swept', async (call) => {
  await using scene = await Scene.open();
  const first = await fold(scene);
  const release = holdSweeps(scene);
  const position = await first.client.eraseEvents('in', [0], { reason: 'request' });
  await first.client.serverProjections[call]('p');
  await first.job.close();
  const { client, job } = await scene.lead();
  expect(await job.reachOf(position, signal)).toMatchObject({ holding: ['p'], sweeping: ['p'], pending: [] });
  if (call === 'delete') await client.serverProjections.create('p', SCRIPT, { emit: true });
  expect(await collected(client, 'p', 'p0')).toBeUndefined();
  expect(await scene.holds('Ann Smith')).toBe(true);
  release();
  await expect.poll(() => job.reachOf(position, signal)).toMatchObject({ holding: [], sweeping: [] });
  expect(await scene.holds('Ann Smith')).toBe(false);
});

it.each([1, FEW + 1])('lets an erasure wait for the %i states of the last deleted projection', async (partitions) => {
  await using scene = await Scene.open();
  const { client, job } = await fold(scene, partitions);
  const position = await client.eraseEvents('in', [0], { reason: 'request' });
  await client.serverProjections.delete('p');
  await swept(scene);
  await job.close();
  const next = await scene.lead();
  const newest = await scene.store.stream(ERASURES_STREAM);
  expect(await next.job.reachOf(position, signal)).toMatchObject({ holding: [], position: newest?.lastPosition });
});

it('lets an erasure wait for no later erasure in a store that never had a projection', async () => {
  await using scene = await Scene.open();
  const { client, job } = await scene.lead();
  await add(client, 'in', 1, 2);
  const position = await client.eraseEvents('in', [0], { reason: 'request' });
  await client.eraseEvents('in', [1], { reason: 'request' });
  expect(await job.reachOf(position, signal)).toMatchObject({ position });
});

it('plans no more sweeps than there can be projections', async () => {
  await using scene = await Scene.open();
  await fold(scene, 1);
  const { store, pipeline } = scene;
  const { definition, checkpoint } = defined((await readProjections(store))[0], 'the projection');
  const ended = new Sweeps({ ...UNSECURED, store, pipeline, signal: AbortSignal.abort(), discard: () => undefined });
  for (let n = 0; n < SWEEPS_MAX; n++) {
    ended.start({ ...defined(ended.plan(definition, checkpoint), 'a sweep'), revision: 0 });
  }
  expect(ended.plan(definition, checkpoint)).toBeNull();
});

it('asks for no second reset while it sweeps', () => {
  const progress = { projectionsToReset: ['a', 'b'], sweepingProjections: ['b'] };
  expect(remaindersOf(progress, []).map(({ name }) => name)).toEqual(['projection:a']);
});

it.each([2, 3, 4, 5])('handles each event once if transaction %i of a reset loses its answer', async (lost) => {
  await using scene = await Scene.open();
  const leader = await fold(scene);
  let transactions = 0;
  leader.intercept = async (store) => {
    const results = await store();
    if (++transactions === lost) throw new StoreError('OUTCOME_UNKNOWN', 'the answer is lost', { reason: '' });
    return results;
  };
  await leader.client.serverProjections.reset('p');
  await swept(scene);
  expect(await collected(leader.client, 'p', 'p1')).toEqual([1]);
  expect(await texts(leader.client, 'out')).toEqual(['{"v":1}']);
  expect(await stateStreams(scene)).toHaveLength(FEW + 1);
});

it('needs no further reset when a restore repeats an erasure of its sweep', async () => {
  await using scene = await Scene.open();
  const first = await fold(scene);
  const [old] = await stateStreams(scene);
  const release = holdSweeps(scene);
  await first.client.serverProjections.reset('p');
  await first.job.close();
  const streams = [erasurePart({ projection: 'p' }, old?.streamId ?? '', null)];
  await scene.pipeline.append({ streams, condition: null }, signal);
  release();
  const { client } = await scene.lead();
  await swept(scene);
  expect(await collected(client, 'p', 'p1')).toEqual([1]);
  expect(await stateStreams(scene)).toHaveLength(FEW + 1);
});

it('keeps the names of result streams that have a hash', async () => {
  await using scene = await Scene.open();
  const script = `${collecting(SOURCE.replace('`p', `\`${'p'.repeat(1020)}`))}.outputState()`;
  const { client } = await fold(scene, FEW + 1, script);
  const names = async () => (await texts(client, '$projections-p-result')).map((link) => link.split('@')[1]);
  const before = await names();
  await client.serverProjections.reset('p');
  await collected(client, 'p');
  expect(await names()).toEqual(before);
});

it('answers for another projection, which has no time to follow the erasures of states', async () => {
  await using scene = await Scene.open();
  const leader = await fold(scene);
  const { client } = leader;
  await add(client, 'desk', 1);
  await client.serverProjections.create('desks', collecting('fromStream("desk").foreachStream()'));
  await collected(client, 'desks');
  const held = Promise.withResolvers<null>();
  scene.defer(() => held.resolve(null));
  leader.intercept = (store, { streams }) =>
    streams[0]?.streamId.endsWith(':desks') === true ? held.promise.then(store) : store();
  await add(client, 'desk', 2);
  await client.serverProjections.delete('p');
  await swept(scene);
  const { state } = await client.serverProjections.state('desks', { partition: 'desk', deadlineMillis: 10_000 });
  expect(state).toEqual({ all: [1] });
});
