// Erasures in a CQL database in memory: rows, servers' memory, late writes, and old keyspaces.
import { randomUUID } from 'node:crypto';
import { expect, it, vi } from 'vitest';
import { systemClock } from '../../../src/lib/clock.ts';
import { closeRequest } from '../../../src/pipeline/system/erase-metadata.ts';
import { keyKinds } from '../../../src/storage/state/keys.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { holding, RemovingNode } from '../../support/cql/removing-nodes.ts';
import { eventually } from '../../support/eventually.ts';

const { signal } = new AbortController();
/** Takes two chunks. */
const large = (word: string): string => word.repeat(300_000 / word.length);

it.each([2, 3] as const)('overwrites rows, chunks and tag entries in schema %i', async (schema) => {
  const tables = memoryTables(schema);
  const leader = await RemovingNode.open(tables, 'a');
  await leader.append('s', ['secret', 'public']);
  await leader.append('s', [large('secret'), large('public')]);
  await leader.erase('s', 0, 1);
  const position = await leader.erase('s', 2, 1);
  await leader.untilErased(position);
  expect(tables.log.content.includes('secret')).toBe(false);
  expect(await leader.texts('s')).toEqual(['', 'public', '', large('public')]);
  expect(tables.state.count(keyKinds.tag).rows).toBe(1);
  await expect.poll(() => tables.state.count(keyKinds.erasure)).toEqual({ rows: 0, tombstones: 1 });
  await expect(leader.admin.erasure(position + 1, signal)).rejects.toMatchObject({ code: 'BEYOND_END' });

  await leader.close();
  const next = await RemovingNode.open(tables, 'b');
  const status = { done: true, caveat: expect.stringContaining('compacts') as string, members: [{ name: 'b' }] };
  await expect.poll(() => next.admin.erasure(position, signal)).toMatchObject(status);
});

it('is done only when every server hides the content, which then stays out of its memory', async () => {
  const tables = memoryTables();
  const leader = await RemovingNode.open(tables, 'a');
  const released = Promise.withResolvers<undefined>();
  const held = { isOn: false };
  const state = holding(tables.state, () => held.isOn, released.promise);
  const follower = await RemovingNode.open({ ...tables, state }, 'b');
  await leader.append('s', ['secret']);
  for (let loads = 0; loads < 3; loads += 1) expect(await follower.texts('s')).toEqual(['secret']);
  await expect(follower.admin.erasure(0, signal)).rejects.toMatchObject({ code: 'NOT_LEADER' });
  held.isOn = true;
  const position = await leader.erase('s');
  await eventually('the rows', async () => (await leader.store.erasedThrough()) > position);
  const members = [
    { name: 'a', done: true },
    { name: 'b', done: false, active: true },
  ];
  expect(await leader.admin.erasure(position, signal)).toMatchObject({ done: false, members });
  const asks = vi.spyOn(tables.state, 'get');
  released.resolve(undefined);
  await leader.untilErased(position);
  // Once a server has forgotten the erasure, it no longer asks how far erasures have got.
  await eventually('the servers to forget it', () => {
    const parts = asks.mock.calls.slice(-20).map(([[place]]) => place?.part[0]);
    return parts.length === 20 && parts.every((part) => part === 0xf0);
  });
  expect(await follower.texts('s', 'local')).toEqual(['']);
});

it('does not wait for a silent server, which refuses reads until it has caught up', async () => {
  const tables = memoryTables();
  const time = { skipped: 0 };
  const clock = { ...systemClock, monotonicMillis: () => systemClock.monotonicMillis() + time.skipped };
  const leader = await RemovingNode.open(tables, 'a', { clock });
  const released = Promise.withResolvers<undefined>();
  const held = { isOn: false };
  const hold = <T extends object>(table: T): T => holding(table, () => held.isOn, released.promise);
  const route = { log: hold(tables.log), state: hold(tables.state), control: hold(tables.control) };
  const follower = await RemovingNode.open(route, 'b', { clock });
  await leader.append('s', ['secret']);
  // Only a stream that was loaded repeatedly is read without the database.
  for (let loads = 0; loads < 3; loads += 1) expect(await follower.texts('s')).toEqual(['secret']);
  held.isOn = true;
  await leader.append('s', ['secret too']);
  const position = await leader.erase('s');
  await leader.append('gone', ['doomed']);
  await leader.delete('gone');
  expect(await follower.texts('s', 'local')).toEqual(['secret']);
  const looks = vi.spyOn(tables.control, 'nodes');
  for (let leases = 0; leases < 4; leases += 1) {
    time.skipped += 190_000;
    looks.mockClear();
    await eventually('two looks', () => looks.mock.calls.length > 2);
  }
  await leader.untilErased(position);
  await expect(follower.texts('s', 'local')).rejects.toMatchObject({ code: 'NOT_SERVING' });
  await eventually('reclaiming', () => !tables.log.content.includes('doomed'));
  released.resolve(undefined);
  expect(await vi.waitFor(() => follower.texts('s', 'local'), 20_000)).toEqual(['', '']);
  await expect(follower.texts('gone', 'local')).rejects.toMatchObject({ code: 'STREAM_NOT_FOUND' });
});

