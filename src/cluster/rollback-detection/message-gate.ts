/**
 * Filters the messages for a core that may have forgotten its promises. Drops vote requests that
 * this member must not grant, messages of leaders that it must not follow, and appends from a
 * leader whose log contradicts entries that are committed here.
 */
import type { Message } from '../../raft/messages.ts';
import { MessageType } from '../../raft/messages.ts';
import type { RaftLogStore } from '../../storage/log/raft-log/raft-log-store.ts';
import type { Quarantine } from '../quarantine.ts';
import type { VotePermission } from './vote-permission.ts';

export interface GatedMember {
  readonly log: RaftLogStore;
  readonly votes: VotePermission;
  readonly quarantine: Quarantine;
}

/** Whether the core may step the message. `term` and `commitIndex` are this member's. */
export function mayTake(
  message: Message,
  { log, votes, quarantine }: GatedMember,
  term: number,
  commitIndex: number,
): boolean {
  if (!quarantine.hasSoundLog) return false;
  switch (message.type) {
    case MessageType.MsgPreVote:
      // The core rejects it with the current term. Without that answer, the sender might never
      // catch up with the term, and no candidate might ever win.
      if (message.term <= term) return votes.attested;
      return votes.mayVoteFor({ term: message.logTerm, index: message.index }, message.term);
    case MessageType.MsgVote:
      return votes.mayVoteFor({ term: message.logTerm, index: message.index }, message.term);
    case MessageType.MsgTimeoutNow:
      return votes.mayLead;
    // An answer would help the leader to commit entries, or to confirm that it still leads.
    case MessageType.MsgHeartbeat:
      return votes.attested;
    case MessageType.MsgApp:
      // One message proves nothing: history-review.ts finds out whose log has diverged.
      return votes.attested && (message.term < term || !contradictsCommitted(message, commitIndex, log));
    default:
      return true;
  }
}

/** Whether the message shows that an entry that is committed here differs from the leader's. */
function contradictsCommitted({ index, logTerm, entries }: Message, commitIndex: number, log: RaftLogStore): boolean {
  const differs = (at: number, term: number): boolean => {
    const own = at > commitIndex ? term : log.term(at);
    return typeof own === 'number' && own !== term;
  };
  if (differs(index, logTerm)) return true;
  // Entries that are committed here arrive again only when a message is repeated, or while the
  // leader searches for the last entry that both logs share.
  for (const entry of entries) {
    if (entry.index > commitIndex) return false;
    if (differs(entry.index, entry.term)) return true;
  }
  return false;
}
