// A member that is healed keeps its old data until the new copy has caught up, where space allows.
import { existsSync } from 'node:fs';
import { mkdir, rename, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { checkDirectory } from '../../../src/storage/check/check-directory.ts';
import { OldData } from '../../../src/cluster/old-data.ts';
import { openReplicatedStore } from '../../../src/cluster/open-replicated-store.ts';
import type { ReplicatedNode } from '../../../src/storage/ports/replicated-node.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { discardedPath, keepDiscarded } from '../../../src/storage/files/directory/discarded-data.ts';
import { readIdentity } from '../../../src/storage/files/directory/identity-file.ts';
import { nodeFileSystem } from '../../../src/storage/files/node-file-system.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { forkDirectory } from '../../../src/tools/fork/fork-directory.ts';
import { FAST } from '../../support/cluster/memory-cluster.ts';
import { MemoryNetwork } from '../../support/cluster/memory-transport.ts';
import { FREE, SettableDisk } from '../../support/cluster/settable-disk.ts';
import { eventually } from '../../support/eventually.ts';
import { contents, Writer } from '../../support/store/group-writer.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const SMALL = { segmentBytes: 65_536, diskReserve: 0 };
const { signal } = new AbortController();

it('is kept while the others are down, and deleted when the new copy has caught up', { timeout: 120_000 }, async () => {
  const directory = await temporaryDirectory();
  onTestFinished(directory.remove);
  const network = new MemoryNetwork();
  const members = ['a', 'b', 'c'].map((name) => ({ name, address: name }));
  const nodes = new Map<string, ReplicatedNode>();
  const open = async (name: string): Promise<ReplicatedNode> => {
    const node = await openReplicatedStore(join(directory.path, name), {
      ...{ ...SMALL, name, peerAddress: name, clientAddress: `${name}:client`, transport: network.transport(name) },
      ...{
        beginning: { kind: 'initial-members', members },
        settings: { ...FAST, electionTicks: 50 },
        healsItself: true,
      },
    });
    nodes.set(name, node);
    return node;
  };
  const close = async (...names: string[]): Promise<void> => {
    for (const name of names) await nodes.get(name)?.close();
  };
  onTestFinished(() => close('a', 'b', 'c'));
  await Promise.all(['a', 'b', 'c'].map(open));
  const leader = (): ReplicatedNode | undefined => [...nodes.values()].find(({ admin }) => admin.leader().self);
  await eventually('the events are committed', async () => {
    const store = leader()?.store;
    return (
      store !== undefined && (store.appliedEnd > 0 || (await (await Writer.over(store)).commit([1, 2])) === 'committed')
    );
  });
  await eventually('c has them', () => nodes.get('c')?.store.appliedEnd === 2);
  await close('c');
  const path = join(directory.path, 'c');
  const { memberId } = await readIdentity(nodeFileSystem, path);
  await truncate(join(path, 'state', 'CURRENT'));
  await (
    await open('c')
  ).discarded;
  await close('c', 'a', 'b');

  const { store } = await open('c');
  expect(await readIdentity(nodeFileSystem, discardedPath(path))).toMatchObject({ memberId });
  const { problems, logLastIndex } = await checkDirectory(discardedPath(path), () => undefined);
  expect(problems).toContainEqual(expect.objectContaining({ where: 'state', kind: 'damaged' }));
  expect(logLastIndex).toBeGreaterThan(0);
  await Promise.all(['a', 'b'].map(open));
  await eventually('the old data is deleted', () => !existsSync(discardedPath(path)));
  expect(await contents(store)).toHaveLength(2);
});

/** The closed directory of a single node with one event. */
async function closedDirectory() {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const node = await openReplicatedStore(path, SMALL);
  await (await Writer.over(node.store)).commit([1]);
  await node.close();
  return { path, identity: await readIdentity(nodeFileSystem, path) };
}

it('is a sound data directory, is not kept without space, and is not replaced by a successor', async () => {
  const { path, identity } = await closedDirectory();
  expect(await keepDiscarded(path, identity, 1000)).toBe(false);
  expect(existsSync(discardedPath(path))).toBe(false);
  expect(await keepDiscarded(path, identity, FREE.ample)).toBe(true);
  await keepDiscarded(path, { ...identity, memberId: identity.memberId + 1 }, FREE.ample);
  expect(await readIdentity(nodeFileSystem, discardedPath(path))).toEqual(identity);
  expect(await checkDirectory(discardedPath(path), () => undefined)).toMatchObject({ clean: true, events: 1 });
});

it.each([
  ['ample', true],
  ['full', false],
] as const)('when the disk becomes %s, it stays: %s', async (level, stays) => {
  const directory = await closedDirectory();
  await keepDiscarded(directory.path, directory.identity, FREE.ample);
  const disk = new SettableDisk();
  const old = await OldData.open({ directory, disk, clock: systemClock, logger: silentLogger });
  disk.setFree(FREE[level]);
  await old.stop();
  expect(existsSync(discardedPath(directory.path))).toBe(stays);
});

it('keeps erasures open for as long as it exists', async () => {
  const { path } = await closedDirectory();
  const obstacle = join(discardedPath(path), 'identity.json');
  await mkdir(obstacle, { recursive: true });
  const errors: string[] = [];
  const logger = { ...silentLogger, error: (message: string) => errors.push(message) };
  const stuck = await openReplicatedStore(path, { ...SMALL, logger });
  onTestFinished(() => stuck.close());
  await eventually('the deletion to fail', () => errors.length > 0);
  expect(await stuck.admin.erasure(0, signal)).toMatchObject({ done: false });
  await stuck.close();

  await rm(obstacle, { recursive: true });
  const node = await openReplicatedStore(path, SMALL);
  onTestFinished(() => node.close());
  await eventually('the erasure', async () => (await node.admin.erasure(0, signal)).done);
  expect(existsSync(discardedPath(path))).toBe(false);
});

it('is not kept by a learner, which leaves the cluster before its successor joins', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const network = new MemoryNetwork();
  const open = async (name: string, kind: 'alone' | 'wait'): Promise<ReplicatedNode> => {
    const options = { ...SMALL, name, peerAddress: name, transport: network.transport(name), beginning: { kind } };
    const node = await openReplicatedStore(join(path, name), options);
    onTestFinished(() => node.close());
    return node;
  };
  const [leader, learner] = [await open('a', 'alone'), await open('b', 'wait')];
  const { id } = await leader.admin.addLearner('b', signal);
  await (await Writer.over(leader.store)).commit([1]);
  await eventually('the learner has the event', () => learner.store.appliedEnd === 1);
  await learner.close();
  await truncate(join(path, 'b', 'state', 'CURRENT'));
  const damaged = await open('b', 'wait');
  await damaged.admin.discard(id);
  await damaged.close();
  expect([existsSync(join(path, 'b', 'identity.json')), existsSync(discardedPath(join(path, 'b')))]).toEqual([
    false,
    false,
  ]);
});

it('prevents a fork in place, whose first start would delete it, and can be forked itself', async () => {
  const { path, identity } = await closedDirectory();
  await keepDiscarded(path, identity, FREE.ample);
  const options = { name: 'node-1', owner: null };
  await expect(forkDirectory(path, options)).rejects.toThrow(discardedPath(path));
  await rename(discardedPath(path), join(path, 'moved'));
  await expect(forkDirectory(join(path, 'moved'), options)).resolves.toMatchObject({ events: 1 });
});
