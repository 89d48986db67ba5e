// The rules of the Raft dissertation beyond the paper, with one test per sentence.
import { describe, expect, it } from 'vitest';
import { confChange, ConfChangeType } from '../../../src/raft/conf-change/conf-change.ts';
import { MessageType } from '../../../src/raft/messages.ts';
import { StateType } from '../../../src/raft/ready.ts';
import { Cluster, text } from '../../support/raft/cluster.ts';
import { craft, entriesOf, Solo } from '../../support/raft/node.ts';

const { MsgAppResp, MsgHeartbeat, MsgPreVote, MsgReadIndex, MsgTimeoutNow } = MessageType;

const step = (type: ConfChangeType, nodeId: number): { type: ConfChangeType; nodeId: number } => ({ type, nodeId });

describe('dissertation', () => {
  it('3.10: a leader accepts no proposals during a leadership transfer', () => {
    const cluster = new Cluster(3);
    const top = cluster.elect(1);
    cluster.isolate(2);
    top.node.transferLeadership(2);
    expect(top.node.propose(text('x'))).toMatchObject({ ok: false, reason: 'transferring-leadership', leader: 1 });
  });

  it('3.10: the leader brings the target up to date before telling it to campaign', () => {
    const cluster = new Cluster(3);
    const top = cluster.elect(1);
    cluster.isolate(2);
    top.node.propose(text('x'));
    cluster.settle();
    top.node.transferLeadership(2);
    cluster.work(top);
    expect(cluster.inFlight(MsgTimeoutNow)).toEqual([]);
    cluster.heal();
    cluster.tickAll(2);
    expect(cluster.member(2).state).toBe(StateType.Leader);
    expect(cluster.member(2).logTerms).toEqual([1, 1, 2]);
  });

  it('3.10: a transfer is aborted after an election timeout', () => {
    const cluster = new Cluster(3);
    const top = cluster.elect(1);
    cluster.isolate(2);
    top.node.transferLeadership(2);
    for (let i = 0; i < 10; i++) top.tick();
    expect(top.node.propose(text('x'))).toMatchObject({ ok: true });
  });

  it('3.10: a transfer to a removed server is aborted', () => {
    const cluster = new Cluster(3);
    const top = cluster.elect(1);
    cluster.isolate(2);
    top.node.proposeConfChange(confChange([step(ConfChangeType.RemoveNode, 2)]));
    top.node.transferLeadership(2);
    expect(top.node.status().leadTransferee).toBe(2);
    cluster.settle();
    expect(top.storage.confState.voters).toEqual([1, 3]);
    expect(top.node.status().leadTransferee).toBe(0);
  });

  it('3.10: the target campaigns immediately, regardless of leases', () => {
    const cluster = new Cluster(3, { checkQuorum: true, preVote: true });
    const top = cluster.elect(1);
    top.node.transferLeadership(3);
    cluster.settle();
    expect(cluster.leaders().map(({ id }) => id)).toEqual([3]);
    expect(cluster.member(3).term).toBe(2);
  });

  it('4.1: a second configuration change waits until the first is applied', () => {
    const cluster = new Cluster(4, {}, new Map(), { voters: [1, 2, 3] });
    const top = cluster.elect(1);
    const add = confChange([step(ConfChangeType.AddNode, 4)]);
    expect(top.node.proposeConfChange(add)).toMatchObject({ ok: true, ignoredConfChange: null });
    expect(top.node.proposeConfChange(confChange([step(ConfChangeType.RemoveNode, 2)]))).toMatchObject({
      ok: true,
      ignoredConfChange: expect.stringContaining('unapplied conf change at index 2') as string,
    });
    cluster.settle();
    expect(top.storage.confState.voters).toEqual([1, 2, 3, 4]);
    expect(top.logTerms).toEqual([1, 1, 1]);
  });

  it('4.1: a new leader accepts no change before it has applied its whole log', () => {
    const cluster = new Cluster(4, {}, new Map(), { voters: [1, 2, 3] });
    const first = cluster.elect(1);
    // Every node has the entry in its log, but it is not committed because acknowledgements are
    // blocked.
    cluster.block(({ type }) => type === MsgAppResp);
    first.node.proposeConfChange(confChange([step(ConfChangeType.AddNode, 4)]));
    cluster.settle();
    const second = cluster.member(2);
    second.node.campaign();
    cluster.settle();
    expect(second.state).toBe(StateType.Leader);
    const change = confChange([step(ConfChangeType.RemoveNode, 3)]);
    expect(second.node.proposeConfChange(change)).toMatchObject({
      ignoredConfChange: expect.stringContaining('unapplied conf change at index 2') as string,
    });
    cluster.heal();
    cluster.tickAll(2);
    expect(second.node.proposeConfChange(change)).toMatchObject({ ignoredConfChange: null });
    cluster.settle();
    expect(second.storage.confState.voters).toEqual([1, 2, 4]);
  });

  it('6.2: a leader steps down without responses from a quorum for an election timeout', () => {
    const cluster = new Cluster(3, { checkQuorum: true });
    const top = cluster.elect(1);
    cluster.isolate(1);
    // The first check still counts the responses of the election.
    for (let i = 0; i < 20; i++) top.tick();
    expect(top.state).toBe(StateType.Follower);
    expect(top.term).toBe(1);
  });

  it('6.2: a leader stays while a quorum responds', () => {
    const cluster = new Cluster(3, { checkQuorum: true });
    const top = cluster.elect(1);
    cluster.isolate(3);
    for (let i = 0; i < 40; i++) {
      top.tick();
      cluster.settle();
    }
    expect(top.state).toBe(StateType.Leader);
  });

  it('9.6: a partitioned server does not increase its term', () => {
    const cluster = new Cluster(3, { preVote: true });
    cluster.elect(1);
    cluster.isolate(3);
    cluster.member(3).tick(100);
    cluster.settle();
    expect(cluster.member(3).state).toBe(StateType.PreCandidate);
    expect(cluster.member(3).term).toBe(1);
  });

  it('9.6: a granted pre-vote changes neither term nor vote', () => {
    const solo = new Solo(3, { preVote: true }, { log: [1], term: 1, vote: 1 });
    expect(solo.step(MsgPreVote, { from: 2, term: 2, index: 1, logTerm: 1 })).toMatchObject([
      { to: 2, term: 2, reject: false },
    ]);
    expect(solo.member.node.status().hardState).toMatchObject({ term: 1, vote: 1 });
  });

  it('9.6: a pre-vote is not granted to a log that could not win', () => {
    const solo = new Solo(3, { preVote: true }, { log: [1, 1], term: 1 });
    expect(solo.step(MsgPreVote, { from: 2, term: 2, index: 1, logTerm: 1 })).toMatchObject([{ to: 2, reject: true }]);
  });

  it('9.6: a node with an active leader does not grant pre-votes', () => {
    const solo = new Solo(3, { preVote: true, checkQuorum: true });
    solo.step(MsgHeartbeat, { from: 2, term: 1 });
    expect(solo.step(MsgPreVote, { from: 3, term: 2 })).toEqual([]);
  });

  it('10.2.1: a leader writes to its disk in parallel with its followers, and may commit first', () => {
    const cluster = new Cluster(3);
    const top = cluster.elect(1);
    top.diskStalled = true;
    top.node.propose(text('x'));
    cluster.settle();
    expect(top.commit).toBe(2);
    expect(top.storage.lastIndex()).toBe(1);
    // It applies only entries that are on its own disk.
    expect(top.appliedText).toEqual([]);
  });

  it('6.4: a forwarded read is not answered without a leader', () => {
    const solo = new Solo(3);
    solo.member.node.step(craft(MsgReadIndex, { to: 1, from: 2, entries: entriesOf([0], 0) }));
    expect(solo.sent()).toEqual([]);
  });
});
