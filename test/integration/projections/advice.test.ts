// An erasure names the projections that may hold erased content, and no others.
import { randomUUID } from 'node:crypto';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { diskFull } from '../../../src/domain/errors.ts';
import { encodeFork, LINEAGE_EVENT_TYPE, LINEAGE_STREAM } from '../../../src/domain/store-identity.ts';
import { systemEvent } from '../../../src/domain/system-events.ts';
import { erasurePart } from '../../../src/jobs/projections/erasing/clearing.ts';
import { ANY, checkpointPart, readProjections } from '../../../src/jobs/projections/records.ts';
import type { Checkpoint } from '../../../src/jobs/projections/records.ts';
import { defined } from '../../../src/lib/assert.ts';
import { eventually } from '../../support/eventually.ts';
import { Scene } from '../../support/projections/scene.ts';
import type { Leader } from '../../support/projections/scene.ts';
import { add, collected, collecting, inStatus } from '../../support/projections/scripts.ts';

const WHY = { reason: 'request' };
const SOUTH = collecting('fromCategory("south")');
const { signal } = new AbortController();

async function named({ job }: Leader, erasure: number | { position: number | null }): Promise<readonly string[]> {
  const position = typeof erasure === 'number' ? erasure : defined(erasure.position, 'a position');
  await eventually('the erasure', async () => (await job.reachOf(position, signal)).pending.length === 0);
  return (await job.reachOf(position, signal)).holding;
}

/** The projection `p` has caught up with the events of two tenants. */
async function tenants(script = SOUTH) {
  const scene = await Scene.open();
  onTestFinished(() => scene.disposeAsync());
  const leader = await scene.lead();
  const { client } = leader;
  await add(client, 'north-1', 'Nia');
  await add(client, 'south-1', 'Ann', 'Ben');
  await add(client, 'south-2', 'Cyrus');
  await client.serverProjections.create('p', script, { emit: true });
  await collected(client, 'p');
  return { scene, leader, client };
}

async function reset(client: GraveyarClient): Promise<void> {
  await client.serverProjections.reset('p');
  await collected(client, 'p');
}

it('covers earlier erasures and no later ones, also for a repeat and the next leader', async () => {
  const { scene, leader, client } = await tenants();
  const ann = { data: { key: 'v', value: 'Ann' } };
  const before = await client.eraseEvents('north-1', 'all', WHY);
  await client.eraseMatching(ann, WHY);
  const last = await client.eraseStream('north-1', WHY);
  expect(await named(leader, last)).toEqual(['p']);
  expect(await named(leader, await client.eraseMatching(ann, WHY))).toEqual(['p']);
  await leader.job.close();
  const next = await scene.lead();
  expect([await named(next, last), await named(next, before)]).toEqual([['p'], []]);
  await reset(next.client);
  expect(await named(next, await client.eraseMatching(ann, WHY))).toEqual([]);
  expect(await scene.holds('Ann')).toBe(false);
});

it("names neither another tenant's projection nor its reader", async () => {
  const { leader, client } = await tenants(collecting('fromCategory("south")', 'emit("out", "T", e.data)'));
  await client.serverProjections.create('reader', collecting('fromStream("out")'));
  await collected(client, 'reader');
  expect(await named(leader, await client.eraseMatching({ streamPrefix: 'north-' }, WHY))).toEqual([]);
  expect(await named(leader, await client.eraseMatching({ streamPrefix: 'south-' }, WHY))).toEqual(['p', 'reader']);
});

it("does not name another tenant's projection that is blocked", async () => {
  const { scene, leader, client } = await tenants();
  await client.serverProjections.stop('p');
  await add(client, 'south-2', 'Dinah');
  const full = diskFull({ member: 'm', path: '/data', freeBytes: 0, neededBytes: 1 });
  vi.spyOn(scene.store, 'refuseAppend').mockImplementation((_, kind) => (kind === 'events' ? full : null));
  await client.serverProjections.start('p');
  await inStatus(client, 'p', 'blocked');
  expect(await named(leader, await client.eraseStream('north-1', WHY))).toEqual([]);
});

