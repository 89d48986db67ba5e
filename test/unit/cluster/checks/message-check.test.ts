// Which messages may reach the Raft core.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { INDEX_MAX, refuseMessage, TERM_JUMP_MAX, TERM_MAX } from '../../../../src/cluster/checks/message-check.ts';
import type { ReceivingMember, RefusalKind } from '../../../../src/cluster/checks/message-check.ts';
import type { Entry, Message } from '../../../../src/raft/messages.ts';
import { MessageType, newMessage } from '../../../../src/raft/messages.ts';

const MEMBER: ReceivingMember = { id: 1, term: 5, leaderId: 2, leading: false, lastIndex: 100 };
const LEADER: ReceivingMember = { ...MEMBER, leaderId: 1, leading: true };

function message(type: MessageType, changes: Partial<Message> = {}): Message {
  return { ...newMessage(type, 1), from: 2, term: 5, ...changes };
}

function entry(term: number, index: number, data = new Uint8Array(0)): Entry {
  return { type: 0, term, index, data };
}

function kindOf(one: Message, member = MEMBER, sender = 2): RefusalKind | null {
  return refuseMessage(one, sender, member)?.kind ?? null;
}

describe('a valid message', () => {
  const context = Uint8Array.of(1, 2, 3);
  it.each<[string, Message, ReceivingMember?]>([
    ['entries', message(MessageType.MsgApp, { index: 100, logTerm: 4, entries: [entry(4, 101), entry(5, 102)] })],
    ['a commit index ahead of the log', message(MessageType.MsgApp, { index: 100, logTerm: 5, commit: 9_000 })],
    ['a probe behind the log', message(MessageType.MsgApp, { index: 500, logTerm: 5 })],
    ['entries of a new term', message(MessageType.MsgApp, { from: 2, term: 6 })],
    ['entries of a past term', message(MessageType.MsgApp, { term: 3 })],
    ['a heartbeat', message(MessageType.MsgHeartbeat, { commit: 100, context })],
    ['an acknowledgement', message(MessageType.MsgAppResp, { index: 100 }), LEADER],
    ['a rejection', message(MessageType.MsgAppResp, { index: 90, reject: true, rejectHint: 40, logTerm: 2 }), LEADER],
    ['a request for a vote', message(MessageType.MsgVote, { term: 6, index: 700, logTerm: 5 })],
    ['a request for a pre-vote', message(MessageType.MsgPreVote, { term: 6, index: 700, logTerm: 5 })],
    ['a rejection by a member that was never in a term', message(MessageType.MsgVoteResp, { term: 0, reject: true })],
    ['a forwarded read', message(MessageType.MsgReadIndex, { from: 3, term: 0, entries: [entry(0, 0, context)] })],
    [
      'the response to a read of this member',
      message(MessageType.MsgReadIndex, { from: 1, term: 0, entries: [entry(0, 0, context)] }),
      LEADER,
    ],
    ['its answer', message(MessageType.MsgReadIndexResp, { index: 100, entries: [entry(0, 0, context)] })],
    ['a request to take over leadership', message(MessageType.MsgTimeoutNow)],
    ['a forwarded leadership transfer', message(MessageType.MsgTransferLeader, { from: 3 }), LEADER],
  ])('passes: %s', (_, one, member = MEMBER) => {
    expect(refuseMessage(one, 2, member)).toBeNull();
  });
});

