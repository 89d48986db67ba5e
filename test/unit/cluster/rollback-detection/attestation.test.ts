// The pure parts of attestation: which records contradict the disk, who may vote, and whose history
// differs.
import { describe, expect, it } from 'vitest';
import type { EntryId, PeerRecord } from '../../../../src/cluster/rollback-detection/attestation.ts';
import { decodeAttestation, encodeAttestation } from '../../../../src/cluster/rollback-detection/attestation.ts';
import { HistoryComparison } from '../../../../src/cluster/rollback-detection/history-comparison.ts';
import { contradiction, isEverybody, isMajority } from '../../../../src/cluster/rollback-detection/judge-start.ts';
import { PeerRecords } from '../../../../src/cluster/rollback-detection/peer-records.ts';
import { VotePermission } from '../../../../src/cluster/rollback-detection/vote-permission.ts';
import type { Message } from '../../../../src/raft/messages.ts';
import { MessageType, newMessage } from '../../../../src/raft/messages.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { SOUND_REPORT } from '../../../support/cluster/member-report.ts';

const place = (term: number, index: number): EntryId => ({ term, index });

describe('the record that another member has', () => {
  const own = { generation: 5, startId: 'this', place: place(3, 10) };
  const record = (changes: Partial<PeerRecord>): PeerRecord => ({
    generation: 4,
    startId: 'before',
    acknowledged: place(3, 10),
    ...changes,
  });

  it.each([
    ['nothing', null],
    ['an earlier start', record({})],
    ['this start', record({ generation: 5, startId: 'this' })],
    ['fewer entries of this term', record({ acknowledged: place(3, 9) })],
    ['more entries of an earlier term, which a later leader may have replaced', record({ acknowledged: place(2, 99) })],
  ])('does not contradict a disk when it is %s', (_, known) => {
    expect(contradiction(own, known)).toBeNull();
  });

  it.each([
    ['a later start', record({ generation: 6 }), 'later-start'],
    ['another process with the same generation', record({ generation: 5 }), 'later-start'],
    ['one more entry of the same term', record({ acknowledged: place(3, 11) }), 'lost-promise'],
    ['a vote in a later term', record({ acknowledged: place(4, 0) }), 'lost-promise'],
  ] as const)('contradicts it when it is %s', (_, known, expected) => {
    expect(contradiction(own, known)).toBe(expected);
  });
});

describe('a majority', () => {
  const confState = { voters: [1, 2, 3], learners: [9], votersOutgoing: [], learnersNext: [], autoLeave: false };

  it('is more than half of the voters, in both halves of a joint configuration', () => {
    expect(isMajority(confState, new Set([1, 9]))).toBe(false);
    expect(isMajority(confState, new Set([1, 2]))).toBe(true);
    expect(isEverybody(confState, new Set([1, 2]))).toBe(false);
    const joint = { ...confState, votersOutgoing: [4, 5] };
    expect(isMajority(joint, new Set([1, 2, 4]))).toBe(false);
    expect(isMajority(joint, new Set([1, 2, 4, 5]))).toBe(true);
    expect(isEverybody(joint, new Set([1, 2, 3, 4, 5]))).toBe(true);
  });
});

describe('the permission to vote', () => {
  it('exists only after it was granted', () => {
    const votes = new VotePermission(() => place(1, 1));
    expect([votes.attested, votes.mayLead, votes.mayVoteFor(place(9, 9), 9)]).toEqual([false, false, false]);
    votes.grant(null, 0);
    expect([votes.attested, votes.mayLead, votes.mayVoteFor(place(0, 0), 1)]).toEqual([true, true, true]);
  });

  it('no longer includes leading after that was withdrawn, even if it is granted later', () => {
    const votes = new VotePermission(() => place(1, 1));
    votes.withdraw();
    votes.grant(null, 0);
    expect([votes.attested, votes.mayLead, votes.mayVoteFor(place(1, 1), 1)]).toEqual([true, false, true]);
  });

  it('holds only for terms that no other voter had reached', () => {
    const votes = new VotePermission(() => place(1, 1));
    votes.grant(null, 7);
    expect([6, 7, 8].map((term) => votes.mayVoteFor(place(1, 1), term))).toEqual([false, false, true]);
  });

  it("has a floor until the member's log has reached it, or the floor is dropped", () => {
    let end = place(2, 5);
    const votes = new VotePermission(() => end);
    votes.grant(place(2, 7), 0);
    expect(votes.mayLead).toBe(false);
    expect([place(2, 6), place(1, 99)].map((one) => votes.mayVoteFor(one, 4))).toEqual([false, false]);
    expect([place(2, 7), place(3, 1)].map((one) => votes.mayVoteFor(one, 4))).toEqual([true, true]);
    end = place(2, 7);
    expect(votes.mayLead).toBe(true);
    expect(votes.dropFloor()).toBeNull();

    const alone = new VotePermission(() => place(2, 5));
    alone.grant(place(2, 7), 0);
    expect(alone.dropFloor()).toEqual(place(2, 7));
    expect(alone.mayVoteFor(place(2, 6), 4)).toBe(true);
  });
});

