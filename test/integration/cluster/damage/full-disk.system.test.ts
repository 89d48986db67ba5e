// Members whose disks fill up: the cluster goes on as long as a majority has room, refuses new
// events after that, and continues by itself.
import { afterEach, describe, expect, it } from 'vitest';
import { randomUUID } from 'node:crypto';
import { statusText } from '../../../../src/cli/cluster/status-text.ts';
import { stateOf } from '../../../../src/client/cluster-state.ts';
import type { StoreError } from '../../../../src/domain/errors.ts';
import { stateMessage } from '../../../../src/grpc/native/cluster-state.ts';
import { MiB } from '../../../../src/lib/sizes.ts';
import { MemoryCluster } from '../../../support/cluster/memory-cluster.ts';
import type { Member } from '../../../support/cluster/memory-cluster.ts';
import { FREE } from '../../../support/cluster/settable-disk.ts';
import { eventually } from '../../../support/eventually.ts';
import { append } from '../../../support/events.ts';

const NAMES = ['a', 'b', 'c'];
const SIGNAL = new AbortController().signal;
let cluster: MemoryCluster;

afterEach(async () => {
  await cluster.stop();
});

/** The level of a member's disk, as this leader knows it. */
function levelOf({ node }: Member, name: string): string | undefined {
  return node.admin.status().members.find((member) => member.name === name)?.disk?.level;
}

async function followers(): Promise<[Member, Member]> {
  const leader = await cluster.leader();
  return [...cluster.members.values()].filter((member) => member !== leader) as [Member, Member];
}

function deletion(streamId: string): Parameters<Member['pipeline']['append']>[0] {
  const event = {
    id: randomUUID(),
    type: '$metadata',
    data: new Uint8Array(0),
    contentType: 'application/json',
    metadata: new Uint8Array(0),
    tags: [],
  };
  const part = { streamId: `$$${streamId}`, events: [event], expectedVersion: { kind: 'any' } as const };
  return { streams: [{ ...part, change: 'delete' }], condition: null };
}

describe('a follower without room', () => {
  it('takes no entries, does not stop the others, and catches up when there is room', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await cluster.append(1);
    await cluster.level(1);
    const [full] = await followers();
    full.disk.space.setFree(FREE.exhausted);
    for (let id = 2; id < 6; id += 1) await cluster.append(id);
    expect(full.node.store.appliedEnd).toBe(1);
    const leader = await cluster.leader();
    await eventually('the leader knows', () => levelOf(leader, full.name) === 'exhausted');
    full.disk.space.setFree(FREE.ample);
    await cluster.level(5);
  });

  it('refuses a snapshot, and gets it when there is room', async () => {
    cluster = await MemoryCluster.start(NAMES, { trimBytes: 1, keepEntries: 0, keepBytes: 0 });
    const [full] = await followers();
    full.disk.space.setFree(FREE.exhausted);
    for (let id = 1; id < 30; id += 1) await cluster.append(id);
    const leader = await cluster.leader();
    await eventually('the leader wants to send a snapshot', () => {
      const { members } = leader.node.admin.status();
      return members.find(({ name }) => name === full.name)?.snapshotting === true;
    });
    expect(full.node.store.appliedEnd).toBe(0);
    full.disk.space.setFree(FREE.ample);
    await cluster.level(29);
  });
});

describe('a leader without room', () => {
  it('hands over to a member with room, and nothing is refused', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await cluster.append(1);
    const leader = await cluster.leader();
    leader.disk.space.setFree(FREE.full);
    await eventually('another leader', () =>
      [...cluster.members.values()].some((member) => member !== leader && member.node.admin.leader().self),
    );
    await cluster.append(2);
    await cluster.level(2);
  });
});

describe('a majority without room', () => {
  it('refuses new events, goes on with reads and deletions, and accepts events again', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await cluster.append(1, 'old');
    const leader = await cluster.leader();
    for (const { name, disk } of await followers()) {
      disk.space.setFree(FREE.full);
      await eventually('the leader knows', () => levelOf(leader, name) === 'full');
    }
    leader.disk.space.setFree(FREE.full);
    const { pipeline } = leader;
    const refusal = await pipeline.append(append('s', [2]), SIGNAL).catch((error: unknown) => error);
    expect(refusal).toMatchObject({ code: 'DISK_FULL', details: { freeBytes: FREE.full } });
    // The status names the same limit as the error.
    const { neededBytes } = (refusal as StoreError<'DISK_FULL'>).details;
    const status = statusText(stateOf(stateMessage(leader.node.admin.status(), [])), 0);
    expect(status).toContain(`free, and needs ${Math.floor(neededBytes / MiB).toLocaleString('en-US')} MiB`);
    // An append that is already stored is answered as before.
    expect(await pipeline.append(append('old', [1]), SIGNAL)).toMatchObject([{ duplicate: true, firstPosition: 0 }]);
    await pipeline.append(deletion('old'), SIGNAL);
    await cluster.level(2);
    expect(await cluster.contents('a')).toHaveLength(1);

    for (const { disk } of cluster.members.values()) disk.space.setFree(FREE.ample);
    for (const name of NAMES) await eventually('the leader knows', () => levelOf(leader, name) === 'ample');
    await cluster.append(3);
    await cluster.level(3);
  });
});
