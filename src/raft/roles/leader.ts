/**
 * A leader: tracks the progress of its followers, commits entries that are on a quorum, and
 * transfers leadership (Raft paper, sections 5.3 and 5.4; dissertation, sections 3.10 and 6.2).
 */
import { MessageType, NONE } from '../messages.ts';
import type { Message } from '../messages.ts';
import type { Progress } from '../tracker/progress.ts';
import { handleProposal } from './proposals.ts';
import type { Raft } from '../raft.ts';
import { handleReadAcknowledgement, handleReadIndex, releasePendingReads } from './reads.ts';
import { broadcastAppend, broadcastHeartbeat, maybeSendAppend, sendAppend, sendTimeoutNow } from './replication.ts';
import { STEPPED } from '../results.ts';
import type { StepResult } from '../results.ts';
import { ProgressState } from '../status.ts';

/** Leader: handles a message of the current term. */
export function stepLeader(raft: Raft, message: Message): StepResult {
  switch (message.type) {
    case MessageType.MsgBeat:
      broadcastHeartbeat(raft);
      return STEPPED;
    case MessageType.MsgCheckQuorum:
      checkQuorum(raft);
      return STEPPED;
    case MessageType.MsgProp:
      return handleProposal(raft, message);
    case MessageType.MsgReadIndex:
      handleReadIndex(raft, message);
      return STEPPED;
    default: {
      // Ignore nodes that are not in the configuration.
      const progress = raft.tracker.get(message.from);
      if (progress !== undefined) stepPeer(raft, message, progress);
      return STEPPED;
    }
  }
}

/** Handles a message from, or about, a member. */
function stepPeer(raft: Raft, message: Message, progress: Progress): void {
  switch (message.type) {
    case MessageType.MsgAppResp:
      progress.recentActive = true;
      if (message.reject) handleRejection(raft, message, progress);
      else handleAcknowledgement(raft, message, progress);
      break;
    case MessageType.MsgHeartbeatResp:
      handleHeartbeatResponse(raft, message, progress);
      break;
    case MessageType.MsgSnapStatus:
      handleSnapshotStatus(message, progress);
      break;
    case MessageType.MsgUnreachable:
      // Messages in flight are probably lost, so probe where to continue.
      if (progress.state === ProgressState.Replicate) progress.becomeProbe();
      break;
    case MessageType.MsgTransferLeader:
      handleTransferLeader(raft, message.from, progress);
      break;
    default:
  }
}

/** Steps down if no quorum has responded since the last check (dissertation, section 6.2). */
function checkQuorum(raft: Raft): void {
  if (!raft.tracker.quorumActive()) raft.becomeFollower(raft.term, NONE);
  for (const [id, progress] of raft.tracker.progress) {
    if (id !== raft.id) progress.recentActive = false;
  }
}

/**
 * The follower has no entry that matches the one before those sent. Its hint is the greatest index
 * at which the logs may agree, and its term there. Our entries with higher terms cannot match
 * either, so one probe per term is enough (end of paper section 5.3, in both directions).
 */
function handleRejection(raft: Raft, message: Message, progress: Progress): void {
  const hint =
    message.logTerm > 0 ? raft.log.findConflictByTerm(message.rejectHint, message.logTerm) : message.rejectHint;
  if (!progress.maybeDecrementTo(message.index, hint)) return;
  if (progress.state === ProgressState.Replicate) progress.becomeProbe();
  sendAppend(raft, message.from);
}

/** Handles an acknowledgement: the follower durably has the leader's log up to message.index. */
function handleAcknowledgement(raft: Raft, message: Message, progress: Progress): void {
  const { log } = raft;
  const moved = progress.maybeUpdate(message.index);
  // An acknowledgement without new information still ends a probe.
  if (!moved && (progress.match !== message.index || progress.state !== ProgressState.Probe)) return;

  if (progress.state === ProgressState.Probe) {
    progress.becomeReplicate();
  } else if (progress.state === ProgressState.Replicate) {
    progress.inflights.freeUpTo(message.index);
  } else if (progress.match + 1 >= log.firstIndex()) {
    // Regardless of where the follower got its state, the log has the next entries for it.
    progress.becomeProbe();
    progress.becomeReplicate();
  }

  const isOther = message.from !== raft.id;
  if (raft.maybeCommit()) {
    releasePendingReads(raft);
    broadcastAppend(raft);
  } else if (isOther && progress.canBumpCommit(log.committed)) {
    sendAppend(raft, message.from);
  }
  if (isOther) {
    // The window has room again, so fill it.
    while (maybeSendAppend(raft, message.from, false));
  }
  continueTransfer(raft, message.from, progress);
}

/** Tells the member to campaign, if it is the target of a transfer and has the whole log. */
function continueTransfer(raft: Raft, id: number, progress: Progress): void {
  if (id === raft.leadTransferee && progress.match === raft.log.lastIndex()) sendTimeoutNow(raft, id);
}

function handleHeartbeatResponse(raft: Raft, message: Message, progress: Progress): void {
  progress.recentActive = true;
  progress.flowPaused = false;
  // Recovers from the loss of a whole window, and from a probe after which there was nothing left
  // to send.
  if (progress.match < raft.log.lastIndex() || progress.state === ProgressState.Probe) {
    sendAppend(raft, message.from);
  }
  if (raft.config.repeatTimeoutNow) continueTransfer(raft, message.from, progress);
  handleReadAcknowledgement(raft, message.from, message.context);
}

/**
 * Handles the transport's report on how sending a snapshot ended. The follower's next response
 * shows whether the snapshot was installed.
 */
function handleSnapshotStatus(message: Message, progress: Progress): void {
  if (progress.state !== ProgressState.Snapshot) return;
  if (message.reject) progress.pendingSnapshot = 0;
  progress.becomeProbe();
  // The next message waits for a response or for the next heartbeat.
  progress.flowPaused = true;
}

/**
 * Transfers leadership to a voter: sends the entries it lacks, then tells it to campaign at once
 * (dissertation, section 3.10).
 */
function handleTransferLeader(raft: Raft, transferee: number, progress: Progress): void {
  if (progress.isLearner || raft.leadTransferee === transferee) return;
  raft.leadTransferee = NONE;
  if (transferee === raft.id) return;
  // The transfer must succeed within one election timeout.
  raft.electionElapsed = 0;
  raft.leadTransferee = transferee;
  if (progress.match === raft.log.lastIndex()) sendTimeoutNow(raft, transferee);
  else sendAppend(raft, transferee);
}
