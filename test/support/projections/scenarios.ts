/**
 * The rules of server projections that keep their answers right, for faults that are planted there.
 */
import assert from 'node:assert/strict';
import { notServing, StoreError } from '../../../src/domain/errors.ts';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import { eventually } from '../eventually.ts';
import { Scene } from './scene.ts';
import { add, collected, collecting, texts } from './scripts.ts';

const EMIT = { emit: true };
const COPY = collecting('fromStream("in")', 'emit("out", "T", e.data)');
const copies = (...values: unknown[]): string[] => values.map((v) => JSON.stringify({ v }));

/**
 * A transaction loses its answer, and another arrives after a new leader has done the same work.
 */
export async function projectionsHandleOnce(): Promise<void> {
  await using scene = await Scene.open();
  const old = await scene.lead();
  await old.client.serverProjections.create('p', COPY, EMIT);
  old.intercept = async (store) => {
    old.intercept = (next) => next();
    await store();
    throw new StoreError('OUTCOME_UNKNOWN', 'the answer is lost', { reason: '' });
  };
  for (const value of [1, 2, 3]) {
    await add(old.client, 'in', value);
    await collected(old.client, 'p');
  }
  const [paused, resumed] = [Promise.withResolvers<null>(), Promise.withResolvers<null>()];
  old.intercept = (store) => {
    paused.resolve(null);
    return resumed.promise.then(store);
  };
  await add(old.client, 'in', 4);
  await paused.promise;
  const { client } = await scene.lead();
  await collected(client, 'p');
  resumed.resolve(null);
  assert.deepEqual(await collected(old.client, 'p'), [1, 2, 3, 4]);
  assert.deepEqual(await texts(client, 'out'), copies(1, 2, 3, 4));
}

/** More output than one transaction takes, so that rounds overlap with commits. */
export async function projectionsCatchUp(): Promise<void> {
  await using scene = await Scene.open();
  const leader = await scene.lead();
  const { client } = leader;
  const values = Array.from({ length: 1300 }, (_, n) => n);
  await add(client, 'in', ...values);
  let transactions = 0;
  leader.intercept = async (store) => {
    // The next round gets its states before this transaction is stored. The first one is refused.
    await yieldToEventLoop();
    if (++transactions === 2) throw notServing('the store is busy');
    return store();
  };
  const script = 'fromStream("in").when({ $init: () => ({ v: 0 }), added(s) { emit("out", "T", { v: s.v++ }) } })';
  await client.serverProjections.create('p', script, EMIT);
  await collected(client, 'p');
  assert.deepEqual(await texts(client, 'out'), copies(...values));
}

/** Two projections answer every event, including those of each other. */
export async function projectionsComeToRest(): Promise<void> {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  for (const name of ['a', 'b']) {
    await client.serverProjections.create(
      name,
      collecting('fromAll()', `emit("out", "T", { v: e.data.v + "${name}" })`),
      EMIT,
    );
  }
  await add(client, 'in', '');
  const catchUp = async (): Promise<number> => {
    for (const name of ['a', 'b', 'a', 'b']) await collected(client, name);
    return scene.store.appliedEnd;
  };
  assert.equal(await catchUp(), await catchUp());
  assert.deepEqual((await texts(client, 'out')).sort(), copies('a', 'ab', 'b', 'ba'));
}

/** An erasure and a reset remove all derived data, and nothing else. */
export async function projectionsForget(): Promise<void> {
  await using scene = await Scene.open();
  const { client, job } = await scene.lead();
  const projections = client.serverProjections;
  await projections.create('each', `${collecting('fromStream("in").foreachStream()')}.outputState()`);
  await projections.create('copy', COPY, EMIT);
  for (const value of ['Ann Smith', 'kept']) {
    await add(client, 'in', value);
    for (const name of ['each', 'copy']) await collected(client, name);
    await client.append('out', [{ type: 'T', data: { v: 'manual' }, tags: ['$projection:copy'] }]);
  }
  await client.setStreamMetadata('$projections-each-in-result', { maxCount: 1 });
  await projections.stop('each');
  await add(client, 'in', 'later');
  await collected(client, 'copy');
  const position = await client.eraseEvents('in', [0], { reason: 'request' });
  const { signal } = new AbortController();
  await eventually('the erasure', async () => (await job.reachOf(position, signal)).pending.length === 0);
  assert.deepEqual((await projections.state('each', { partition: 'in' })).state, { all: ['kept'] });
  assert.equal(await scene.holds('Ann Smith'), true);
  await projections.reset('copy');
  assert.deepEqual(await collected(client, 'copy'), ['kept', 'later']);
  assert.deepEqual((await texts(client, 'out')).filter(Boolean), copies('manual', 'manual', 'kept', 'later'));
  assert.equal(await scene.holds('Ann Smith'), false);
}
