/** Pitfalls of configuration changes. */
import { expect } from 'vitest';
import { confChange, ConfChangeTransition, ConfChangeType } from '../../../../src/raft/conf-change/conf-change.ts';
import type { ConfChangeSingle } from '../../../../src/raft/conf-change/conf-change.ts';
import { StateType } from '../../../../src/raft/ready.ts';
import { Cluster, text } from '../../../support/raft/cluster.ts';
import type { Scenario } from './scenario.ts';
import { invalidChange, invalidChangeInJoint, undecodableProposal } from './invalid-changes.ts';

const add = (nodeId: number): ConfChangeSingle => ({ type: ConfChangeType.AddNode, nodeId });
const remove = (nodeId: number): ConfChangeSingle => ({ type: ConfChangeType.RemoveNode, nodeId });

/**
 * Every leader proposes to leave a joint configuration, even if the leader that entered it is gone.
 */
const autoLeaveLost: Scenario = {
  pitfall: 'auto-leave lost on leader change',
  run() {
    const cluster = new Cluster(4, {}, new Map(), { voters: [1, 2, 3] });
    const first = cluster.elect(1);
    // The change is committed and applied, but the old leader fails before it can propose to leave.
    first.applyStalled = true;
    first.node.proposeConfChange(confChange([remove(3), add(4)]));
    cluster.settle();
    cluster.tickAll(1);
    expect(cluster.member(2).storage.confState.votersOutgoing).toEqual([1, 2, 3]);
    cluster.isolate(1);
    cluster.elect(2);
    for (const id of [2, 4]) {
      expect(cluster.member(id).storage.confState).toMatchObject({ voters: [1, 2, 4], votersOutgoing: [] });
    }
    return cluster;
  },
};

/**
 * A refused attempt to leave (during a leadership transfer) is repeated with the next applied
 * entry.
 */
const autoLeaveRefused: Scenario = {
  pitfall: 'auto-leave lost because of a leadership transfer',
  run() {
    const cluster = new Cluster(4, {}, new Map(), { voters: [1, 2, 3] });
    const leader = cluster.elect(1);
    leader.applyStalled = true;
    leader.node.proposeConfChange(confChange([add(4)], ConfChangeTransition.JointImplicit));
    cluster.settle();
    cluster.isolate(2);
    leader.node.transferLeadership(2);
    leader.applyStalled = false;
    cluster.settle();
    expect(leader.storage.confState.votersOutgoing).toEqual([1, 2, 3]);
    leader.tick(10);
    leader.node.propose(text('next'));
    cluster.settle();
    expect(leader.storage.confState).toMatchObject({ voters: [1, 2, 3, 4], votersOutgoing: [] });
    return cluster;
  },
};

/**
 * A follower that receives a change within a snapshot applies it once, and then the entries after
 * the snapshot.
 */
const changeRacesSnapshot: Scenario = {
  pitfall: 'a configuration change racing a snapshot',
  run() {
    const cluster = new Cluster(4, {}, new Map(), { voters: [1, 2, 3] });
    const leader = cluster.elect(1);
    cluster.isolate(3);
    leader.node.proposeConfChange(confChange([add(4)]));
    cluster.settle();
    leader.storage.createSnapshot(leader.appliedIndex, leader.storage.confState, text('with 4'));
    leader.storage.compact(leader.appliedIndex);
    // While the snapshot is being sent, the other nodes commit the next change.
    leader.node.proposeConfChange(confChange([remove(2)]));
    cluster.settle();
    cluster.heal();
    cluster.tickAll(5);
    for (const id of [1, 3, 4]) {
      expect(cluster.member(id).storage.confState).toMatchObject({ voters: [1, 3, 4], votersOutgoing: [] });
      expect(cluster.member(id).node.status().confState).toEqual(cluster.member(id).storage.confState);
    }
    return cluster;
  },
};

/** A snapshot replaces the whole configuration: none of the previous members remains. */
const configurationKeptOverSnapshot: Scenario = {
  pitfall: 'the old configuration kept over a snapshot',
  run() {
    const cluster = new Cluster(4, {}, new Map(), { voters: [1, 2, 3] });
    const leader = cluster.elect(1);
    cluster.isolate(3);
    for (const change of [add(4), remove(2)]) {
      leader.node.proposeConfChange(confChange([change]));
      cluster.settle();
    }
    leader.storage.createSnapshot(leader.appliedIndex, leader.storage.confState, text('s'));
    leader.storage.compact(leader.appliedIndex);
    cluster.heal();
    cluster.tickAll(4);
    const behind = cluster.member(3);
    expect(behind.node.status().confState.voters).toEqual([1, 3, 4]);
    // It wins with the vote of node 4, which was not in the old configuration.
    cluster.isolate(1, 2);
    cluster.elect(3);
    return cluster;
  },
};