it('names a projection, and does not wait for it, while it cannot read the erasures', async () => {
  const { scene, leader, client } = await tenants();
  const reads = vi.spyOn(scene.store, 'readStream').mockImplementation(() => {
    throw new Error('damaged');
  });
  const position = await client.eraseStream('north-1', WHY);
  expect(await named(leader, position)).toEqual(['p']);
  reads.mockRestore();
  await eventually('the recovery', async () => (await named(leader, position)).length === 0);
});

it('asks for no second reset when the same events are erased again', async () => {
  const { leader, client } = await tenants();
  for (const revision of [0, 1]) {
    expect(await named(leader, await client.eraseEvents('south-1', [[0, revision]], WHY))).toEqual(['p']);
    await reset(client);
  }
  expect(await named(leader, await client.eraseMatching({ streamPrefix: 'south-1' }, WHY))).toEqual([]);
  expect(await named(leader, await client.eraseStream('south-1', { ...WHY, tombstone: true }))).toEqual([]);
  expect(await named(leader, await client.eraseStream('south-2', { ...WHY, tombstone: true }))).toEqual(['p']);
});

it('names a projection for events that were deleted after its reset, but not before', async () => {
  const { leader, client } = await tenants();
  await client.deleteStream('south-1');
  await reset(client);
  await client.deleteStream('south-2');
  expect(await named(leader, await client.eraseEvents('south-1', 'all', WHY))).toEqual([]);
  expect(await named(leader, await client.eraseEvents('south-2', 'all', WHY))).toEqual(['p']);
});

it('does not name a projection that got to the events only after their erasure', async () => {
  const { scene, leader, client } = await tenants();
  await client.serverProjections.stop('p');
  await add(client, 'south-1', 'Dinah', 'Ed');
  const position = await client.eraseEvents('south-1', [2], WHY);
  expect(await named(leader, position)).toEqual([]);
  await client.serverProjections.start('p');
  expect(await collected(client, 'p')).toContain('Ed');
  await leader.job.close();
  expect(await named(await scene.lead(), position)).toEqual([]);
});

it('tells by the type whether a script has got an event, unless the script was updated', async () => {
  const { leader, client } = await tenants(SOUTH.replace('$any', 'added'));
  await client.append('south-1', [{ type: 'other' }]);
  await collected(client, 'p');
  expect(await named(leader, await client.eraseEvents('south-1', [2], WHY))).toEqual([]);
  await client.serverProjections.update('p', { script: SOUTH.replace('$any', 'other') });
  expect(await named(leader, await client.eraseEvents('south-1', [0], WHY))).toEqual(['p']);
});

it.each([
  [10_000, []],
  [10_001, ['p']],
])('looks at the types of a limited number of events: %i', async (count, names) => {
  const { leader, client } = await tenants(SOUTH.replace('$any', 'added'));
  for (let left = count; left > 0; left -= 1000) {
    await client.append(
      'south-3',
      Array.from({ length: Math.min(left, 1000) }, () => ({ type: 'other' })),
    );
  }
  await collected(client, 'p');
  expect(await named(leader, await client.eraseEvents('south-3', 'all', WHY))).toEqual(names);
});

it.each([
  ['a tag, which is erased too', 'fromQuery({ items: [{ tags: ["vip"] }] })'],
  ['a link', 'fromStream("links")'],
])('names a projection that has got the event through %s', async (_, source) => {
  const { leader, client } = await tenants(collecting(source));
  await client.append('guest', [{ type: 'added', data: { v: 'Dinah' }, tags: ['vip'] }]);
  await client.append('links', [{ type: '$>', data: Buffer.from('0@guest') }]);
  expect(await collected(client, 'p')).toEqual(['Dinah']);
  expect(await named(leader, await client.eraseEvents('guest', [0], WHY))).toEqual(['p']);
});

