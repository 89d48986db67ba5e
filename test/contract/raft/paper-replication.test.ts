// The rules of sections 5.3 to 5.5 of the Raft paper (extended version), with one test per
// sentence.
import { describe, expect, it } from 'vitest';
import { MessageType } from '../../../src/raft/messages.ts';
import { StateType } from '../../../src/raft/ready.ts';
import { Cluster, disk, text } from '../../support/raft/cluster.ts';
import { entriesOf, leader, Solo } from '../../support/raft/node.ts';

const { MsgApp, MsgAppResp, MsgHeartbeat, MsgVote, MsgVoteResp } = MessageType;

describe('5.3 Log replication', () => {
  it('a leader appends a command and sends it to all others in parallel', () => {
    const solo = leader(3);
    for (const from of [2, 3]) solo.step(MsgAppResp, { from, term: 1, index: 1 });
    solo.member.node.propose(text('x'));
    const appends = solo.sent();
    expect(appends.map(({ type, to }) => ({ type, to }))).toEqual([
      { type: MsgApp, to: 2 },
      { type: MsgApp, to: 3 },
    ]);
    for (const { index, logTerm, entries } of appends) {
      expect({ index, logTerm }).toEqual({ index: 1, logTerm: 1 });
      expect(entries).toMatchObject([{ index: 2, term: 1, data: text('x') }]);
    }
  });

  it.each([
    { voters: 3, acks: 0, committed: false },
    { voters: 3, acks: 1, committed: true },
    { voters: 4, acks: 1, committed: false },
    { voters: 4, acks: 2, committed: true },
    { voters: 5, acks: 1, committed: false },
    { voters: 5, acks: 2, committed: true },
  ])('an entry is committed when a majority including the leader has it: %o', ({ voters, acks, committed }) => {
    const solo = leader(voters);
    for (let from = 2; from < 2 + acks; from++) solo.step(MsgAppResp, { from, term: 1, index: 1 });
    expect(solo.member.commit).toBe(committed ? 1 : 0);
  });

  it('a single server commits an entry once it is on its own disk', () => {
    const cluster = new Cluster(1);
    const only = cluster.elect(1);
    only.diskStalled = true;
    only.node.propose(text('x'));
    cluster.settle();
    expect(only.commit).toBe(1);
    only.diskStalled = false;
    cluster.settle();
    expect(only.commit).toBe(2);
  });

  it('committing an entry commits all entries before it, including those of earlier leaders', () => {
    const solo = leader(3, [1, 1, 2]);
    solo.step(MsgAppResp, { from: 2, term: solo.member.term, index: 4 });
    expect(solo.member.commit).toBe(4);
    expect(solo.member.applied.map(({ term }) => term)).toEqual([1, 1, 2, 3]);
  });

  it('the leader sends its commit index with the entries that follow', () => {
    const solo = leader(3);
    solo.step(MsgAppResp, { from: 2, term: 1, index: 1 });
    solo.member.node.propose(text('x'));
    expect(solo.sent().filter(({ to }) => to === 2)).toMatchObject([{ type: MsgApp, commit: 1 }]);
  });

  it('a follower applies committed entries in log order', () => {
    const solo = new Solo(3, {}, { log: [1, 1, 1] });
    solo.step(MsgApp, { from: 2, term: 1, index: 3, logTerm: 1, entries: entriesOf([1], 4), commit: 3 });
    expect(solo.member.applied.map(({ index }) => index)).toEqual([1, 2, 3]);
    solo.step(MsgHeartbeat, { from: 2, term: 1, commit: 4 });
    expect(solo.member.applied.map(({ index }) => index)).toEqual([1, 2, 3, 4]);
  });

  it('a follower commits no further than the entries it has from this leader', () => {
    const solo = new Solo(3, {}, { log: [1, 1, 1, 1] });
    solo.step(MsgApp, { from: 2, term: 2, index: 2, logTerm: 1, commit: 4 });
    expect(solo.member.commit).toBe(2);
  });

  it.each([
    { name: 'is missing', log: [1], index: 3, logTerm: 1 },
    { name: 'has another term', log: [1, 1, 1], index: 3, logTerm: 2 },
  ])('a follower rejects entries if the one before them $name', ({ log, index, logTerm }) => {
    const solo = new Solo(3, {}, { log });
    const answers = solo.step(MsgApp, { from: 2, term: 3, index, logTerm, entries: entriesOf([3], index + 1) });
    expect(answers).toMatchObject([{ type: MsgAppResp, to: 2, index, reject: true }]);
    expect(solo.member.logTerms).toEqual(log);
  });

  it('an entry that conflicts with a new one is removed with all entries after it', () => {
    const solo = new Solo(3, {}, { log: [1, 2, 2, 2] });
    solo.step(MsgApp, { from: 2, term: 3, index: 1, logTerm: 1, entries: entriesOf([3], 2) });
    expect(solo.member.logTerms).toEqual([1, 3]);
  });

  it('entries that do not conflict are kept, even after those in the message', () => {
    const solo = new Solo(3, {}, { log: [1, 1, 1, 1] });
    solo.step(MsgApp, { from: 2, term: 1, index: 1, logTerm: 1, entries: entriesOf([1], 2) });
    expect(solo.member.logTerms).toEqual([1, 1, 1, 1]);
  });

  it.each([
    { name: 'a', log: [1, 1, 1, 4, 4, 5, 5, 6, 6] },
    { name: 'b', log: [1, 1, 1, 4] },
    { name: 'c', log: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6] },
    { name: 'd', log: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7] },
    { name: 'e', log: [1, 1, 1, 4, 4, 4, 4] },
    { name: 'f', log: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3] },
  ])('a leader makes the log of follower ($name) in figure 7 equal to its own', ({ log }) => {
    const own = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
    // The third voter is new, so that the leader in the figure can win.
    const cluster = new Cluster(3, {}, new Map([disk(1, own, { term: 7 }), disk(2, log, { term: 7 })]));
    const top = cluster.elect(1);
    expect(top.logTerms).toEqual([...own, 8]);
    expect(cluster.member(2).logTerms).toEqual([...own, 8]);
    expect(cluster.member(2).commit).toBe(11);
  });

  it('a leader never overwrites or removes entries of its own log', () => {
    const solo = leader(3, [1, 1, 2]);
    const { term } = solo.member;
    solo.step(MsgAppResp, { from: 2, term, index: 3, reject: true, rejectHint: 1, logTerm: 1 });
    solo.step(MsgApp, { from: 3, term, index: 0, logTerm: 0, entries: entriesOf([1, 1, 1, 1], 1) });
    solo.member.node.propose(text('x'));
    expect(solo.member.logTerms).toEqual([1, 1, 2, 3, 3]);
  });

  it('probing backwards takes one message per term, not one per entry', () => {
    const own = [1, ...Array<number>(50).fill(3), 5];
    const theirs = [1, ...Array<number>(60).fill(2), ...Array<number>(60).fill(4)];
    const cluster = new Cluster(
      3,
      {},
      new Map([disk(1, own, { term: 5 }), disk(2, theirs), disk(3, own, { term: 5 })]),
    );
    let probes = 0;
    cluster.block((message) => {
      if (message.type === MsgAppResp && message.from === 2 && message.reject) probes++;
      return false;
    });
    cluster.elect(1);
    expect(cluster.member(2).logTerms).toEqual([...own, 6]);
    expect(probes).toBeLessThanOrEqual(3);
  });

  it("a follower's hint is the last entry whose term is not above the leader's", () => {
    const solo = new Solo(3, {}, { log: [1, 3, 3, 4, 4, 5, 5, 5, 6], term: 7 });
    expect(solo.step(MsgApp, { from: 2, term: 7, index: 8, logTerm: 3 })).toMatchObject([
      { type: MsgAppResp, index: 8, reject: true, rejectHint: 3, logTerm: 3 },
    ]);
  });

  it('a follower responds with its commit index to a message about committed entries', () => {
    const solo = new Solo(3, {}, { log: [1, 1, 1], commit: 3 });
    expect(solo.step(MsgApp, { from: 2, term: 1, index: 1, logTerm: 1, entries: entriesOf([1], 2) })).toMatchObject([
      { type: MsgAppResp, index: 3, reject: false },
    ]);
  });

  it('a leader resends entries until every follower has them', () => {
    const cluster = new Cluster(3);
    const top = cluster.elect(1);
    cluster.block(({ type, to }) => type === MsgApp && to === 3);
    top.node.propose(text('x'));
    cluster.settle();
    expect(cluster.member(3).appliedText).toEqual([]);
    cluster.heal();
    cluster.tickAll(3);
    expect(cluster.member(3).appliedText).toEqual(['x']);
  });
});

