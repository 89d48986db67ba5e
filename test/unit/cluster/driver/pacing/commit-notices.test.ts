// Commit indexes are piggybacked on entries if possible, and otherwise sent soon after.
import { beforeEach, describe, expect, it } from 'vitest';
import { CommitNotices, NOTICE_MILLIS } from '../../../../../src/cluster/driver/pacing/commit-notices.ts';
import type { Message } from '../../../../../src/raft/messages.ts';
import { MessageType, newMessage } from '../../../../../src/raft/messages.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const clock = { now: new ManualClock() };
const sent: Message[] = [];
let notices: CommitNotices;
beforeEach(() => {
  clock.now = new ManualClock();
  sent.length = 0;
  notices = new CommitNotices(clock.now, { send: (messages) => sent.push(...messages) });
});

function message(to: number, commit: number, parts: Partial<Message> = {}): Message {
  return Object.assign(newMessage(MessageType.MsgApp, to), { term: 1, index: commit, commit, ...parts });
}

function withEntries(to: number, commit: number, parts: Partial<Message> = {}): Message {
  return message(to, commit, { entries: [{ type: 0, term: 1, index: commit + 1, data: new Uint8Array(1) }], ...parts });
}

describe('a message with only a commit index', () => {
  it('is not sent if entries for the same follower carry the index soon after', () => {
    const entries = withEntries(2, 8);
    notices.send([message(2, 7), message(3, 7)]);
    expect(sent).toEqual([]);
    notices.send([entries]);
    expect(sent).toEqual([entries]);
    clock.now.advance(NOTICE_MILLIS);
    expect(sent).toEqual([entries, message(3, 7)]);
  });

  it('is sent after a moment without other messages, only the newest one for each follower', () => {
    notices.send([message(2, 7), message(3, 7)]);
    clock.now.advance(NOTICE_MILLIS - 1);
    notices.send([message(2, 8)]);
    expect(sent).toEqual([]);
    clock.now.advance(1);
    expect(sent).toEqual([message(2, 8), message(3, 7)]);
    clock.now.advance(10 * NOTICE_MILLIS);
    expect(sent.length).toBe(2);
  });

  it('waits no longer than that, whatever was sent before it', () => {
    notices.send([message(2, 1)]);
    clock.now.advance(NOTICE_MILLIS - 1);
    notices.send([withEntries(2, 2)]);
    notices.send([message(2, 3)]);
    clock.now.advance(NOTICE_MILLIS - 1);
    expect(sent).toEqual([withEntries(2, 2)]);
    clock.now.advance(1);
    expect(sent).toEqual([withEntries(2, 2), message(2, 3)]);
  });

  it.each([MessageType.MsgHeartbeat, MessageType.MsgReadIndexResp, MessageType.MsgTimeoutNow])(
    'is sent before a message of type %i',
    (type) => {
      const other = message(2, 0, { type });
      notices.send([message(2, 7), message(3, 7)]);
      notices.send([other]);
      expect(sent).toEqual([message(2, 7), other]);
      clock.now.advance(NOTICE_MILLIS);
      expect(sent).toEqual([message(2, 7), other, message(3, 7)]);
    },
  );

  it('is not replaced by entries of another term', () => {
    const entries = withEntries(2, 8, { term: 2 });
    notices.send([message(2, 7)]);
    notices.send([entries]);
    expect(sent).toEqual([message(2, 7), entries]);
  });

  it('is sent at once on demand, and never after the driver has stopped', () => {
    notices.send([message(2, 7)]);
    notices.flush();
    expect(sent).toEqual([message(2, 7)]);
    notices.send([message(2, 8)]);
    notices.stop();
    clock.now.advance(NOTICE_MILLIS);
    expect(sent.length).toBe(1);
  });
});