it.each([
  ['has created the projection', () => undefined],
  ['has led for a while', (own: Checkpoint['exposure']) => own],
  ['has reset the projection', (own: Checkpoint['exposure']) => ({ ...own, emptyAt: 1, end: 2 })],
])('checks the erasures that were followed by an earlier release, which %s', async (_, exposureOf) => {
  const { scene, leader, client } = await tenants();
  await leader.job.close();
  await client.eraseStream('south-1', WHY);
  const last = await client.eraseStream('north-1', WHY);
  const { checkpoint } = defined((await readProjections(scene.store))[0], 'the projection');
  const older = { ...checkpoint, erasuresEnd: 2, exposure: exposureOf(checkpoint.exposure) } as Checkpoint;
  await scene.pipeline.append({ streams: [checkpointPart('p', older, ANY)], condition: null }, signal);
  expect(await named(await scene.lead(), last)).toEqual(['p']);
});

const EACH = collecting('fromCategory("south").foreachStream()');
const CARDS = `${EACH}.outputTo("cards", "card-{0}")`;
const CARD = 'card-south-1';
const EMITS = collecting('fromCategory("south")', 'emit(`card-${e.streamId}`, "T", e.data)');

/** Follows the advice to reset, and returns the streams that the status names then. */
async function namedStreams(leader: Leader, position: number) {
  if ((await named(leader, position)).length > 0) await reset(leader.client);
  expect(await named(leader, position)).toEqual([]);
  return (await leader.job.reachOf(position, signal)).removedOutput;
}

it.each([
  ['results', CARDS],
  ['results with keys', CARDS.replace('foreachStream()', 'partitionBy((e) => e.streamId)')],
  ['results without partitions', `${SOUTH}.outputTo("${CARD}")`],
  ['emitted events', collecting('fromStream("south-1")', `emit("${CARD}", "T", e.data)`)],
])("erases its expired %s, but nobody else's events", async (_, script) => {
  const { scene, leader, client } = await tenants(script);
  await add(client, CARD, 'not its own');
  await client.setStreamMetadata(CARD, { maxCount: 1 });
  await add(client, 'south-1', 'Dinah', 'Ed');
  await collected(client, 'p');
  expect(await namedStreams(leader, await client.eraseStream('south-1', WHY))).toEqual([]);
  const kept = await Promise.all(['Ann', 'Dinah', 'not its own'].map((text) => scene.holds(text)));
  expect(kept).toEqual([false, false, true]);
  expect(await namedStreams(leader, await client.eraseEvents('south-1', 'all', WHY))).toEqual([]);
});

it.each([
  ['foreachStream', CARDS, CARD],
  ['keys', CARDS.replace('foreachStream()', 'partitionBy((e) => e.streamId)'), CARD],
  ['no partitions', `${SOUTH}.outputState()`, '$projections-p-result'],
  ['emitted events', EMITS, CARD],
])('erases a stream of output that has no readable event left, with %s', async (_, script, streamId) => {
  const { scene, leader, client } = await tenants(script);
  await client.setStreamMetadata(streamId, { truncateBefore: 99 });
  expect(await namedStreams(leader, await client.eraseStream('south-1', WHY))).toEqual([]);
  expect(await scene.holds('Ann')).toBe(false);
});

it.each<[string, (client: GraveyarClient) => Promise<unknown>]>([
  ['is deleted', (client) => client.deleteStream(CARD)],
  ['is tombstoned', (client) => client.deleteStream(CARD, { tombstone: true })],
  ['forgets ids', (client) => client.setStreamMetadata(CARD, { truncateBefore: 2, forgetRemovedIds: true })],
])('names a result stream that %s, until its removed events are erased', async (_, remove) => {
  const { scene, leader, client } = await tenants(CARDS);
  await remove(client);
  const position = await client.eraseStream('south-1', WHY);
  const left = [{ projection: 'p', streamId: CARD, lastRevision: 1 }];
  expect(await namedStreams(leader, position)).toEqual(left);
  await reset(client);
  await client.serverProjections.delete('p', { eraseOutput: true });
  await leader.job.close();
  const next = await scene.lead();
  await next.client.eraseEvents(CARD, [0], WHY);
  expect(await namedStreams(next, position)).toEqual(left);
  await next.client.eraseEvents(CARD, [1], WHY);
  expect([await namedStreams(next, position), await scene.holds('Ann')]).toEqual([[], false]);
});

