/**
 * Decides whether a message from another member may reach the Raft core. The core asserts on input
 * that no correct member sends. Without this check, one message could end the process, or persist a
 * term so high that no election can follow.
 *
 * Pure: it sees the message and a few values of the receiver. The transport has already proven who
 * the sender is. A correct member is never refused, however far either side is behind, except for a
 * snapshot of a past term. A member that falsely claims to have won an election cannot be detected:
 * Raft trusts its members.
 */
import type { Entry, Message } from '../../raft/messages.ts';
import { EntryType, MessageType, messageTypeName } from '../../raft/messages.ts';

/**
 * Highest term and index that a message may contain. With an election every 100 ms, a term takes
 * 890,000 years to get there. Sums of a few such numbers are still safe integers.
 */
export const TERM_MAX = 2 ** 48;
export const INDEX_MAX = 2 ** 48;

/**
 * How far the term of a message may be ahead of the receiver's: 19 days of continuous elections,
 * one every 100 ms. Pre-votes keep a partitioned member from raising its term, so a larger jump
 * means damage.
 */
export const TERM_JUMP_MAX = 2 ** 24;

/** Size limit of a read request's context, in bytes. The core's own contexts are shorter. */
const CONTEXT_MAX = 64;

/** What the checks need to know about the receiver of a message. */
export interface ReceivingMember {
  readonly id: number;
  readonly term: number;
  /** The leader of that term; 0: none is known. */
  readonly leaderId: number;
  readonly leading: boolean;
  /** Last index of its log, including entries that are not durable yet. */
  readonly lastIndex: number;
}

/**
 * What is wrong with a message, as a metric label. Only `stale` and `restless` happen between
 * correct members. `restless`: its sender has raised the term too often; see `term-claims.ts`.
 * `ahead`: its term is more than {@link TERM_JUMP_MAX} ahead. The receiver must approach that term
 * step by step, because two members that refuse each other's terms would never elect a leader.
 */
export type RefusalKind =
  | 'stale'
  | 'misaddressed'
  | 'kind'
  | 'malformed'
  | 'term'
  | 'ahead'
  | 'index'
  | 'leadership'
  | 'restless';

export interface Refusal {
  readonly kind: RefusalKind;
  /** For people to read. */
  readonly reason: string;
}

/** Types that a follower forwards to the leader unchanged, so that `from` is not the sender. */
const PASSED_ON: ReadonlySet<MessageType> = new Set([MessageType.MsgReadIndex, MessageType.MsgTransferLeader]);

/**
 * Types that members send each other. Proposals are forwarded above Raft, and snapshots have their
 * own transfer.
 */
const SENT: ReadonlySet<MessageType> = new Set([
  MessageType.MsgApp,
  MessageType.MsgAppResp,
  MessageType.MsgVote,
  MessageType.MsgVoteResp,
  MessageType.MsgHeartbeat,
  MessageType.MsgHeartbeatResp,
  MessageType.MsgTransferLeader,
  MessageType.MsgTimeoutNow,
  MessageType.MsgReadIndex,
  MessageType.MsgReadIndexResp,
  MessageType.MsgPreVote,
  MessageType.MsgPreVoteResp,
]);

const ENTRY_TYPES: ReadonlySet<number> = new Set(Object.values(EntryType));

/** Types that have entries. */
const WITH_ENTRIES: ReadonlySet<MessageType> = new Set([
  MessageType.MsgApp,
  MessageType.MsgReadIndex,
  MessageType.MsgReadIndexResp,
]);

/** Types that only the leader of their term sends. */
const FROM_LEADER: ReadonlySet<MessageType> = new Set([
  MessageType.MsgApp,
  MessageType.MsgHeartbeat,
  MessageType.MsgSnap,
  MessageType.MsgTimeoutNow,
  MessageType.MsgReadIndexResp,
]);

/**
 * Returns null when the core may step the message. `sender` is the member whose connection it
 * arrived on.
 */
export function refuseMessage(message: Message, sender: number, member: ReceivingMember): Refusal | null {
  const { type } = message;
  if (!SENT.has(type)) return refusal('kind', message, 'is never sent between members');
  return refuseAddress(message, sender, member) ?? refuseTerm(message, member) ?? refuseContent(message, member);
}

/**
 * Checks the MsgSnap of a transfer in the same way, before any record is accepted.
 * `snapshot-check.ts` checks its data.
 */
export function refuseSnapshotMessage(message: Message, sender: number, member: ReceivingMember): Refusal | null {
  const { type, snapshot, term } = message;
  if (type !== MessageType.MsgSnap || snapshot === null) return refusal('kind', message, 'is not a snapshot');
  const general = refuseAddress(message, sender, member) ?? refuseTerm(message, member);
  if (general !== null) return general;
  if (term < member.term)
    return refusal('stale', message, `has the past term ${term}: this member is in term ${member.term}`);
  if (!isCount(snapshot.index, INDEX_MAX) || snapshot.index === 0) {
    return refusal('index', message, `has index ${snapshot.index}`);
  }
  if (!isCount(snapshot.term, term) || snapshot.term === 0) {
    return refusal('term', message, `replaces an entry of term ${snapshot.term} in term ${term}`);
  }
  return null;
}

