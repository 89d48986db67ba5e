// Quarantined members that heal themselves: with leave of the leader, and one at a time.
import { afterEach, describe, expect, it } from 'vitest';
import { defined } from '../../../../src/lib/assert.ts';
import { MemoryCluster } from '../../../support/cluster/memory-cluster.ts';
import type { Member } from '../../../support/cluster/memory-cluster.ts';
import { eventually } from '../../../support/eventually.ts';

let cluster: MemoryCluster;

afterEach(() => cluster.stop());

async function start(names: readonly string[]): Promise<void> {
  cluster = new MemoryCluster();
  cluster.healsItself = true;
  await Promise.all(names.map((name) => cluster.open(name, cluster.initial(names))));
  for (let id = 1; id <= 3; id += 1) await cluster.append(id);
  await cluster.level(3);
}

/** Damages the state of a member and starts it again. */
async function damage(name: string): Promise<Member> {
  const { disk } = cluster.member(name);
  await cluster.crash(name);
  disk.isDamaged = true;
  return cluster.open(name);
}

/** Starts the next member in the directory that `old` has given up, as its process does. */
async function restart({ name, node, disk }: Member): Promise<void> {
  await node.discarded;
  await node.close();
  cluster.members.delete(name);
  cluster.wipe(name);
  await cluster.open(name, { kind: 'join', ...defined(disk.discarded, 'a way to join') });
}

function votersOf({ node }: Member): (number | undefined)[] {
  const { members } = node.admin.status();
  return members.filter(({ role, healthy }) => role !== 'learner' && healthy === true).map(({ id }) => id);
}

describe('a quarantined member that may heal itself', () => {
  it('gives up its data, joins again, and gets its vote back', async () => {
    await start(['a', 'b', 'c']);
    const old = await damage((await cluster.leader()).name);
    const { memberId } = old.node.admin.status();
    await restart(old);
    const leader = await cluster.leader([old.name]);
    await eventually('there are three healthy voters', () => votersOf(leader).length === 3);
    expect(votersOf(leader)).not.toContain(memberId);
    await cluster.append(4);
    await cluster.level(4);
    expect(await cluster.contents(old.name)).toHaveLength(4);
  });

  it('keeps its data while the others have no quorum without it', async () => {
    await start(['a', 'b', 'c']);
    const { name } = await cluster.leader();
    const [down = '', damaged = ''] = ['a', 'b', 'c'].filter((one) => one !== name);
    await cluster.crash(down);
    // Damage that is found by a read leaves the log sound, so that the two are a majority.
    const member = cluster.member(damaged);
    member.disk.isDamaged = true;
    await expect(cluster.contents(damaged)).rejects.toMatchObject({ code: 'NOT_SERVING' });
    member.disk.isDamaged = false;
    const leader = await cluster.leader([damaged]);
    await eventually('the leader knows of the damage', () =>
      leader.node.admin.status().members.some(({ quarantine }) => quarantine === 'damaged'),
    );
    await cluster.append(4, 's', [damaged]);
    expect(member.disk.discarded).toBeNull();
    await cluster.open(down);
    await restart(member);
    await eventually('there are three healthy voters', () => votersOf(leader).length === 3);
  });

  it('does not come back after an administrator has removed it', async () => {
    await start(['a', 'b', 'c', 'd']);
    const leader = await cluster.leader();
    const { name, disk } = defined(
      [...cluster.members.values()].find((member) => member !== leader),
      'a follower',
    );
    await cluster.crash(name);
    await leader.node.admin.remove(disk.memberId, new AbortController().signal);
    disk.isDamaged = true;
    const { node } = await cluster.open(name);
    await Promise.race([node.removed, node.discarded]);
    expect(disk.discarded).toBeNull();
  });

  it('waits until another one is healed', async () => {
    const names = ['a', 'b', 'c', 'd', 'e'];
    await start(names);
    const leader = await cluster.leader();
    const [one = '', two = ''] = names.filter((name) => name !== leader.name);
    const damaged = [await damage(one), await damage(two)];
    const first = await Promise.race(damaged.map((member) => member.node.discarded.then(() => member)));
    const second = defined(
      damaged.find((member) => member !== first),
      'the other one',
    );
    expect(second.disk.discarded).toBeNull();
    await restart(first);
    await restart(second);
    await eventually('there are five healthy voters', () => votersOf(leader).length === 5);
  });
});
