// An erasure names the projections that may hold erased content, and no others.
import { expect, it, onTestFinished, vi } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { diskFull } from '../../../src/domain/errors.ts';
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
  await add(client, 'south-2', 'Cy');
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
  await add(client, 'south-2', 'Di');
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
  await add(client, 'south-1', 'Di', 'Ed');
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
  await client.append('guest', [{ type: 'added', data: { v: 'Di' }, tags: ['vip'] }]);
  await client.append('links', [{ type: '$>', data: Buffer.from('0@guest') }]);
  expect(await collected(client, 'p')).toEqual(['Di']);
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
