// Three real members on small disks of their own: one of them fills up, then all, then there is
// room.
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { appendWhenThereIsRoom, fillStore, idsIn } from '../../support/disk/fill-store.ts';
import { mountSmallDisk } from '../../support/disk/small-disk.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const MiB = 1024 * 1024;
const endings: (() => unknown)[] = [];

afterEach(async () => {
  for (const end of endings.splice(0).reverse()) await end();
}, 60_000);

it('a cluster survives full disks without losing a member or an event', { timeout: 300_000 }, async () => {
  const directory = await temporaryDirectory();
  endings.push(() => directory.remove());
  const disks = ['node-1', 'node-2', 'node-3'].map((name) => {
    const disk = mountSmallDisk(96 * MiB);
    if (disk === null) return null;
    endings.push(() => disk.remove());
    symlinkSync(disk.path, join(directory.path, name));
    return disk;
  });
  const cluster = await startCluster(directory.path, 3, { flags: ['--segment-size', '1MiB', '--log-size', '1MiB'] });
  endings.push(() => cluster.stop());
  const client = cluster.client({ deadlineMillis: 30_000 });
  const pids = cluster.nodes.map(({ process }) => process?.pid);
  const ended = Promise.race(cluster.nodes.flatMap(({ process }) => (process === null ? [] : [process.exited])));
  const first = await appendWhenThereIsRoom(client, 's');

  // Another process fills the disk of the leader: another member takes over, and appends go on.
  const leader = await cluster.leader();
  const disk = disks[cluster.nodes.indexOf(leader)];
  if (disk === undefined || disk === null) return;
  disk.occupy();
  await cluster.leader((members) => members.find(({ role }) => role === 'leader')?.name !== leader.name);
  const second = await appendWhenThereIsRoom(client, 's');
  disk.vacate();

  const { ids, refusal } = await fillStore(client, 's');
  expect(refusal.freeBytes).toBeLessThan(refusal.neededBytes);
  const stored = [first, second, ...ids];
  await client.setStreamMetadata('other', { maxCount: 1 });
  for (const one of disks) one?.resize(256 * MiB);
  stored.push(await appendWhenThereIsRoom(client, 's'));
  const { lastIndex } = await client.cluster.status();
  await cluster.leader((members) => members.every(({ matchIndex }) => (matchIndex ?? 0) >= lastIndex));
  for (const node of cluster.nodes) {
    const events = await idsIn(cluster.client({ discover: false }, [node]), 's');
    expect(events).toEqual(stored);
  }
  expect(await Promise.race([ended, Promise.resolve('all run')])).toBe('all run');
  expect(cluster.nodes.map(({ process }) => process?.pid)).toEqual(pids);
});
