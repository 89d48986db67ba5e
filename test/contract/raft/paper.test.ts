// The rules of sections 5.1 and 5.2 of the Raft paper (extended version), with one test per
// sentence. paper-replication.test.ts and paper-extensions.test.ts cover the later sections.
import { describe, expect, it } from 'vitest';
import { MessageType } from '../../../src/raft/messages.ts';
import { StateType } from '../../../src/raft/ready.ts';
import { candidate, entriesOf, leader, Solo } from '../../support/raft/node.ts';

const { MsgApp, MsgHeartbeat, MsgVote, MsgVoteResp } = MessageType;

describe('5.1 Raft basics', () => {
  it.each([
    ['follower', () => new Solo(3)],
    ['candidate', () => candidate(3)],
    ['leader', () => leader(3)],
  ])('a %s that receives a larger term adopts it and becomes a follower', (_role, make) => {
    const solo = make();
    solo.step(MsgApp, { from: 2, term: 9 });
    expect(solo.member.term).toBe(9);
    expect(solo.member.state).toBe(StateType.Follower);
    expect(solo.member.node.softState().leader).toBe(2);
  });

  it('a request with a stale term is rejected', () => {
    const solo = new Solo(3, {}, { log: [1, 2], term: 3 });
    expect(solo.step(MsgApp, { from: 2, term: 2, index: 2, logTerm: 2, entries: entriesOf([2], 3) })).toEqual([]);
    expect(solo.member.logTerms).toEqual([1, 2]);
    expect(solo.member.term).toBe(3);
  });

  it('a vote request with a stale term gets no vote', () => {
    const solo = new Solo(3, {}, { log: [1], term: 3 });
    expect(solo.step(MsgVote, { from: 2, term: 2, index: 9, logTerm: 2 })).toEqual([]);
    expect(solo.member.node.status().hardState.vote).toBe(0);
  });
});

