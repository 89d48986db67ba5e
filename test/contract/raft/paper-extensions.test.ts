// The rules of the Raft paper beyond the basic algorithm (sections 6 to 8), with one test per
// sentence.
import { describe, expect, it } from 'vitest';
import {
  confChange,
  ConfChangeTransition,
  ConfChangeType,
  LEAVE_JOINT,
} from '../../../src/raft/conf-change/conf-change.ts';
import { MessageType, NO_DATA } from '../../../src/raft/messages.ts';
import { StateType } from '../../../src/raft/ready.ts';
import { Cluster, disk, text } from '../../support/raft/cluster.ts';
import { leader, Solo } from '../../support/raft/node.ts';

const { MsgAppResp, MsgHeartbeat, MsgHeartbeatResp, MsgSnap, MsgVote } = MessageType;

const step = (type: ConfChangeType, nodeId: number): { type: ConfChangeType; nodeId: number } => ({ type, nodeId });

describe('6 Cluster membership changes', () => {
  it('a leader of a joint configuration needs majorities of both halves', () => {
    const cluster = new Cluster(5, {}, new Map(), { voters: [1, 2, 3], votersOutgoing: [1, 4, 5] });
    cluster.block(({ to }) => to === 4 || to === 5);
    cluster.member(1).node.campaign();
    cluster.settle();
    expect(cluster.member(1).state).toBe(StateType.Candidate);
    cluster.block(({ to }) => to === 3 || to === 5);
    cluster.elect(1);
  });

  it('a commit in a joint configuration needs majorities of both halves', () => {
    const cluster = new Cluster(5, {}, new Map(), { voters: [1, 2, 3], votersOutgoing: [1, 4, 5] });
    const top = cluster.elect(1);
    const before = top.commit;
    cluster.isolate(4, 5);
    top.node.propose(text('x'));
    cluster.settle();
    expect(top.commit).toBe(before);
    cluster.heal();
    cluster.tickAll(2);
    expect(top.commit).toBe(before + 1);
  });

  it('a joint configuration with auto-leave ends in the new configuration on every member', () => {
    const cluster = new Cluster(4, {}, new Map(), { voters: [1, 2, 3] });
    const top = cluster.elect(1);
    const change = confChange([step(ConfChangeType.RemoveNode, 3), step(ConfChangeType.AddNode, 4)]);
    expect(top.node.proposeConfChange(change)).toMatchObject({ ok: true, ignoredConfChange: null });
    cluster.settle();
    cluster.tickAll(2);
    for (const id of [1, 2, 4]) {
      expect(cluster.member(id).storage.confState).toMatchObject({ voters: [1, 2, 4], votersOutgoing: [] });
    }
  });

  it('an explicit joint configuration stays until a change leaves it', () => {
    const cluster = new Cluster(4, {}, new Map(), { voters: [1, 2, 3] });
    const top = cluster.elect(1);
    top.node.proposeConfChange(confChange([step(ConfChangeType.AddNode, 4)], ConfChangeTransition.JointExplicit));
    cluster.settle();
    cluster.tickAll(3);
    expect(top.storage.confState).toMatchObject({ voters: [1, 2, 3, 4], votersOutgoing: [1, 2, 3] });
    top.node.proposeConfChange(LEAVE_JOINT);
    cluster.settle();
    expect(top.storage.confState).toMatchObject({ voters: [1, 2, 3, 4], votersOutgoing: [] });
  });

  it('non-voting members that catch up do not count towards majorities', () => {
    const cluster = new Cluster(4, {}, new Map(), { voters: [1, 2, 3], learners: [4] });
    const top = cluster.elect(1);
    cluster.isolate(2, 3);
    top.node.propose(text('x'));
    cluster.settle();
    expect(top.commit).toBe(1);
    expect(cluster.member(4).logTerms).toEqual([1, 1]);
  });

  it('non-voting members do not campaign', () => {
    const cluster = new Cluster(3, {}, new Map(), { voters: [1, 2], learners: [3] });
    cluster.member(3).tick(100);
    cluster.member(3).node.campaign();
    expect(cluster.member(3).state).toBe(StateType.Follower);
  });

  it('a new member gets entries immediately, without waiting for a heartbeat', () => {
    const cluster = new Cluster(4, {}, new Map(), { voters: [1, 2, 3] });
    const top = cluster.elect(1);
    top.node.proposeConfChange(confChange([step(ConfChangeType.AddNode, 4)]));
    cluster.settle();
    expect(cluster.member(4).logTerms).toEqual(top.logTerms);
  });

  it('a leader that is not in the new configuration steps down once it is in force', () => {
    const cluster = new Cluster(3);
    const top = cluster.elect(1);
    top.node.proposeConfChange(confChange([step(ConfChangeType.RemoveNode, 1)]));
    cluster.settle();
    expect(top.state).toBe(StateType.Follower);
    expect(top.storage.confState.voters).toEqual([2, 3]);
    expect(cluster.elect(2).storage.confState.voters).toEqual([2, 3]);
  });

  it('a vote request is ignored within the minimum election timeout after a message from the leader', () => {
    const solo = new Solo(3, { checkQuorum: true });
    solo.step(MsgHeartbeat, { from: 2, term: 1 });
    expect(solo.step(MsgVote, { from: 3, term: 7 })).toEqual([]);
    expect(solo.member.term).toBe(1);
  });
});