describe('the records of other members', () => {
  function fileWith(
    text: string | null,
  ): { text: string | null; writes: number } & Parameters<typeof PeerRecords.open>[0] {
    const file = {
      text,
      writes: 0,
      read: () => Promise.resolve(file.text),
      write: (next: string) => {
        file.text = next;
        file.writes += 1;
        return Promise.resolve();
      },
    };
    return file;
  }

  const answer = (changes: Partial<Message>): Message => ({
    ...newMessage(MessageType.MsgAppResp, 1),
    from: 2,
    ...changes,
  });

  it('keep the latest start and the acknowledged entries, even after a restart', async () => {
    const file = fileWith(null);
    const records = await PeerRecords.open(file, silentLogger);
    expect(records.of(2)).toBeNull();
    await records.remember(2, { generation: 3, startId: 'c' });
    await records.remember(2, { generation: 2, startId: 'b' });
    await records.remember(2, { generation: 3, startId: 'other' });
    expect(file.writes).toBe(1);
    records.received(answer({ term: 4, index: 9 }));
    records.received(answer({ term: 4, index: 8 }));
    records.received(answer({ term: 3, index: 99 }));
    records.received(answer({ term: 4, index: 50, reject: true }));
    records.received(answer({ type: MessageType.MsgHeartbeatResp, term: 7 }));
    const expected = { generation: 3, startId: 'c', acknowledged: place(4, 9) };
    expect(records.of(2)).toEqual(expected);
    await records.save();
    expect((await PeerRecords.open(file, silentLogger)).of(2)).toEqual(expected);
    records.received(answer({ type: MessageType.MsgVoteResp, term: 5, index: 7 }));
    expect(records.of(2)?.acknowledged).toEqual(place(5, 0));
  });

  it('drop removed members, and start empty if they are corrupt', async () => {
    const file = fileWith(null);
    const records = await PeerRecords.open(file, silentLogger);
    await records.remember(2, { generation: 1, startId: 'a' });
    records.forget([2]);
    expect(records.of(2)).toBeNull();
    expect((await PeerRecords.open(fileWith('{"version":1,'), silentLogger)).of(2)).toBeNull();
  });
});

describe('histories', () => {
  const sum = (from: number, end: number, value: number): { from: number; end: number; sum: number } => ({
    from,
    end,
    sum: value,
  });

  it('with the same start position must have equal checksums', () => {
    const histories = new HistoryComparison();
    expect(histories.of(2)).toBe('unknown');
    histories.compare(2, sum(0, 5, 7), sum(0, 5, 7));
    expect(histories.of(2)).toBe('equal');
    histories.compare(2, sum(0, 6, 7), null);
    histories.compare(2, sum(0, 6, 7), sum(0, 7, 8));
    expect(histories.of(2)).toBe('equal');
    histories.compare(2, sum(0, 9, 8), sum(0, 9, 7));
    expect(histories.of(2)).toBe('different');
  });

  it('with different start positions must keep a constant difference, modulo 2^32', () => {
    const histories = new HistoryComparison();
    histories.compare(2, sum(0, 5, 10), sum(4, 5, 0xffff_fffe));
    expect(histories.of(2)).toBe('unknown');
    histories.compare(2, sum(0, 6, 13), sum(4, 6, 1));
    expect(histories.of(2)).toBe('equal');
    histories.compare(2, sum(0, 7, 13), sum(4, 7, 2));
    expect(histories.of(2)).toBe('different');
    histories.compare(2, sum(0, 8, 13), sum(8, 8, 0));
    histories.compare(2, sum(0, 9, 14), sum(8, 9, 1));
    expect(histories.of(2)).toBe('equal');
  });
});

describe('an attestation', () => {
  const attestation = {
    generation: 1,
    startId: 'a',
    recognised: true,
    logEnd: place(1, 2),
    term: 3,
    voters: [1, 2],
    votersOutgoing: [],
    applied: place(1, 2),
    history: { from: 0, end: 1, sum: 0xffff_ffff },
    historyThere: null,
    termThere: 1,
    agreeing: 2,
    record: { generation: 1, startId: 'b', acknowledged: place(1, 1) },
    ...SOUND_REPORT,
    quarantine: 'damaged' as const,
    featureLevel: 2,
    erasedThrough: 7,
    asksToRejoin: true,
    invitation: 'a token',
    reclaimRemaining: 0,
  };

  it('round-trips, without fields of a later version', () => {
    expect(decodeAttestation(encodeAttestation(attestation))).toEqual(attestation);
    const later = new TextEncoder().encode(JSON.stringify({ ...attestation, news: 1 }));
    expect(decodeAttestation(later)).toEqual(attestation);
  });

  it('reads as one of the first feature level when an earlier version sent it', () => {
    const later = new Set(['featureLevel', 'erasedThrough', 'term', 'voters']);
    const earlier = Object.fromEntries(Object.entries(attestation).filter(([name]) => !later.has(name)));
    const bytes = new TextEncoder().encode(JSON.stringify(earlier));
    expect(decodeAttestation(bytes)).toEqual({ ...earlier, featureLevel: 1, erasedThrough: 0, term: 0, voters: [] });
  });

  it('is rejected if it is malformed', () => {
    for (const text of ['', 'null', '{}', JSON.stringify({ ...attestation, generation: -1 }), '\ud800']) {
      const bytes = new TextEncoder().encode(text);
      expect(() => decodeAttestation(bytes)).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
    }
  });
});