/** A leader that is no longer a member neither leads nor accepts proposals. */
const removedLeader: Scenario = {
  pitfall: 'a removed leader keeps leading',
  run() {
    const cluster = new Cluster(3, { preVote: true, checkQuorum: true });
    const removed = cluster.elect(1);
    removed.node.proposeConfChange(confChange([remove(1)]));
    cluster.settle();
    expect(removed.state).toBe(StateType.Follower);
    expect(removed.node.propose(text('x'))).toMatchObject({ ok: false });
    cluster.tickAll(40);
    const [leader] = cluster.leaders();
    expect([2, 3]).toContain(leader?.id);
    expect(removed.state).toBe(StateType.Follower);
    leader?.node.propose(text('y'));
    cluster.settle();
    expect(leader?.appliedText).toEqual(['y']);
    return cluster;
  },
};

/** A removed leader that is configured not to step down still accepts no proposals. */
const removedLeaderStays: Scenario = {
  pitfall: 'a removed leader that does not step down accepts proposals',
  run() {
    const cluster = new Cluster(3, { stepDownOnRemoval: false });
    const removed = cluster.elect(1);
    removed.node.proposeConfChange(confChange([remove(1)]));
    cluster.settle();
    expect(removed.state).toBe(StateType.Leader);
    expect(removed.node.propose(text('x'))).toMatchObject({ ok: false, reason: 'not-a-member' });
    return cluster;
  },
};

/**
 * A leader must not be elected by a configuration that a committed but unapplied change is about to
 * replace.
 */
const campaignBeforeApply: Scenario = {
  pitfall: 'an election by a configuration that a committed change has replaced',
  run() {
    const cluster = new Cluster(3);
    const leader = cluster.elect(1);
    const slow = cluster.member(2);
    slow.applyStalled = true;
    leader.node.proposeConfChange(confChange([remove(2)]));
    cluster.settle();
    cluster.tickAll(1);
    expect(slow.commit).toBe(2);
    slow.node.campaign();
    expect(slow.state).toBe(StateType.Follower);
    slow.applyStalled = false;
    cluster.settle();
    slow.node.campaign();
    expect(slow.state).toBe(StateType.Follower);
    return cluster;
  },
};

/**
 * A promoted learner votes before it knows about its promotion, otherwise no node could be elected.
 */
const promotedLearnerVotes: Scenario = {
  pitfall: 'a learner that was promoted, but does not know it, does not vote',
  run() {
    const cluster = new Cluster(3, {}, new Map(), { voters: [1, 2], learners: [3] });
    const leader = cluster.elect(1);
    cluster.block(({ to, from }) => to === 3 || from === 3);
    leader.node.proposeConfChange(confChange([add(3)]));
    cluster.settle();
    cluster.tickAll(1);
    expect(cluster.member(3).node.status().isLearner).toBe(true);
    cluster.isolate(1);
    cluster.elect(2);
    expect(cluster.member(3).node.status().isLearner).toBe(false);
    return cluster;
  },
};

/**
 * Vote rejections carry the commit index. A member can therefore learn about a removal that only
 * the removed member knows to be committed.
 */
const orphanedConfiguration: Scenario = {
  pitfall: 'a removal that only the removed member knows of',
  run() {
    const cluster = new Cluster(2, { preVote: true, checkQuorum: true });
    const leader = cluster.elect(1);
    const removed = cluster.member(2);
    leader.node.proposeConfChange(confChange([remove(2)]));
    cluster.collect(leader);
    cluster.release(leader, leader.persistOne());
    // Only the removed member has the entry after the removal on disk, and only it knows that the
    // removal is committed.
    leader.diskStalled = true;
    leader.applyStalled = true;
    leader.node.propose(text('behind'));
    cluster.settle();
    expect(removed.storage.confState.voters).toEqual([1]);
    leader.crashAndRestart();
    leader.diskStalled = false;
    leader.applyStalled = false;
    expect(leader.storage.confState.voters).toEqual([1, 2]);
    expect(leader.logTerms.length).toBeLessThan(removed.logTerms.length);
    cluster.tickAll(40);
    expect(leader.state).toBe(StateType.Leader);
    expect(leader.storage.confState.voters).toEqual([1]);
    return cluster;
  },
};

export const memberships: readonly Scenario[] = [
  autoLeaveLost,
  autoLeaveRefused,
  changeRacesSnapshot,
  configurationKeptOverSnapshot,
  invalidChange,
  invalidChangeInJoint,
  undecodableProposal,
  removedLeader,
  removedLeaderStays,
  campaignBeforeApply,
  promotedLearnerVotes,
  orphanedConfiguration,
];
