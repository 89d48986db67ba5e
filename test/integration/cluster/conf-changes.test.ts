// Members that move, restart after their removal, or are removed while others are down.
import { afterEach, describe, expect, it } from 'vitest';
import type { Beginning } from '../../../src/cluster/member-options.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { eventually } from '../../support/eventually.ts';
import { MemoryCluster, untilNotRefused } from '../../support/cluster/memory-cluster.ts';
import type { Member } from '../../support/cluster/memory-cluster.ts';

const SIGNAL = new AbortController().signal;
const NAMES = ['a', 'b', 'c'];

let cluster: MemoryCluster;
afterEach(async () => {
  await cluster.stop();
});

/** The leader, and the others. */
async function parted(): Promise<readonly [Member, Member, Member]> {
  const leader = await cluster.leader();
  const [one, other] = NAMES.filter((name) => name !== leader.name).map((name) => cluster.member(name));
  if (one === undefined || other === undefined) throw new Error('three members');
  return [leader, one, other];
}

async function close({ name, node }: Member): Promise<void> {
  await node.close();
  cluster.members.delete(name);
}

function addressesAt(member: Member): Record<string, string> {
  return Object.fromEntries(member.node.admin.status().members.map(({ name, peerAddress }) => [name, peerAddress]));
}

describe('a removal', () => {
  it('of a healthy voter is refused while another voter is down, which can be removed itself', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await cluster.append(0);
    const [leader, one, other] = await parted();
    await cluster.crash(other.name);
    const { admin } = leader.node;
    await eventually('the leader to notice', () => admin.status().members.some(({ active }) => active === false));
    const refusal = {
      code: 'MEMBERSHIP_REFUSED',
      message: expect.stringContaining(`do not answer (${other.name})`) as string,
    };
    await expect(admin.remove(one.disk.memberId, SIGNAL)).rejects.toMatchObject(refusal);
    await expect(admin.remove(leader.disk.memberId, SIGNAL)).rejects.toMatchObject(refusal);
    await cluster.append(1);
    await admin.remove(other.disk.memberId, SIGNAL);
    // A caller that missed the answer asks again.
    await admin.remove(other.disk.memberId, SIGNAL);
    await cluster.append(2);
    expect(admin.status().members).toHaveLength(2);
  });

  it('of a healthy voter is possible while another one is down, when a learner replaces it', async () => {
    cluster = await MemoryCluster.start(NAMES);
    const [leader, one, other] = await parted();
    const added = await cluster.open('d');
    const { admin } = leader.node;
    await admin.addLearner('d', SIGNAL);
    await cluster.crash(other.name);
    await untilNotRefused(() => admin.replace(one.disk.memberId, added.disk.memberId, SIGNAL));
    await cluster.append(0, 's', [one.name]);
    expect(admin.status().members.map(({ name }) => name)).not.toContain(one.name);
  });

  it('of a learner needs no voter that answers', async () => {
    cluster = await MemoryCluster.start(NAMES);
    const [leader, , other] = await parted();
    const { token } = await leader.node.admin.invite(60_000, SIGNAL);
    const added = await cluster.open('d', { kind: 'join', addresses: NAMES, token });
    await eventually('a learner', () => added.node.admin.status().role === 'learner');
    await cluster.crash(other.name);
    await leader.node.admin.remove(added.disk.memberId, SIGNAL);
    expect(leader.node.admin.status().members.map(({ name }) => name)).toEqual(NAMES);
  });

  it('is detected by the removed member when it is started again', async () => {
    const warnings: string[] = [];
    cluster = new MemoryCluster({}, { ...silentLogger, warn: (message) => warnings.push(message) });
    await Promise.all(NAMES.map((name) => cluster.open(name, cluster.initial(NAMES))));
    await cluster.append(0);
    const [leader, , other] = await parted();
    await leader.node.admin.remove(other.disk.memberId, SIGNAL);
    await other.node.removed;
    await close(other);
    warnings.length = 0;
    const again = await cluster.open(other.name);
    await again.node.removed;
    expect(again.node.admin.status().role).toBe('removed');
    expect(warnings.at(-1)).toMatch(/removed from the cluster/);
    expect(leader.node.admin.status().members).toHaveLength(2);
  });
});

describe('a member that has moved', () => {
  const MOVED: Beginning = { kind: 'join', addresses: [] };

  it('is reached at its new address, which the configuration then contains', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await cluster.append(0);
    const [leader, , other] = await parted();
    await close(other);
    const moved = await cluster.open(other.name, MOVED, 'elsewhere');
    await cluster.append(1);
    await eventually('it to follow again', () => moved.node.store.appliedEnd === 2);
    await eventually('the configuration to be updated', () => addressesAt(leader)[other.name] === 'elsewhere');
    const described = leader.node.admin.status().members.find(({ name }) => name === other.name);
    expect(described).toMatchObject({ id: other.disk.memberId, role: 'voter', clientAddress: 'elsewhere:client' });
  });

  it('has its address updated when it is added again, and stays a voter', async () => {
    cluster = await MemoryCluster.start(NAMES);
    const [leader, , other] = await parted();
    await close(other);
    await cluster.open(other.name, MOVED, 'elsewhere');
    // Refused until the others have recognised its new start.
    await untilNotRefused(() => leader.node.admin.addLearner('elsewhere', SIGNAL));
    expect(addressesAt(leader)[other.name]).toBe('elsewhere');
    expect(leader.node.admin.status().members.map(({ role }) => role)).not.toContain('learner');
  });

  it('finds the others when all have moved, at the addresses that they are started with', async () => {
    cluster = await MemoryCluster.start(NAMES);
    await cluster.append(0);
    for (const name of NAMES) await close(cluster.member(name));
    const members = NAMES.map((name) => ({ name, address: `new-${name}` }));
    await Promise.all(
      members.map(({ name, address }) => cluster.open(name, { kind: 'initial-members', members }, address)),
    );
    await cluster.append(1);
    await cluster.level(2);
    const leader = await cluster.leader();
    const expected = Object.fromEntries(members.map(({ name, address }) => [name, address]));
    await eventually(
      'all addresses to be updated',
      () => JSON.stringify(addressesAt(leader)) === JSON.stringify(expected),
    );
  });
});

describe('a member that was once the only voter', () => {
  it('starts although the others are down, and its state is from the time before them', async () => {
    cluster = new MemoryCluster();
    await cluster.open('a', { kind: 'alone' });
    const { admin } = (await cluster.leader()).node;
    const { disk } = await cluster.open('b');
    await admin.addLearner('b', SIGNAL);
    await untilNotRefused(() => admin.promote(disk.memberId, SIGNAL));
    await cluster.append(0);
    await cluster.crash('a');
    await cluster.crash('b');
    cluster.disk('a').loseUnflushed();
    const { node } = await cluster.open('a');
    expect(node.admin.status().members.map(({ name, role }) => [name, role])).toEqual([
      ['a', 'voter'],
      ['b', 'voter'],
    ]);
    await cluster.open('b');
    await cluster.append(1);
  });
});