describe('an invalid message', () => {
  it.each<[RefusalKind, string, Message, ReceivingMember?]>([
    ['misaddressed', 'is for another member', message(MessageType.MsgHeartbeat, { to: 3 })],
    ['misaddressed', 'is from a member other than the sender', message(MessageType.MsgHeartbeat, { from: 3 })],
    ['misaddressed', 'has no sender', message(MessageType.MsgReadIndex, { from: 0 })],
    ['kind', 'is a proposal', message(MessageType.MsgProp, { entries: [entry(0, 0)] })],
    ['kind', 'is local', message(MessageType.MsgHup)],
    ['kind', 'makes a member forget its leader', message(MessageType.MsgForgetLeader)],
    ['kind', 'is a snapshot outside of a transfer', message(MessageType.MsgSnap)],
    ['kind', 'is of an unknown type', message(99 as MessageType)],
    ['term', 'has no term', message(MessageType.MsgHeartbeat, { term: 0 })],
    ['term', 'has a log that is newer than its term', message(MessageType.MsgVote, { term: 6, logTerm: 7 })],
    ['leadership', 'claims a term that another member leads', message(MessageType.MsgApp), { ...MEMBER, leaderId: 3 }],
    ['leadership', 'claims the term of this leader', message(MessageType.MsgHeartbeat), LEADER],
    ['leadership', 'requests a takeover from an unknown leader', message(MessageType.MsgTimeoutNow, { term: 6 })],
    ['index', 'commits missing entries', message(MessageType.MsgHeartbeat, { commit: 101 })],
    ['index', 'commits missing entries, in a new term', message(MessageType.MsgHeartbeat, { term: 6, commit: 101 })],
    [
      'index',
      'acknowledges entries that this leader does not have',
      message(MessageType.MsgAppResp, { index: 101 }),
      LEADER,
    ],
    [
      'index',
      'has a hint above the rejected index',
      message(MessageType.MsgAppResp, { index: 5, reject: true, rejectHint: 6 }),
    ],
    ['malformed', 'skips an entry', message(MessageType.MsgApp, { index: 100, logTerm: 5, entries: [entry(5, 102)] })],
    ['malformed', 'has decreasing terms', message(MessageType.MsgApp, { logTerm: 5, entries: [entry(4, 1)] })],
    ['malformed', 'has entries of a later term', message(MessageType.MsgApp, { logTerm: 5, entries: [entry(6, 1)] })],
    ['malformed', 'requests a read without a context', message(MessageType.MsgReadIndex, { term: 0 })],
    [
      'malformed',
      'has entries although its type has none',
      message(MessageType.MsgHeartbeat, { entries: [entry(5, 1)] }),
    ],
    ['malformed', 'has a long context', message(MessageType.MsgHeartbeat, { context: new Uint8Array(65) })],
  ])('is rejected (%s): it %s', (kind, _, one, member = MEMBER) => {
    expect(kindOf(one, member)).toBe(kind);
  });

  it('is rejected exactly above each limit', () => {
    const heartbeat = (term: number): Message => message(MessageType.MsgHeartbeat, { term });
    expect(kindOf(heartbeat(5 + TERM_JUMP_MAX))).toBeNull();
    expect(kindOf(heartbeat(6 + TERM_JUMP_MAX))).toBe('ahead');
    const late = { ...MEMBER, term: TERM_MAX - 1 };
    expect(kindOf(heartbeat(TERM_MAX), late)).toBeNull();
    expect(kindOf(heartbeat(TERM_MAX + 1), late)).toBe('term');
    const probe = (index: number): Message => message(MessageType.MsgApp, { index, logTerm: 5 });
    expect(kindOf(probe(INDEX_MAX))).toBeNull();
    expect(kindOf(probe(INDEX_MAX + 1))).toBe('index');
  });

  it('is rejected with a reason, whatever its fields contain', async () => {
    const number = fc.oneof(
      fc.constantFrom(0, 1, 2, 5, 100, 101, -1, NaN, 0.5, Infinity),
      fc.double(),
      fc.maxSafeNat(),
    );
    const type = fc.oneof(fc.constantFrom(...Object.values(MessageType)), fc.nat(40)) as fc.Arbitrary<MessageType>;
    const any = fc.record<Message>({
      type,
      to: fc.constantFrom(1, 1, 1, 2),
      from: fc.constantFrom(2, 2, 2, 1, 0),
      term: number,
      logTerm: number,
      index: number,
      commit: number,
      rejectHint: number,
      reject: fc.boolean(),
      snapshot: fc.constant(null),
      context: fc.uint8Array({ maxLength: 70 }),
      entries: fc.array(
        fc.record<Entry>({ type: fc.constant(0), term: number, index: number, data: fc.uint8Array({ maxLength: 70 }) }),
        { maxLength: 3 },
      ),
    });
    await fc.assert(
      fc.property(any, fc.constantFrom(MEMBER, LEADER), (one, member) => {
        const refusal = refuseMessage(one, 2, member);
        const numbers = [one.term, one.logTerm, one.index, one.commit, one.rejectHint];
        if (refusal === null) expect(numbers.every((value) => Number.isSafeInteger(value) && value >= 0)).toBe(true);
        else expect(refusal.reason).toMatch(/^Msg/);
      }),
      { numRuns: 5_000 },
    );
  });
});
