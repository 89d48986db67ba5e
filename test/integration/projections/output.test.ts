// What counts as the output of a server projection, what it contains, and how it is erased.
import { expect, it } from 'vitest';
import { Scene } from '../../support/projections/scene.ts';
import { add, collected, collecting, texts } from '../../support/projections/scripts.ts';

const EMIT = { emit: true };

it.each(['tags', 'tags and id'])('handles and keeps an event that has copied the %s of output', async (copied) => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await client.serverProjections.create('p', collecting('fromStream("in")', 'emit("out", "T", e.data)'), EMIT);
  await add(client, 'in', 1);
  await collected(client, 'p');
  for (const { id, tags } of await client.readStream('out').toArray()) {
    await client.append('in', [{ type: 'reacted', data: { v: 2 }, tags, ...(copied === 'tags' ? {} : { id }) }]);
  }
  await client.serverProjections.reset('p');
  const state = await collected(client, 'p');
  expect(await texts(client, 'in')).toEqual(['{"v":1}', '{"v":2}']);
  expect(state).toEqual([1, 2]);
});

it('keeps the digits of large integers in emitted metadata', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const emits =
    'for (const m of [{}, { n: 9007199254740993n }, { $causedBy: 9007199254740993n }]) emit("out", "T", {}, m)';
  await client.serverProjections.create('p', collecting('fromStream("in")', emits), EMIT);
  const id = crypto.randomUUID();
  await client.append('in', [{ id, type: 'T', data: { v: 1 } }]);
  await collected(client, 'p');
  for (const members of [`"${id}"`, `"${id}","n":9007199254740993`, '9007199254740993']) {
    expect(await scene.holds(`{"$causedBy":${members}}`), members).toBe(true);
  }
});

it('passes $correlationId on to emitted events and links, unless the script sets it', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const emits = 'emit("out", "T", {}); linkTo("out", e, { n: 1 }); emit("out", "T", {}, { $correlationId: "own" })';
  await client.serverProjections.create('p', collecting('fromStream("in")', emits), EMIT);
  const ids = ['a"b', '😀'.repeat(255), 'x'.repeat(256), 7];
  for (const $correlationId of ids) {
    await client.append('in', [{ type: 'T', data: {}, metadata: Buffer.from(JSON.stringify({ $correlationId })) }]);
  }
  await collected(client, 'p');
  const found = (await client.readStream('out').toArray()).map(
    ({ metadata }) => (JSON.parse(Buffer.from(metadata).toString()) as { $correlationId?: string }).$correlationId,
  );
  expect(found).toEqual([ids[0], ids[1], undefined, undefined].flatMap((id) => [id, id, 'own']));
});

it.each(['deleted', 'tombstoned', 'truncated'])('erases the results of a partition that were %s', async (how) => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await client.serverProjections.create('p', `${collecting('fromStream("in").foreachStream()')}.outputState()`);
  await add(client, 'in', 'Ann Smith', 'kept');
  await collected(client, 'p');
  const results = '$projections-p-in-result';
  if (how === 'truncated') {
    await add(client, results, 'manual');
    await client.setStreamMetadata(results, { maxCount: 1 });
  } else {
    await client.deleteStream(results, { tombstone: how === 'tombstoned' });
  }
  await client.eraseEvents('in', [0], { reason: 'request' });
  expect(await collected(client, 'p', 'in')).toEqual(['kept']);
  expect(await scene.holds('Ann Smith')).toBe(false);
  expect(await scene.holds('manual')).toBe(how === 'truncated');
});

it('names a deleted projection for as long as its output exists', async () => {
  await using scene = await Scene.open();
  const { client, job } = await scene.lead();
  const projections = client.serverProjections;
  const named = async () => (await job.reachOf(0, new AbortController().signal)).abandoned;
  const create = async (name: string, output: string): Promise<void> => {
    await projections.create(name, collecting('fromStream("in")', `emit("${output}", "T", e.data)`), EMIT);
    await collected(client, name);
  };
  await client.append('in', [{ type: 'T', data: { v: 1 }, tags: ['$projection:clean'] }]);
  for (const name of ['clean', 'p']) await create(name, 'old');
  expect(await named()).toEqual([]);
  await projections.delete('clean', { eraseOutput: true });
  await projections.delete('p');
  await expect.poll(named).toEqual(['p']);
  await create('p', 'new');
  expect(await named()).toEqual(['p']);
  await client.eraseEvents('old', 'all', { reason: 'request' });
  expect(await named()).toEqual([]);
});
