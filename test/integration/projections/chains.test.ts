// Erasures where one server projection reads the output of another.
import { expect, it } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { limits } from '../../../src/domain/limits.ts';
import { eventually } from '../../support/eventually.ts';
import { Scene } from '../../support/projections/scene.ts';
import type { Leader } from '../../support/projections/scene.ts';
import { add, collected, collecting, inStatus, texts } from '../../support/projections/scripts.ts';

const CHAIN_MAX = limits.tagsPerEvent;
const REASON = { reason: 'request' };
const { signal } = new AbortController();

async function copy(client: GraveyarClient, name: string, from: string, to: string): Promise<void> {
  const script = collecting(`fromStream("${from}")`, `emit("${to}", "T", e.data)`);
  await client.serverProjections.create(name, script, { emit: true });
  await collected(client, name);
}

async function reset(client: GraveyarClient, name: string): Promise<void> {
  await client.serverProjections.reset(name);
  await collected(client, name);
}

async function named({ job }: Leader, position: number): Promise<readonly string[]> {
  await eventually('the erasure', async () => (await job.reachOf(position, signal)).pending.length === 0);
  return (await job.reachOf(position, signal)).holding;
}

it('names the readers that began after an erasure, in the order in which to reset them', async () => {
  await using scene = await Scene.open();
  const leader = await scene.lead();
  const { client } = leader;
  await add(client, 'in', 'Ann Smith', 'kept');
  await copy(client, 'z', 'in', 'first');
  const position = await client.eraseEvents('in', [0], REASON);
  await copy(client, 'y', 'first', 'second');
  await copy(client, 'x', 'second', 'third');
  expect(await named(leader, position)).toEqual(['z', 'y', 'x']);
  await reset(client, 'y');
  expect(await named(leader, position)).toEqual(['z', 'y', 'x']);
  for (const [index, name] of ['z', 'y', 'x'].entries()) {
    expect(await scene.holds('Ann Smith')).toBe(true);
    await reset(client, name);
    expect(await named(leader, position)).toEqual(['y', 'x'].slice(index));
  }
  expect(await scene.holds('Ann Smith')).toBe(false);
});

it('does not name a reader again for an erasure that its sources never had', async () => {
  await using scene = await Scene.open();
  const leader = await scene.lead();
  const { client } = leader;
  for (const streamId of ['in', 'other']) await add(client, streamId, 1);
  await copy(client, 'writer', 'in', 'first');
  await copy(client, 'reader', 'first', 'second');
  const position = await client.eraseEvents('other', [0], REASON);
  await reset(client, 'reader');
  expect(await named(leader, position)).toEqual([]);
});

it('names a reader of output that a deleted projection has left', async () => {
  await using scene = await Scene.open();
  const leader = await scene.lead();
  const { client } = leader;
  await add(client, 'in', 'Ann Smith');
  await copy(client, 'writer', 'in', 'first');
  await client.serverProjections.delete('writer');
  const position = await client.eraseEvents('in', [0], REASON);
  await copy(client, 'reader', 'first', 'second');
  expect(await named(leader, position)).toEqual(['reader']);
  await copy(client, 'writer', 'in', 'first');
  await reset(client, 'reader');
  expect(await named(leader, position)).toEqual(['reader']);
  await client.eraseEvents('first', 'all', REASON);
  await reset(client, 'reader');
  expect(await named(leader, position)).toEqual([]);
  expect(await scene.holds('Ann Smith')).toBe(false);
});

it('names a reader that got a result before the erasure had reached that result', async () => {
  await using scene = await Scene.open();
  const leader = await scene.lead();
  const { client } = leader;
  await add(client, 'in', 'Ann Smith', 'kept');
  await client.serverProjections.create('writer', `${collecting('fromStream("in").foreachStream()')}.outputState()`);
  await collected(client, 'writer');
  const held = Promise.withResolvers<null>();
  leader.intercept = (store, { streams }) =>
    streams[0]?.streamId.endsWith(':writer') === true ? held.promise.then(store) : store();
  const position = await client.eraseEvents('in', [0], REASON);
  const script = 'fromStream("$projections-writer-in-result").when({ Result(s, e) { s.all ??= e.data.all } })';
  await client.serverProjections.create('reader', script);
  expect(await collected(client, 'reader')).toEqual(['Ann Smith']);
  held.resolve(null);
  expect(await named(leader, position)).toEqual(['reader']);
  await collected(client, 'writer', 'in');
  await reset(client, 'reader');
  expect(await named(leader, position)).toEqual([]);
  expect(await scene.holds('Ann Smith')).toBe(false);
});

it('gives a rebuilt result the causes of the result that it replaces', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await add(client, 'mid', 0);
  await add(client, 'in', 1);
  await copy(client, 'a', 'in', 'mid');
  await client.serverProjections.create('b', `${collecting('fromStream("mid").foreachStream()')}.outputState()`);
  await collected(client, 'b');
  await client.eraseEvents('mid', [0], REASON);
  expect(await collected(client, 'b', 'mid')).toEqual([1]);
  expect((await client.readStream('$projections-b-mid-result').toArray()).at(-1)?.tags).toContain('$via:a');
});

it('says when an event has passed through too many projections', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await add(client, 'step0', 1);
  for (let n = 0; n < CHAIN_MAX; n++) await copy(client, `p${n}`, `step${n}`, `step${n + 1}`);
  expect(await texts(client, `step${CHAIN_MAX}`)).toEqual(['{"v":1}']);
  await expect(copy(client, 'more', `step${CHAIN_MAX}`, 'beyond')).rejects.toThrow('faulted');
  expect((await inStatus(client, 'more', 'faulted')).error).toContain(`a chain of ${CHAIN_MAX} server projections`);
});

it('comes to rest after an erasure in a stream into which two projections write their results', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await add(client, 's', 'Ann Smith', 'kept');
  for (const name of ['a', 'b']) {
    const script = `${collecting('fromStream("s").foreachStream()')}.outputTo("list-${name}", "{0}")`;
    await client.serverProjections.create(name, script);
  }
  const catchUp = async (): Promise<number> => {
    for (let turn = 0; turn < 6; turn++) for (const name of ['a', 'b']) await collected(client, name, 's');
    return scene.store.appliedEnd;
  };
  await catchUp();
  await client.eraseEvents('s', [0], REASON);
  expect(await catchUp()).toBe(await catchUp());
  expect(await scene.holds('Ann Smith')).toBe(false);
});
