// Elections that begin as soon as the connections to the leader break, with complete members.
import { afterEach, describe, expect, it } from 'vitest';
import { MessageType, newMessage } from '../../../src/raft/messages.ts';
import { eventually } from '../../support/eventually.ts';
import { MemoryCluster } from '../../support/cluster/memory-cluster.ts';

describe('a cluster', () => {
  /** An election by timeout would take a minute at least, and fail the test. */
  const patient = { tickMillis: 1_200, electionTicks: 50 };
  let cluster: MemoryCluster;
  afterEach(() => cluster.stop());

  const breakConnection = (name: string, id: number): void => {
    cluster.network.reach('anybody', name)?.receivers.connections.disconnected(id);
  };

  it('has a new leader long before the election timeout when all connections to the old one break', async () => {
    cluster = await MemoryCluster.start(['a', 'b', 'c'], patient);
    const old = await cluster.leader();
    await cluster.append(1);
    await cluster.level(1);
    const others = ['a', 'b', 'c'].filter((name) => name !== old.name);
    const id = old.node.admin.leader().leaderId ?? 0;
    cluster.network.isolate(old.name);
    for (const name of others) breakConnection(name, id);
    const next = await cluster.leader([old.name]);
    expect(others).toContain(next.name);
    expect(await cluster.append(2, 's', [old.name])).toMatchObject({ firstPosition: 1 });
  });

  it('elects a leader among members that have raised the term too often', async () => {
    cluster = await MemoryCluster.start(['a', 'b', 'c'], { tickMillis: 200, electionTicks: 50 });
    const old = await cluster.leader();
    await cluster.append(1);
    await cluster.level(1);
    const { term, members } = old.node.admin.status();
    const others = members.filter(({ name }) => name !== old.name);
    cluster.network.isolate(old.name);
    for (const { id, name } of others) {
      const from = others.find((other) => other.id !== id)?.id ?? 0;
      const inbox = cluster.network.reach('anybody', name)?.receivers.messages;
      for (let raise = 1; raise <= 9; raise++) {
        inbox?.receive({ ...newMessage(MessageType.MsgHeartbeatResp, id), from, term: term + raise }, from);
      }
      await eventually('eight raises', () => cluster.member(name).node.admin.status().term === term + 8);
    }
    for (const { name } of others) cluster.network.reach('anybody', name)?.receivers.connections.reached(0);
    expect(await cluster.append(2, 's', [old.name])).toMatchObject({ firstPosition: 1 });
  });

  it('keeps its leader when one follower loses its connection repeatedly', async () => {
    cluster = await MemoryCluster.start(['a', 'b', 'c'], { tickMillis: 50, electionTicks: 20 });
    const leader = await cluster.leader();
    const id = leader.node.admin.leader().leaderId ?? 0;
    const [follower = ''] = ['a', 'b', 'c'].filter((name) => name !== leader.name);
    const { term } = leader.node.admin.status();
    for (let times = 1; times <= 5; times++) {
      breakConnection(follower, id);
      await eventually('the leader to be known again', () => {
        const known = cluster.member(follower).node.admin.leader();
        return known.leaderId === id;
      });
      expect(await cluster.append(times)).toMatchObject({ firstPosition: times - 1 });
    }
    expect(leader.node.admin.status().term).toBe(term);
    expect(leader.node.admin.leader()).toMatchObject({ self: true, leaderId: id });
  });
});