it('names a deleted stream of emitted events, even if a reset precedes the erasure', async () => {
  const { leader, client } = await tenants(EMITS);
  for (const streamId of [CARD, 'south-1', 'north-1']) await client.deleteStream(streamId);
  await reset(client);
  const position = await client.eraseEvents('south-1', 'all', WHY);
  expect(await namedStreams(leader, position)).toEqual([{ projection: 'p', streamId: CARD, lastRevision: 1 }]);
});

it('does not name a deleted result stream that was erased before', async () => {
  const { leader, client } = await tenants(CARDS);
  await client.eraseStream(CARD, WHY);
  expect(await namedStreams(leader, await client.eraseStream('south-1', WHY))).toEqual([]);
});

it.each([
  [10_000, []],
  [10_001, [{ projection: 'p', streamId: CARD, lastRevision: 0 }]],
])('looks at the ids of a limited number of removed events: %i', async (count, streams) => {
  const { leader, client } = await tenants(CARDS);
  for (let left = count - 2; left > 0; left -= 1000) {
    await add(client, CARD, ...Array.from({ length: Math.min(left, 1000) }, () => 0));
  }
  await client.setStreamMetadata(CARD, { truncateBefore: count });
  expect(await namedStreams(leader, await client.eraseStream('south-1', WHY))).toEqual(streams);
});

it('names 100 streams at a time', async () => {
  const { leader, client } = await tenants(CARDS);
  const streams = Array.from({ length: 101 }, (_, i) => `south-${100 + i}`);
  await Promise.all(streams.map((streamId) => add(client, streamId, 'Dinah')));
  await collected(client, 'p');
  await Promise.all(streams.map((streamId) => client.deleteStream(`card-${streamId}`)));
  await reset(client);
  const position = await client.eraseStream('north-1', WHY);
  const first = await namedStreams(leader, position);
  expect(first).toHaveLength(100);
  await Promise.all(first.map(({ streamId }) => client.eraseEvents(streamId, [0], WHY)));
  expect(await namedStreams(leader, position)).toMatchObject([{ streamId: 'card-south-200' }]);
});

// In the lost history, the result streams were deleted, so their events were named and not erased.
it('erases the results of partitions whose states a restore has erased', async () => {
  const { scene, leader } = await tenants(CARDS);
  await leader.job.close();
  const states = await scene.store.listStreams('$graveyar-state:', null, 2);
  const fork = encodeFork({ parent: { clusterId: 'c', lineage: 'old' }, position: scene.store.appliedEnd, at: 1 });
  const repeated = states.flatMap(({ streamId }, at) => {
    const partition = `south-${at + 1}`;
    const part = erasurePart({ projection: 'p', partition }, streamId, null);
    const events = part.events.map((event) => ({ ...event, id: randomUUID(), metadata: Buffer.from('{}') }));
    return [{ ...part, events, erasure: { streamId: partition, ranges: null, ...WHY } }, part];
  });
  const events = [systemEvent(randomUUID(), LINEAGE_EVENT_TYPE, fork)];
  const streams = [{ streamId: LINEAGE_STREAM, events, expectedVersion: ANY }, ...repeated];
  const results = await scene.pipeline.append({ streams, condition: null }, signal);
  expect(await namedStreams(await scene.lead(), defined(results.at(-1), 'a result').lastPosition)).toEqual([]);
  expect([await scene.holds('Ann'), await scene.holds('Cyrus')]).toEqual([false, false]);
});