describe('5.4 Safety', () => {
  it.each([
    { log: [1, 1], index: 2, logTerm: 1, granted: true },
    { log: [1, 1], index: 3, logTerm: 1, granted: true },
    { log: [1, 1], index: 1, logTerm: 1, granted: false },
    { log: [1, 1], index: 1, logTerm: 2, granted: true },
    { log: [1, 2], index: 9, logTerm: 1, granted: false },
    { log: [], index: 0, logTerm: 0, granted: true },
  ])('5.4.1: a vote requires a log that is at least as up-to-date: %o', ({ log, index, logTerm, granted }) => {
    const solo = new Solo(3, {}, { log, term: 2 });
    expect(solo.step(MsgVote, { from: 2, term: 3, index, logTerm })).toMatchObject([{ reject: !granted }]);
  });

  it('5.4.2: a leader does not commit entries of earlier terms by counting replicas (figure 8)', () => {
    const solo = leader(5, [1, 2]);
    const { term } = solo.member;
    for (const from of [2, 3]) solo.step(MsgAppResp, { from, term, index: 2 });
    expect(solo.member.commit).toBe(0);
  });

  it('5.4.2: once an entry of its own term is committed, so are all entries before it', () => {
    const solo = leader(5, [1, 2]);
    const { term } = solo.member;
    for (const from of [2, 3]) solo.step(MsgAppResp, { from, term, index: 3 });
    expect(solo.member.commit).toBe(3);
  });

  it('5.4.3: a server without a committed entry cannot be elected', () => {
    const cluster = new Cluster(3);
    const top = cluster.elect(1);
    cluster.isolate(3);
    top.node.propose(text('x'));
    cluster.settle();
    cluster.isolate(1);
    cluster.member(3).node.campaign();
    cluster.settle();
    expect(cluster.member(3).state).not.toBe(StateType.Leader);
    cluster.elect(2);
    expect(cluster.member(3).appliedText).toEqual(['x']);
  });
});