it('empties the chunks of a commit that has failed, also before they arrive', async () => {
  const tables = memoryTables();
  const released = Promise.withResolvers<undefined>();
  const isHeld = vi.fn((method: string) => method === 'addChunk');
  const deposed = await RemovingNode.open({ ...tables, log: holding(tables.log, isHeld, released.promise) }, 'a');
  const late = deposed.append('s', [large('secret')]).catch((error: unknown) => error);
  await eventually('the chunks to be sent', () => isHeld.mock.calls.flat().includes('addChunk'));
  const { epoch = 0 } = (await tables.control.read()) ?? {};
  const emptied = vi.spyOn(tables.log, 'emptyChunk');
  const leader = await RemovingNode.open(tables, 'b');
  await tables.control.claim(epoch, { epoch: epoch + 1, claim: '', leader: leader.admin.status().memberId });
  await eventually('the clean-up', () => emptied.mock.calls.length === 2);
  released.resolve(undefined);
  expect(await late).toMatchObject({ code: 'NOT_LEADER' });
  expect(tables.log.filledChunks).toEqual([]);
});

it('reclaims what is removed before it finishes the erasure that closes a request', async () => {
  const tables = memoryTables();
  const leader = await RemovingNode.open(tables, 'a');
  for (const streamId of ['cart', 'kept']) await leader.append(streamId, [`of ${streamId}`]);
  await leader.delete('cart');
  const { result } = await closeRequest({ requestedBy: '' }, { reason: 'asked', system: leader.pipeline, signal });
  await leader.untilErased(result.lastPosition);
  expect([tables.log.content.includes('of cart'), await leader.texts('kept')]).toEqual([false, ['of kept']]);
});

it('ignores a late repetition of an earlier rewrite', async () => {
  const tables = memoryTables();
  const rewrites = vi.spyOn(tables.log, 'rewrite');
  const leader = await RemovingNode.open(tables, 'a');
  await leader.append('s', ['first', 'secret']);
  await leader.untilErased(await leader.erase('s', 0, 1));
  await leader.untilErased(await leader.erase('s', 1, 1));
  for (const call of [...rewrites.mock.calls].reverse()) expect(await tables.log.rewrite(...call)).toBe(false);
  expect(tables.log.content.includes('secret')).toBe(false);
});

it('empties the chunks that failed commits have left in schema 2, and shuts their release out', async () => {
  const tables = memoryTables(2);
  for (let number = 0; number < 5; number += 1) {
    await tables.log.addChunk({ position: number, group: randomUUID(), number, data: Buffer.from('secret') });
  }
  const leader = await RemovingNode.open(tables, 'new');
  await leader.append('s', ['secret']);
  await leader.append('kept', [large('public')]);
  const position = await leader.erase('s');
  await leader.untilErased(position);
  expect([tables.log.content.includes('secret'), tables.control.excludesOlder]).toEqual([false, true]);
  expect(await leader.texts('kept')).toEqual([large('public')]);
});

it('refuses an erasure while the earlier ones fill their memory', async () => {
  const tables = memoryTables(3);
  const leader = await RemovingNode.open(tables, 'a', { erasureBytesMax: 1, removal: { checkMillis: 3_600_000 } });
  await leader.append('s', ['secret']);
  await leader.erase('s');
  await leader.store.awaitLinearizable(signal);
  await expect(leader.erase('s')).rejects.toMatchObject({ code: 'OVERLOADED' });
});
