/**
 * Elections: starting one, voting, and counting the votes (Raft paper, sections 5.2 and 5.4.1;
 * dissertation, sections 4.2.3, 6.4 and 9.6 for disruptive servers, leases and pre-votes).
 *
 * A vote counts only once it is durable. A candidate's vote for itself therefore also arrives as a
 * message.
 */
import { handleAppendEntries, handleHeartbeat, handleSnapshot } from './append-entries.ts';
import { CAMPAIGN_TRANSFER, MessageType, newMessage, NO_DATA, NONE } from '../messages.ts';
import type { Message } from '../messages.ts';
import { VoteResult } from '../tracker/quorum.ts';
import type { Raft } from '../raft.ts';
import { StateType } from '../ready.ts';
import { broadcastAppend } from './replication.ts';
import type { ProposalRefused, StepResult } from '../results.ts';
import { STEPPED } from '../results.ts';

/**
 * Why an election is held. A transfer skips the pre-vote and overrides leases, because the leader
 * itself requested it.
 */
export type CampaignType = 'pre-election' | 'election' | 'transfer';

/**
 * Starts an election if this node may: it must be a voter without a committed but unapplied
 * configuration change, which may have removed it or changed the quorum that it needs.
 */
export function hup(raft: Raft, type: CampaignType): void {
  if (raft.state === StateType.Leader || !raft.promotable() || raft.log.hasUnappliedConfChange()) return;
  campaign(raft, type);
}

/**
 * Becomes a candidate or pre-candidate, and requests the votes of all voters, including its own.
 */
function campaign(raft: Raft, type: CampaignType): void {
  const isPreVote = type === 'pre-election';
  if (isPreVote) raft.becomePreCandidate();
  else raft.becomeCandidate();
  const term = isPreVote ? raft.term + 1 : raft.term;
  for (const id of raft.tracker.voterIds()) {
    if (id === raft.id) {
      const own = newMessage(isPreVote ? MessageType.MsgPreVoteResp : MessageType.MsgVoteResp, id);
      own.term = term;
      raft.send(own);
      continue;
    }
    const request = newMessage(isPreVote ? MessageType.MsgPreVote : MessageType.MsgVote, id);
    request.term = term;
    request.index = raft.log.lastIndex();
    request.logTerm = raft.log.lastTerm();
    request.context = type === 'transfer' ? CAMPAIGN_TRANSFER : NO_DATA;
    raft.send(request);
  }
}

/** Whether a vote request belongs to a leadership transfer. */
function isTransfer(context: Uint8Array): boolean {
  if (context.length !== CAMPAIGN_TRANSFER.length) return false;
  return context.every((byte, i) => byte === CAMPAIGN_TRANSFER[i]);
}

/**
 * Whether to ignore a vote request of a higher term, including its term. This is the case if a
 * leader sent a message to this node within the minimum election timeout: the candidate was then
 * partitioned or removed (paper, section 6; dissertation, section 4.2.3).
 */
export function isWithinLease(raft: Raft, request: Message): boolean {
  if (!raft.config.checkQuorum || raft.lead === NONE || isTransfer(request.context)) return false;
  return raft.electionElapsed < raft.config.electionTick;
}

function voteResponseType(type: MessageType): MessageType {
  return type === MessageType.MsgPreVote ? MessageType.MsgPreVoteResp : MessageType.MsgVoteResp;
}

/** Rejects a vote request. The rejection carries this node's term and commit index. */
export function rejectVote(raft: Raft, request: Message): void {
  const response = newMessage(voteResponseType(request.type), request.from);
  response.term = raft.term;
  response.reject = true;
  if (raft.config.commitInVoteRejections) {
    response.commit = raft.log.committed;
    response.logTerm = raft.log.termOrZero(response.commit);
  }
  raft.send(response);
}

/**
 * Grants or rejects a vote request of the current term or, for a pre-vote, of a later one. Learners
 * vote too: one that was promoted may not know it yet, and its vote may be needed.
 */
export function handleVoteRequest(raft: Raft, request: Message): void {
  const isPreVote = request.type === MessageType.MsgPreVote;
  const mayVote =
    raft.vote === request.from || (raft.vote === NONE && raft.lead === NONE) || (isPreVote && request.term > raft.term);
  if (!mayVote || !raft.log.isUpToDate(request.index, request.logTerm)) {
    rejectVote(raft, request);
    return;
  }
  // A granted pre-vote carries the requested term, not ours. With ours, the candidate would ignore
  // it as stale.
  const response = newMessage(voteResponseType(request.type), request.from);
  response.term = request.term;
  raft.send(response);
  if (!isPreVote) {
    raft.electionElapsed = 0;
    raft.vote = request.from;
  }
}

/** Candidate or pre-candidate: handles a message of the current term. */
export function stepCandidate(raft: Raft, message: Message): StepResult {
  switch (message.type) {
    case MessageType.MsgProp:
      return { ok: false, reason: 'no-leader', leader: NONE } satisfies ProposalRefused;
    case MessageType.MsgApp:
      raft.becomeFollower(message.term, message.from);
      handleAppendEntries(raft, message);
      return STEPPED;
    case MessageType.MsgHeartbeat:
      raft.becomeFollower(message.term, message.from);
      handleHeartbeat(raft, message);
      return STEPPED;
    case MessageType.MsgSnap:
      raft.becomeFollower(message.term, message.from);
      handleSnapshot(raft, message);
      return STEPPED;
    case MessageType.MsgPreVoteResp:
      // A response to the other kind of request is stale: a pre-vote is not a vote.
      if (raft.state === StateType.PreCandidate) handleVoteResponse(raft, message);
      return STEPPED;
    case MessageType.MsgVoteResp:
      if (raft.state === StateType.Candidate) handleVoteResponse(raft, message);
      return STEPPED;
    default:
      return STEPPED;
  }
}

/**
 * Commits up to the commit index of a vote rejection, if this node has the entry there, because the
 * logs are equal up to it. Returns true if this ends the election: a configuration change must be
 * applied first.
 */
function learnCommit(raft: Raft, { reject, commit, logTerm }: Message): boolean {
  if (!reject || !raft.log.maybeCommit(commit, logTerm) || !raft.log.hasUnappliedConfChange()) return false;
  raft.becomeFollower(raft.term, NONE);
  return true;
}

function handleVoteResponse(raft: Raft, response: Message): void {
  if (learnCommit(raft, response)) return;
  raft.tracker.recordVote(response.from, !response.reject);
  const result = raft.tracker.tallyVotes();
  if (result === VoteResult.Lost) {
    raft.becomeFollower(raft.term, NONE);
  } else if (result === VoteResult.Won) {
    if (raft.state === StateType.PreCandidate) {
      campaign(raft, 'election');
    } else {
      raft.becomeLeader();
      broadcastAppend(raft);
    }
  }
}
