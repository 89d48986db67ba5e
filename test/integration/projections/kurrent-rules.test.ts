// What KurrentDB's rules mean for a stored projection: its results, names, warnings and upgrades.
import { expect, it } from 'vitest';
import { Scene } from '../../support/projections/scene.ts';
import { add, collected, collecting, inStatus, texts } from '../../support/projections/scripts.ts';

const KURRENT = { kurrentRules: true, emit: true };

it('writes only changed results, and keeps the partition of a deleted stream', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const script = `${collecting('fromCategory("in").foreachStream()')}.transformBy((s) => Math.max(...s.all))`;
  await add(client, 'in-1', 2, 1, 3);
  await client.serverProjections.create('theirs', script, KURRENT);
  await client.serverProjections.create('ours', script);
  const states = () => Promise.all(['theirs', 'ours'].map((name) => collected(client, name, 'in-1')));
  await states();
  await client.deleteStream('in-1');
  expect(await states()).toEqual([[2, 1, 3], undefined]);
  expect([await texts(client, '$projections-theirs-in'), await texts(client, '$projections-ours')]).toEqual([
    ['2', '3'],
    [],
  ]);
  await client.eraseStream('in-1', { reason: 'request' });
  expect(await states()).toEqual([undefined, undefined]);
});

it('keeps the shared state and the warnings for the next leader, and is named by an erasure', async () => {
  await using scene = await Scene.open();
  const first = await scene.lead();
  const script = `let n = 0; fromCategory('in').foreachStream().when({
    $initShared: () => ({ all: [] }), added([own, shared], e) { own.n = ++n; shared.all.push(e.data.v) } })`;
  await first.client.serverProjections.create('p', script, KURRENT);
  await add(first.client, 'in-1', 1, 2);
  await collected(first.client, 'p');
  await first.job.close();
  const { client, job } = await scene.lead();
  await add(client, 'in-2', 3);
  expect(await collected(client, 'p')).toEqual([1, 2, 3]);
  expect(await client.serverProjections.list()).toMatchObject([
    { warnings: [expect.stringContaining('global variable')] },
  ]);
  const position = await client.eraseStream('in-1', { reason: 'request' });
  await expect.poll(() => job.reachOf(position, new AbortController().signal)).toMatchObject({ holding: ['p'] });
  await client.serverProjections.update('p', { script: script.replace('++n', '1') });
  expect(await client.serverProjections.get('p')).toMatchObject({ kurrentRules: true, warnings: [] });
});

it('keeps a Set for the next leader, and shows only JSON to readers and to the default rules', async () => {
  await using scene = await Scene.open();
  const first = await scene.lead();
  const script = 'fromStream("in").when({ added(s, e) { s.all = [...(s.seen ??= new Set()).add(e.data.v)] } })';
  await first.client.serverProjections.create('p', script, KURRENT);
  await add(first.client, 'in', 1, 2);
  await collected(first.client, 'p');
  await first.job.close();
  const { client } = await scene.lead();
  await add(client, 'in', 1, 3);
  expect(await collected(client, 'p')).toEqual([1, 2, 3]);
  await client.serverProjections.update('p', { script: collecting('fromStream("in")'), kurrentRules: false });
  await add(client, 'in', 4);
  expect(await collected(client, 'p')).toEqual([1, 2, 3, 4]);
});

it('runs $deleted once for a stream without a state', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const script =
    'fromAll().foreachStream().when({ $init: () => ({ all: [] }), other() {}, $deleted(s) { s.all.push(0) } })';
  await client.serverProjections.create('theirs', script, KURRENT);
  await client.serverProjections.create('ours', script);
  for (const streamId of ['in', '$mine']) {
    await add(client, streamId, 1);
    await client.deleteStream(streamId);
  }
  expect(await collected(client, 'theirs', 'in')).toEqual([0]);
  await client.setStreamMetadata('in', { maxCount: 9 });
  expect(await collected(client, 'theirs', 'in')).toEqual([0]);
  expect([await collected(client, 'theirs', '$mine'), await collected(client, 'ours', 'in')]).toEqual([
    undefined,
    undefined,
  ]);
});

it('warns of events that only KurrentDB has', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const warnings = async () => (await client.serverProjections.list()).flatMap((one) => one.warnings);
  await client.serverProjections.create('all', 'fromAll()', KURRENT);
  await client.serverProjections.create('load', 'fromStream("$stats-node")');
  expect(await warnings()).toEqual([expect.stringContaining('"$stats-node" does not exist')]);
  for (const streamId of ['$stats-node', 'in']) await add(client, streamId, 1);
  await client.setStreamMetadata('in', { maxCount: 9 });
  expect(await warnings()).toEqual([expect.stringContaining('stream metadata')]);
});

it.each(['$users', '$$in', '$ce-in'])('takes more names, but does not write to %s', async (reserved) => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const [name, script] = ['$Shop+List<a,b>/#(1)', collecting('fromStream("in")', 'linkStreamTo(e.data.v, "in")')];
  await expect(client.serverProjections.create(name, script)).rejects.toThrow('is not a valid projection name');
  await expect(client.serverProjections.create('$by_category', script, KURRENT)).rejects.toThrow('is reserved');
  await client.serverProjections.create(name, script, KURRENT);
  await add(client, 'in', '$mine', reserved);
  expect((await inStatus(client, name, 'faulted')).error).toContain(`reserved stream "${reserved}"`);
  expect(await texts(client, '$mine')).toEqual(['in']);
});

it("gives results and their links the event's correlation id, and the JSON that a state of text has", async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  const script = 'fromCategory("in").foreachStream().when({ added: (s, e) => e.data.v }).outputState()';
  await client.append(
    'in-1',
    ['{"n":1}', 'no JSON'].map((v) => ({ type: 'added', data: { v }, metadata: { $correlationId: 'c' } })),
  );
  await client.serverProjections.create('theirs', script, KURRENT);
  await client.serverProjections.create('ours', script);
  await client.serverProjections.create('transformed', `${script}.transformBy((s) => s)`, KURRENT);
  const outputOf = async (name: string) => {
    await collected(client, name);
    const prefix = `$projections-${name}-`;
    const events = await client.readAll({ filter: { kind: 'stream-prefix', prefix } }).toArray();
    const correlated = events.filter(({ metadata }) => Buffer.from(metadata).includes('"$correlationId":"c"'));
    return [correlated.length, ...(await texts(client, `${prefix}in-1`))];
  };
  expect(await Promise.all(['theirs', 'ours', 'transformed'].map(outputOf))).toEqual([
    [4, '{"n":1}', '"no JSON"'],
    [0, JSON.stringify('{"n":1}'), '"no JSON"'],
    [4, JSON.stringify('{"n":1}'), '"no JSON"'],
  ]);
});
