// Under KurrentDB's rules, an update that adds a source reads its history, each event once.
import { expect, it } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { ANY, checkpointPart, readProjections } from '../../../src/jobs/projections/records.ts';
import type { Checkpoint } from '../../../src/jobs/projections/records.ts';
import { defined } from '../../../src/lib/assert.ts';
import { Scene } from '../../support/projections/scene.ts';
import { add, collected, collecting, inStatus, texts } from '../../support/projections/scripts.ts';

const KURRENT = { kurrentRules: true, emit: true };
const COPYING = 'if (e.data.v === "bad") throw new Error("bad"); emit("out", "copied", e.data.v)';

/** Updates the projection `p` to another source. */
function readFrom(client: GraveyarClient, source: string): Promise<unknown> {
  return client.serverProjections.update('p', { script: collecting(source, COPYING) });
}

/** Creates `p` over `a-1`, and lets it pass the events 1 to 4 of three streams. */
async function begin(client: GraveyarClient, options = KURRENT, source = 'fromStream("a-1")'): Promise<void> {
  for (const [index, streamId] of ['a-1', 'b-1', 'a-2', 'b-1'].entries()) await add(client, streamId, index + 1);
  await client.serverProjections.create('p', collecting(source, COPYING), options);
  await collected(client, 'p');
}

it.each([
  ['fromStreams("a-1", "b-1")', [1, 2, 4, 5]],
  ['fromStream("b-1")', [1, 2, 4, 5]],
  ['fromCategories("a", "b")', [1, 2, 3, 4, 5]],
  ['fromAll()', [1, 5]],
])('reads what %s adds', async (source, expected) => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await begin(client);
  await readFrom(client, source);
  await add(client, 'b-1', 5);
  expect(await collected(client, 'p')).toEqual(expected);
  expect(await texts(client, 'out')).toEqual(expected.map(String));
});

it('goes on from its position under the default rules', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await begin(client, { ...KURRENT, kurrentRules: false });
  await readFrom(client, 'fromStreams("a-1", "b-1")');
  await add(client, 'b-1', 5);
  expect(await collected(client, 'p')).toEqual([1, 5]);
});

it('resumes a source that comes back, and forgets its sources with a reset', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await begin(client);
  await readFrom(client, 'fromStream("typo")');
  await add(client, 'a-1', 5);
  expect(await collected(client, 'p')).toEqual([1]);
  await readFrom(client, 'fromStream("a-1")');
  expect(await collected(client, 'p')).toEqual([1, 5]);
  await client.serverProjections.update('p', { script: collecting('fromStream("a-2")'), reset: true });
  expect(await collected(client, 'p')).toEqual([3]);
  await readFrom(client, 'fromCategory("a")');
  expect(await collected(client, 'p')).toEqual([3, 1, 5]);
});

it('keeps its place in the history through a fault, a failover, another update and a skip', async () => {
  await using scene = await Scene.open();
  const first = await scene.lead();
  const position = await add(first.client, 'b-1', 0, 'bad');
  await begin(first.client);
  await readFrom(first.client, 'fromStreams("a-1", "b-1")');
  expect(await inStatus(first.client, 'p', 'faulted')).toMatchObject({ position: position - 1, fault: { position } });
  await first.job.close();
  const { client } = await scene.lead();
  await readFrom(client, 'fromCategories("a", "b")');
  await client.serverProjections.skip('p', position);
  expect(await collected(client, 'p')).toEqual([1, 0, 2, 3, 4]);
  expect(await texts(client, 'out')).toEqual(['1', '0', '2', '3', '4']);
});

it('leaves the waiting history out of a partition that an erasure rebuilds', async () => {
  await using scene = await Scene.open();
  const { client } = await scene.lead();
  await begin(client, KURRENT, 'fromStream("a-1").foreachStream()');
  const position = await add(client, 'b-1', 'bad');
  await add(client, 'b-1', 5);
  await collected(client, 'p');
  await readFrom(client, 'fromStreams("a-1", "b-1").foreachStream()');
  await inStatus(client, 'p', 'faulted');
  await client.eraseEvents('b-1', [0], { reason: 'request' });
  await client.serverProjections.state('p', { partition: 'b-1' });
  await client.serverProjections.skip('p', position);
  expect(await collected(client, 'p', 'b-1')).toEqual([4, 5]);
});

// Release 0.4.0 keeps the members of a checkpoint that it does not know.
it.each([
  ['has gone on', (end: number): Partial<Checkpoint> => ({ end }), [1, 2, 3, 4]],
  ['has reset it', (end: number): Partial<Checkpoint> => ({ end, emptyAt: end }), [1, 3]],
])('handles no event twice after an older leader %s', async (_, change, expected) => {
  await using scene = await Scene.open();
  const first = await scene.lead();
  await begin(first.client);
  await first.client.serverProjections.stop('p');
  await readFrom(first.client, 'fromStreams("a-1", "b-1")');
  const end = (await add(first.client, 'b-1', 5)) + 1;
  await first.job.close();
  const { checkpoint } = defined((await readProjections(scene.store))[0], 'the projection');
  const streams = [checkpointPart('p', { ...checkpoint, ...change(end) }, ANY)];
  await scene.pipeline.append({ streams, condition: null }, new AbortController().signal);
  const { client } = await scene.lead();
  await readFrom(client, 'fromCategories("a", "b")');
  await client.serverProjections.start('p');
  expect(await collected(client, 'p')).toEqual(expected);
});