describe('7 Log compaction', () => {
  it('a leader sends a snapshot if it has discarded the next entry that a follower needs', () => {
    const cluster = new Cluster(3);
    const top = cluster.elect(1);
    cluster.isolate(3);
    for (const word of ['a', 'b', 'c']) top.node.propose(text(word));
    cluster.settle();
    top.storage.createSnapshot(top.appliedIndex, top.storage.confState, text('state'));
    top.storage.compact(top.appliedIndex);
    cluster.heal();
    let sent = 0;
    cluster.block(({ type }) => {
      if (type === MsgSnap) sent++;
      return false;
    });
    cluster.tickAll(3);
    expect(sent).toBe(1);
    expect(cluster.member(3).storage.snapshot().data).toEqual(text('state'));
    expect(cluster.member(3).commit).toBe(top.commit);
  });

  it('a snapshot with new information replaces the whole log', () => {
    const solo = new Solo(3, {}, { log: [1, 1] });
    const confState = solo.member.storage.confState;
    const snapshot = { index: 9, term: 2, confState, data: NO_DATA };
    expect(solo.step(MsgSnap, { from: 2, term: 2, snapshot })).toMatchObject([{ type: MsgAppResp, index: 9 }]);
    expect(solo.member.node.status()).toMatchObject({ firstIndex: 10, lastIndex: 9, lastTerm: 2 });
  });

  it('a follower keeps the entries after a snapshot that covers a prefix of its log', () => {
    const solo = new Solo(3, {}, { log: [1, 1, 1, 1] });
    const snapshot = { index: 2, term: 1, confState: solo.member.storage.confState, data: NO_DATA };
    solo.step(MsgSnap, { from: 2, term: 1, snapshot });
    expect(solo.member.logTerms).toEqual([1, 1, 1, 1]);
    expect(solo.member.commit).toBe(2);
  });

  it('a snapshot that is older than the commit index is ignored', () => {
    const solo = new Solo(3, {}, { log: [1, 1, 1], commit: 3 });
    const snapshot = { index: 2, term: 1, confState: solo.member.storage.confState, data: NO_DATA };
    expect(solo.step(MsgSnap, { from: 2, term: 1, snapshot })).toMatchObject([{ type: MsgAppResp, index: 3 }]);
    expect(solo.member.logTerms).toEqual([1, 1, 1]);
  });

  it('a snapshot includes the latest configuration', () => {
    const solo = new Solo(3);
    const confState = { ...solo.member.storage.confState, voters: [1, 2], learners: [7] };
    solo.step(MsgSnap, { from: 2, term: 1, snapshot: { index: 5, term: 1, confState, data: NO_DATA } });
    expect(solo.member.node.status().confState).toEqual(confState);
  });
});

describe('8 Client interaction', () => {
  it('a leader commits an empty entry at the start of its term', () => {
    const cluster = new Cluster(3, {}, new Map([disk(1, [1]), disk(2, [1]), disk(3, [1])]));
    const top = cluster.elect(1);
    expect(top.logTerms).toEqual([1, 2]);
    expect(top.commit).toBe(2);
  });

  it('a server that is not the leader names the leader', () => {
    const cluster = new Cluster(3, { disableProposalForwarding: true });
    cluster.elect(1);
    expect(cluster.member(2).node.propose(text('x'))).toEqual({
      ok: false,
      reason: 'forwarding-disabled',
      leader: 1,
    });
  });

  it('a server without a known leader refuses proposals', () => {
    expect(new Solo(3).member.node.propose(text('x'))).toEqual({ ok: false, reason: 'no-leader', leader: 0 });
  });

  it('a read waits for a majority of heartbeat responses, and returns the commit index at its arrival', () => {
    const cluster = new Cluster(3);
    const top = cluster.elect(1);
    top.node.propose(text('x'));
    cluster.settle();
    cluster.block(({ type }) => type === MsgHeartbeatResp);
    top.node.readIndex(text('r1'));
    cluster.settle();
    expect(top.readStates).toEqual([]);
    cluster.heal();
    cluster.tickAll(1);
    expect(top.readStates).toEqual([{ index: 2, context: text('r1') }]);
  });

  it('a single response is not a majority of five', () => {
    const solo = leader(5);
    const { term } = solo.member;
    for (const from of [2, 3]) solo.step(MsgAppResp, { from, term, index: 1 });
    solo.member.node.readIndex(text('r'));
    solo.sent();
    solo.step(MsgHeartbeatResp, { from: 2, term, context: text('r') });
    expect(solo.member.readStates).toEqual([]);
    solo.step(MsgHeartbeatResp, { from: 3, term, context: text('r') });
    expect(solo.member.readStates).toHaveLength(1);
  });

  it('a leader does not answer reads before it has committed an entry of its term', () => {
    const solo = leader(3, [1, 1]);
    const { term } = solo.member;
    solo.member.node.readIndex(text('r'));
    const beats = solo.tick().filter(({ type }) => type === MsgHeartbeat);
    for (const { to, context } of beats) solo.step(MsgHeartbeatResp, { from: to, term, context });
    expect(solo.member.readStates).toEqual([]);
    solo.step(MsgAppResp, { from: 2, term, index: 3 });
    solo.step(MsgHeartbeatResp, { from: 2, term, context: text('r') });
    expect(solo.member.readStates).toEqual([{ index: 3, context: text('r') }]);
  });

  it('a follower forwards reads and receives the result (dissertation 6.4)', () => {
    const cluster = new Cluster(3);
    cluster.elect(1);
    cluster.member(3).node.readIndex(text('far'));
    cluster.settle();
    expect(cluster.member(3).readStates).toEqual([{ index: 1, context: text('far') }]);
  });
});