function refuseAddress(message: Message, sender: number, { id }: ReceivingMember): Refusal | null {
  const { to, from, type } = message;
  if (to !== id) return refusal('misaddressed', message, `is for member ${to}, not ${id}`);
  // A forwarded request may come back: its receiver no longer led, and this member leads now.
  if (from === sender || (PASSED_ON.has(type) && isCount(from, Number.MAX_SAFE_INTEGER) && from !== 0)) return null;
  return refusal('misaddressed', message, `claims to be from member ${from}, but came from member ${sender}`);
}

function refuseTerm(message: Message, { term: own, leaderId, leading }: ReceivingMember): Refusal | null {
  const { type, term, from } = message;
  if (!isCount(term, TERM_MAX)) return refusal('term', message, `has term ${term}, above ${TERM_MAX}`);
  if (term > own + TERM_JUMP_MAX) {
    return refusal('ahead', message, `has term ${term}, more than ${TERM_JUMP_MAX} above this member's ${own}`);
  }
  if (PASSED_ON.has(type)) return null;
  // A member that was never in a term refuses votes with term 0.
  const isRefusedVote = message.reject && (type === MessageType.MsgVoteResp || type === MessageType.MsgPreVoteResp);
  if (term === 0 && !isRefusedVote) return refusal('term', message, 'has no term');
  if (term !== own || !FROM_LEADER.has(type)) return null;
  if (leading) return refusal('leadership', message, `claims term ${term}, which this member leads`);
  if (leaderId !== 0 && leaderId !== from) {
    return refusal('leadership', message, `claims term ${term}, which member ${leaderId} leads`);
  }
  return null;
}

function refuseContent(message: Message, member: ReceivingMember): Refusal | null {
  const { type, term, logTerm, index, commit, rejectHint, context, entries, snapshot } = message;
  if (snapshot !== null) return refusal('malformed', message, 'has a snapshot');
  if (entries.length > 0 && !WITH_ENTRIES.has(type)) return refusal('malformed', message, 'has entries');
  if (context.length > CONTEXT_MAX) return refusal('malformed', message, `has a context of ${context.length} bytes`);
  if (!isCount(index, INDEX_MAX) || !isCount(commit, INDEX_MAX) || !isCount(rejectHint, INDEX_MAX)) {
    return refusal('index', message, `has an index above ${INDEX_MAX}`);
  }
  if (!isCount(logTerm, type === MessageType.MsgAppResp || term === 0 ? TERM_MAX : term)) {
    return refusal('term', message, `has a log of term ${logTerm} in term ${term}`);
  }
  return refuseByType(message, member);
}

function refuseByType(message: Message, member: ReceivingMember): Refusal | null {
  const { type, term, index, commit, rejectHint, reject } = message;
  switch (type) {
    case MessageType.MsgApp:
      return refuseEntries(message);
    case MessageType.MsgHeartbeat:
      // A leader never sends a commit index beyond what this member has acknowledged.
      if (term >= member.term && commit > member.lastIndex) {
        return refusal(
          'index',
          message,
          `has commit index ${commit}, beyond the end of the log at ${member.lastIndex}`,
        );
      }
      return null;
    case MessageType.MsgAppResp:
      if (reject && rejectHint > index) return refusal('index', message, `rejects ${index} and hints at ${rejectHint}`);
      if (member.leading && term === member.term && index > member.lastIndex) {
        return refusal('index', message, `has index ${index}, beyond the end of the log at ${member.lastIndex}`);
      }
      return null;
    case MessageType.MsgTimeoutNow:
      // The target of a leadership transfer has the leader's whole log, and is therefore in its
      // term.
      if (term > member.term) return refusal('leadership', message, `is of term ${term}, which has no leader here yet`);
      // Each MsgTimeoutNow starts an election. The message is stale, not wrong, if the target has
      // restarted since and knows no leader yet.
      if (member.leaderId === 0 && term === member.term)
        return refusal('stale', message, 'comes while there is no leader');
      return null;
    case MessageType.MsgReadIndex:
    case MessageType.MsgReadIndexResp:
      return refuseRequest(message);
    default:
      return null;
  }
}

/** Entries are consecutive, and their terms never go back. */
function refuseEntries(message: Message): Refusal | null {
  const { term, logTerm, index, entries } = message;
  let last = logTerm;
  let next = index + 1;
  for (const entry of entries) {
    if (!ENTRY_TYPES.has(entry.type)) return refusal('malformed', message, `has an entry of type ${entry.type}`);
    if (entry.index !== next) return refusal('malformed', message, `has entry ${entry.index} in place of ${next}`);
    if (!(entry.term >= last && entry.term <= term) || entry.term === 0) {
      return refusal('malformed', message, `has an entry of term ${entry.term} between ${last} and ${term}`);
    }
    last = entry.term;
    next += 1;
  }
  return null;
}

/** A read's context travels as the data of its only entry. */
function refuseRequest(message: Message): Refusal | null {
  const [request, ...more]: readonly (Entry | undefined)[] = message.entries;
  if (request !== undefined && more.length === 0 && request.data.length <= CONTEXT_MAX) return null;
  return refusal('malformed', message, 'does not have exactly one entry with a short context');
}

/** A whole number from 0 to `max`. */
function isCount(value: number, max: number): boolean {
  return Number.isSafeInteger(value) && value >= 0 && value <= max;
}

function refusal(kind: RefusalKind, { type }: Message, problem: string): Refusal {
  return { kind, reason: `${messageTypeName(type)} ${problem}` };
}