describe('5.5 Follower and candidate crashes', () => {
  it('a repeated AppendEntries has no further effect', () => {
    const solo = new Solo(3, {}, { log: [1] });
    const append = { from: 2, term: 1, index: 1, logTerm: 1, entries: entriesOf([1, 1], 2), commit: 1 };
    const first = solo.step(MsgApp, append);
    expect(solo.step(MsgApp, append)).toEqual(first);
    expect(solo.member.logTerms).toEqual([1, 1, 1]);
  });

  it('a follower that crashed catches up when it restarts', () => {
    const cluster = new Cluster(3);
    const top = cluster.elect(1);
    const crashed = cluster.member(3);
    crashed.diskStalled = true;
    top.node.propose(text('x'));
    cluster.settle();
    crashed.crashAndRestart();
    crashed.diskStalled = false;
    expect(crashed.appliedText).toEqual([]);
    cluster.tickAll(3);
    expect(crashed.appliedText).toEqual(['x']);
  });

  it('term and vote survive a crash', () => {
    const solo = new Solo(3);
    solo.step(MsgVote, { from: 2, term: 4 });
    solo.member.crashAndRestart();
    expect(solo.member.node.status().hardState).toMatchObject({ term: 4, vote: 2 });
    expect(solo.step(MsgVote, { from: 3, term: 4 })).toMatchObject([{ to: 3, reject: true }]);
  });

  it('a node sends no promise before it is on disk (figure 2, persistent state)', () => {
    const solo = new Solo(3);
    solo.member.diskStalled = true;
    expect(solo.step(MsgVote, { from: 2, term: 1 })).toEqual([]);
    expect(solo.step(MsgApp, { from: 2, term: 1, entries: entriesOf([1], 1) })).toEqual([]);
    solo.member.diskStalled = false;
    expect(solo.sent().map(({ type }) => type)).toEqual([MsgVoteResp, MsgAppResp]);
  });
});