describe('5.2 Leader election', () => {
  it('servers start up as followers', () => {
    const solo = new Solo(3, {}, { log: [1, 2], vote: 1 });
    expect(solo.member.state).toBe(StateType.Follower);
  });

  it('a leader sends heartbeats to all followers every heartbeat timeout', () => {
    const solo = leader(3);
    for (let i = 0; i < 5; i++) {
      const beats = solo.tick().filter(({ type }) => type === MsgHeartbeat);
      expect(beats.map(({ to }) => to)).toEqual([2, 3]);
      expect(beats.every(({ term }) => term === solo.member.term)).toBe(true);
    }
  });

  it('a follower without messages for its election timeout starts an election', () => {
    const solo = new Solo(3);
    solo.tick(9);
    expect(solo.member.state).toBe(StateType.Follower);
    solo.tick();
    expect(solo.member.state).toBe(StateType.Candidate);
  });

  it('to begin an election, a server increments its term, votes for itself and requests all other votes', () => {
    const solo = new Solo(5, {}, { log: [1, 2], term: 2 });
    const requests = solo.tick(10);
    expect(requests.map(({ type, to, term }) => ({ type, to, term }))).toEqual(
      [2, 3, 4, 5].map((to) => ({ type: MsgVote, to, term: 3 })),
    );
    expect(requests.every(({ index, logTerm }) => index === 2 && logTerm === 2)).toBe(true);
    expect(solo.member.storage.initialState().hardState).toMatchObject({ term: 3, vote: 1 });
  });

  it.each([
    { voters: 1, granted: 0, refused: 0, state: StateType.Leader },
    { voters: 3, granted: 1, refused: 0, state: StateType.Leader },
    { voters: 3, granted: 0, refused: 0, state: StateType.Candidate },
    { voters: 3, granted: 0, refused: 1, state: StateType.Candidate },
    { voters: 3, granted: 0, refused: 2, state: StateType.Follower },
    { voters: 4, granted: 1, refused: 0, state: StateType.Candidate },
    { voters: 5, granted: 1, refused: 1, state: StateType.Candidate },
    { voters: 5, granted: 2, refused: 1, state: StateType.Leader },
    { voters: 5, granted: 1, refused: 3, state: StateType.Follower },
  ])('a candidate wins with a majority of the full group: %o', ({ voters, granted, refused, state }) => {
    const solo = candidate(voters);
    for (let i = 0; i < granted + refused; i++) {
      solo.step(MsgVoteResp, { from: 2 + i, term: 1, reject: i >= granted });
    }
    expect(solo.member.state).toBe(state);
  });

  it('a server votes for at most one candidate in a term, first come first served', () => {
    const solo = new Solo(3);
    expect(solo.step(MsgVote, { from: 2, term: 1 })).toMatchObject([{ type: MsgVoteResp, to: 2, reject: false }]);
    expect(solo.step(MsgVote, { from: 3, term: 1 })).toMatchObject([{ type: MsgVoteResp, to: 3, reject: true }]);
    expect(solo.step(MsgVote, { from: 2, term: 1 })).toMatchObject([{ type: MsgVoteResp, to: 2, reject: false }]);
  });

  it('a server may vote again in the next term', () => {
    const solo = new Solo(3);
    solo.step(MsgVote, { from: 2, term: 1 });
    expect(solo.step(MsgVote, { from: 3, term: 2 })).toMatchObject([{ to: 3, term: 2, reject: false }]);
  });

  it.each([1, 2])('a candidate recognizes a leader of term %i, which is not below its own', (term) => {
    const solo = candidate(3);
    solo.step(MsgHeartbeat, { from: 2, term });
    expect(solo.member.state).toBe(StateType.Follower);
    expect(solo.member.node.softState().leader).toBe(2);
    expect(solo.member.term).toBe(term);
  });

  it('a candidate ignores a leader of a smaller term', () => {
    const solo = new Solo(3, {}, { term: 4 });
    solo.tick(10);
    solo.step(MsgApp, { from: 2, term: 4 });
    expect(solo.member.state).toBe(StateType.Candidate);
    expect(solo.member.term).toBe(5);
  });

  it('a candidate that times out starts another election in a higher term', () => {
    const solo = candidate(3);
    const requests = solo.tick(10);
    expect(solo.member.term).toBe(2);
    expect(requests.map(({ type, term }) => ({ type, term }))).toEqual([
      { type: MsgVote, term: 2 },
      { type: MsgVote, term: 2 },
    ]);
  });

  it('a new random timeout is chosen for each election', () => {
    const timeouts = [13, 17, 11];
    const solo = new Solo(3, { randomizedElectionTimeout: () => timeouts.shift() ?? 10 });
    for (const [ticks, term] of [
      [13, 1],
      [17, 2],
      [11, 3],
    ] as const) {
      solo.tick(ticks - 1);
      expect(solo.member.term).toBe(term - 1);
      solo.tick();
      expect(solo.member.term).toBe(term);
    }
  });

  it.each([
    ['hearing from the leader', (solo: Solo) => solo.step(MsgHeartbeat, { from: 2, term: 1 })],
    ['granting a vote', (solo: Solo) => solo.step(MsgVote, { from: 2, term: 1 })],
  ])('%s restarts the election timeout', (_what, hear) => {
    const solo = new Solo(3, {}, { term: 1 });
    solo.tick(9);
    hear(solo);
    solo.tick(9);
    expect(solo.member.state).toBe(StateType.Follower);
    solo.tick();
    expect(solo.member.state).toBe(StateType.Candidate);
  });

  it('rejecting a vote does not restart the election timeout', () => {
    const solo = new Solo(3, {}, { log: [1], term: 1, vote: 3 });
    solo.tick(9);
    solo.step(MsgVote, { from: 2, term: 1, index: 1, logTerm: 1 });
    solo.tick();
    expect(solo.member.state).toBe(StateType.Candidate);
  });
});
