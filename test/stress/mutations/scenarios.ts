/**
 * Small clusters in memory for promises about speed and side effects, which a simulated run would
 * test only by chance. Each scenario throws a Violation if its promise is broken.
 */
import { confChange, ConfChangeType } from '../../../src/raft/conf-change/conf-change.ts';
import { EMPTY_CONF_STATE, EntryType, MessageType, newMessage, NO_DATA } from '../../../src/raft/messages.ts';
import type { ConfState, Entry, Message } from '../../../src/raft/messages.ts';
import { runIndexedReads, steppingNode } from '../../support/indexes/index-runs.ts';
import { MemoryStorage } from '../../support/raft/memory-storage.ts';
import { RawNode } from '../../../src/raft/raw-node.ts';
import { StateType } from '../../../src/raft/ready.ts';
import type { RaftConfig } from '../../../src/raft/config.ts';
import { simulateLog } from '../simulation/cql/log-simulation.ts';
import { simulateStore } from '../simulation/cql/store-simulation.ts';
import { ensure } from '../simulation/virtual/violation.ts';
import { runOrderedSession, runSharedAppends } from '../../support/client/session-runs.ts';
import { runBadDays } from '../../support/consumer-groups/bad-days.ts';
import { runLoads } from '../../support/pipeline/load-runs.ts';
import { cqlNodes, reclaimingNode } from '../../support/pipeline/load-subjects.ts';
import { runRestores } from '../../support/restore/restore-runs.ts';
import { cutOffLeaderJudgesNothing, failedStartEnds, setBackMemberElectsNobody } from './member-scenarios.ts';
import { chunksAreWholeTransactions, configurationIsKept, timeNeverGoesBack } from './state-scenarios.ts';
import * as archive from './archive-scenarios.ts';
import * as backup from './backup-scenarios.ts';
import { failedConnectionsAreFreed } from './client-scenarios.ts';
import * as cql from './cql-scenarios.ts';
import * as growth from './growth-scenarios.ts';
import { groupsKeepPromises } from './group-scenarios.ts';
import {
  projectionsCatchUp,
  projectionsComeToRest,
  projectionsForget,
  projectionsHandleOnce,
} from '../../support/projections/scenarios.ts';
import * as storage from './storage-scenarios.ts';

const VOTERS = [1, 2, 3];

/** A node whose log is immediately durable. */
class QuickNode {
  readonly storage = new MemoryStorage();
  readonly node: RawNode;
  /** Messages to others. */
  readonly outbox: Message[] = [];

  constructor(
    id: number,
    terms: readonly number[],
    settings: Partial<RaftConfig> = {},
    voters: Partial<ConfState> = {},
  ) {
    const confState = { ...EMPTY_CONF_STATE, voters: VOTERS, ...voters };
    this.storage.applySnapshot({ index: 1, term: 1, confState, data: NO_DATA });
    const entries = terms.map((term, i): Entry => ({ type: EntryType.Normal, term, index: i + 2, data: NO_DATA }));
    this.storage.append(entries);
    this.storage.setHardState({ term: terms.at(-1) ?? 1, vote: 0, commit: 1 });
    this.node = RawNode.create({
      id,
      storage: this.storage,
      applied: 1,
      electionTick: 10,
      heartbeatTick: 1,
      inflightMsgsMax: 8,
      randomizedElectionTimeout: (ticks) => ticks + id,
      ...settings,
    });
  }

  get state(): StateType {
    return this.node.softState().state;
  }

  get term(): number {
    return this.node.status().hardState.term;
  }

  do(input: (node: RawNode) => void): void {
    input(this.node);
    while (this.node.hasReady()) {
      const { messages, append, apply } = this.node.ready();
      this.outbox.push(...messages);
      if (append !== null) {
        if (append.hardState !== null) this.storage.setHardState(append.hardState);
        this.storage.append(append.entries);
      }
      for (const message of [...(append?.responses ?? []), ...(apply?.responses ?? [])]) {
        if (message.to === this.node.id) this.node.step(message);
        else this.outbox.push(message);
      }
    }
  }
}

/** Delivers messages between the nodes until there are none left. Returns all messages. */
function exchange(nodes: readonly QuickNode[]): Message[] {
  const delivered: Message[] = [];
  for (;;) {
    const message = nodes.find(({ outbox }) => outbox.length > 0)?.outbox.shift();
    if (message === undefined) return delivered;
    delivered.push(message);
    nodes.find(({ node }) => node.id === message.to)?.do((node) => node.step(message));
    ensure(delivered.length < 5_000, 'the message exchange ends', () => `${delivered.length} messages without an end`);
  }
}

function request(type: MessageType, from: number, to: number, term: number, index: number, logTerm: number): Message {
  return Object.assign(newMessage(type, to), { from, term, index, logTerm });
}

/**
 * Logs that diverge in many entries of few terms converge with about one probe per term (paper, end
 * of section 5.3).
 */
function logsMeetQuickly(): void {
  const common = [1, 1];
  const leader = new QuickNode(1, [...common, ...Array<number>(200).fill(4)]);
  const behind = new QuickNode(2, [...common, ...Array<number>(200).fill(2), ...Array<number>(100).fill(3)]);
  leader.do((node) => node.campaign());
  const messages = exchange([leader, behind]);
  ensure(leader.state === StateType.Leader, 'the higher term wins', () => `state ${leader.state}`);
  ensure(behind.storage.lastIndex() === leader.storage.lastIndex(), 'logs meet', () => `${behind.storage.lastIndex()}`);
  const rejections = messages.filter(({ type, reject }) => type === MessageType.MsgAppResp && reject).length;
  ensure(
    rejections <= 4,
    'logs meet quickly',
    () => `${rejections} rejected probes for logs that diverge in three terms`,
  );
}

/**
 * Rejecting a candidate of the same term repeatedly does not keep a node from campaigning (paper,
 * section 5.2).
 */
function hopelessCandidateDelaysNobody(): void {
  const voter = new QuickNode(1, [1, 1, 1]);
  for (let tick = 1; tick <= 22; tick++) {
    if (tick % 5 === 0) voter.do((node) => node.step(request(MessageType.MsgVote, 2, 1, 2, 1, 1)));
    voter.do((node) => node.tick());
  }
  const asked = voter.outbox.some(({ type }) => type === MessageType.MsgVote);
  ensure(
    asked,
    'a hopeless candidate delays no election',
    () => 'no election within two timeouts while rejecting votes',
  );
}

/**
 * A pre-vote is rejected if the candidate's log could not win the vote (dissertation, section 9.6).
 */
function preVoteSparesTheTerm(): void {
  const voter = new QuickNode(1, [1, 1, 1], { preVote: true });
  voter.do((node) => node.step(request(MessageType.MsgPreVote, 2, 1, 2, 1, 1)));
  const [answer] = voter.outbox;
  ensure(answer?.reject === true, 'a pre-vote needs an up-to-date log', () => 'granted to a shorter log');
}

/**
 * A leader without responses steps down within two election timeouts (dissertation, section 6.2).
 */
function lonelyLeaderStepsDown(): void {
  const nodes = VOTERS.map((id) => new QuickNode(id, [1], { checkQuorum: true }));
  const [leader] = nodes as [QuickNode];
  const leads = (): boolean => leader.state === StateType.Leader;
  leader.do((node) => node.campaign());
  exchange(nodes);
  ensure(leads(), 'an election is won', () => `state ${leader.state}`);
  for (let tick = 0; tick < 21; tick++) leader.do((node) => node.tick());
  ensure(!leads(), 'a lonely leader steps down', () => 'it still leads after two election timeouts');
}

/** A node with an active leader ignores vote requests, including their term (paper, section 6). */
function leaseKeepsTheLeader(): void {
  const follower = new QuickNode(1, [1], { checkQuorum: true });
  follower.do((node) => node.step(request(MessageType.MsgHeartbeat, 3, 1, 2, 0, 0)));
  follower.do((node) => node.step(request(MessageType.MsgVote, 2, 1, 9, 5, 2)));
  ensure(follower.term === 2, 'a lease keeps the leader', () => `term ${follower.term} after a vote request`);
}

/**
 * In a joint configuration, a candidate needs a majority of both halves (dissertation, section
 * 4.3).
 */
function bothHalvesElect(): void {
  const joint = { voters: [1, 4, 5], votersOutgoing: [1, 2, 3] };
  const candidate = new QuickNode(1, [1], {}, joint);
  candidate.do((node) => node.campaign());
  const leadsAfterVoteOf = (from: number): boolean => {
    candidate.do((node) => node.step(request(MessageType.MsgVoteResp, from, 1, candidate.term, 0, 0)));
    return candidate.state === StateType.Leader;
  };
  ensure(!leadsAfterVoteOf(4), 'both halves elect', () => 'the incoming half elected alone');
  ensure(!leadsAfterVoteOf(5), 'both halves elect', () => 'the incoming half elected alone');
  ensure(leadsAfterVoteOf(3), 'both halves elect', () => 'not elected by majorities of both halves');
}

/**
 * A configuration change must wait until the previous one is applied (dissertation, section 4.1).
 */
function oneChangeAtATime(): void {
  const nodes = VOTERS.map((id) => new QuickNode(id, [1]));
  const [leader] = nodes as [QuickNode];
  leader.do((node) => node.campaign());
  exchange(nodes);
  // No node responds from here on, so the first change stays uncommitted.
  const propose = (nodeId: number): string | null => {
    let ignored: string | null = null;
    leader.do((node) => {
      const result = node.proposeConfChange(confChange([{ type: ConfChangeType.AddNode, nodeId }]));
      ignored = result.ok ? result.ignoredConfChange : result.reason;
    });
    return ignored;
  };
  ensure(propose(4) === null, 'one membership change at a time', () => 'the first one was refused');
  ensure(propose(5) !== null, 'one membership change at a time', () => 'a second one was accepted');
}

/**
 * The leader's commit index does not commit entries after those that were just compared (paper,
 * figure 2).
 */
function onlyComparedIsCommitted(): void {
  const follower = new QuickNode(1, [1, 1, 2, 2]);
  // The leader of term 3 knows that its own entries up to 5 are committed. It probes at entry 3 and
  // has nothing to add.
  const probe = { ...request(MessageType.MsgApp, 3, 1, 3, 3, 1), commit: 5 };
  follower.do((node) => node.step(probe));
  const { commit } = follower.node.status().hardState;
  ensure(
    commit === 3,
    'a follower commits only what was compared',
    () => `it committed up to ${commit}, but only 3 was compared`,
  );
}

/**
 * A node with a slow disk requests votes only after its new term is durable. Otherwise it could win
 * through the votes of others, crash, forget the term, and win it again with a different log.
 * (Found by the simulator: seeds 17,524 and 19,751 of its first version.)
 */
function candidacyIsDurable(): void {
  const { node } = new QuickNode(1, [1]);
  node.campaign();
  const { messages, append } = node.ready();
  const asks = ({ type }: Message): boolean => type === MessageType.MsgVote;
  ensure(
    !messages.some(asks),
    'a candidacy is durable before votes are asked for',
    () => 'votes were requested immediately',
  );
  const asked = append?.responses.filter(asks).length ?? 0;
  ensure(asked === 2, 'votes are requested once the candidacy is durable', () => `${asked} votes were requested`);
}

/**
 * A late snapshot does not revert a compacted log to an index below its commit index (paper,
 * section 7).
 */
function lateSnapshotIsIgnored(): void {
  const follower = new QuickNode(1, [1, 1, 1, 1]);
  follower.do((node) => node.step({ ...request(MessageType.MsgHeartbeat, 3, 1, 2, 0, 0), commit: 5 }));
  follower.storage.compact(4);
  const snapshot = { index: 3, term: 1, confState: { ...EMPTY_CONF_STATE, voters: VOTERS }, data: NO_DATA };
  follower.do((node) => node.step({ ...request(MessageType.MsgSnap, 3, 1, 2, 0, 0), snapshot }));
  const { hardState, lastIndex } = follower.node.status();
  ensure(lastIndex === 5 && hardState.commit === 5, 'a late snapshot is ignored', () => {
    return `the log ends at ${lastIndex}, commit ${hardState.commit}, after a snapshot of 3`;
  });
}

/** Runs with seeds 1 to `last`. */
async function seeded(run: (seed: number) => Promise<unknown>, last = 30): Promise<void> {
  for (let seed = 1; seed <= last; seed++) await run(seed);
}

export const SCENARIOS = {
  'a session keeps its order over broken calls': () => seeded(runOrderedSession),
  'appends that share a call are independent': () => seeded(runSharedAppends),
  'failed connections are freed': failedConnectionsAreFreed,
  'a consumer group gets through bad days': () => seeded(runBadDays, 15),
  'loads equal the model': () => seeded((seed) => runLoads(reclaimingNode, seed), 5),
  'loads on a follower equal the model': () => runLoads(cqlNodes, 1),
  'indexed reads equal a scan': () => seeded((seed) => runIndexedReads(steppingNode, seed), 6),
  'consumer groups keep their promises': groupsKeepPromises,
  'server projections handle each event once': projectionsHandleOnce,
  'server projections catch up': projectionsCatchUp,
  'server projections come to rest': projectionsComeToRest,
  'server projections forget erased events': projectionsForget,
  'a roll of the log writes little': growth.rollWritesLittle,
  'reclaiming goes on beside erasures': growth.reclaimingGoesOn,
  'erasures compact reclaimed pages once': growth.reclaimedPagesArePurgedOnce,
  'erasures share their compactions': growth.closeRangesAreJoined,
  'forgotten events leave the store': growth.forgottenEventsLeaveTheStore,
  'forgotten events leave the archive': growth.forgottenEventsLeaveTheArchive,
  'a lost event is damage': growth.lostEventIsDamage,
  'indexes are compacted in pieces': growth.indexesAreCompactedInPieces,
  'a late snapshot is ignored': lateSnapshotIsIgnored,
  'a candidacy is durable before votes are asked for': candidacyIsDurable,
  'both halves of a joint configuration elect': bothHalvesElect,
  'one membership change at a time': oneChangeAtATime,
  'a follower commits only what was compared': onlyComparedIsCommitted,
  'logs meet quickly': logsMeetQuickly,
  'a hopeless candidate delays no election': hopelessCandidateDelaysNobody,
  'a pre-vote spares the term': preVoteSparesTheTerm,
  'a lonely leader steps down': lonelyLeaderStepsDown,
  'a lease keeps the leader': leaseKeepsTheLeader,
  'a torn flush leaves nothing': storage.tornFlushLeavesNothing,
  'a hole is refused': storage.holeIsRefused,
  'a damaged mark loses nothing': storage.damagedMarkLosesNothing,
  'a recovered flush is durable': storage.recoveredFlushIsDurable,
  'a configuration is kept': configurationIsKept,
  'chunks of a snapshot are whole transactions': chunksAreWholeTransactions,
  'a restore answers as the original did': () => seeded(runRestores, 6),
  'a member that was set back elects nobody': setBackMemberElectsNobody,
  'a start that fails ends': failedStartEnds,
  'a leader that is cut off judges nothing': cutOffLeaderJudgesNothing,
  'time never goes back': timeNeverGoesBack,
  'leaders share the log of a CQL database': () => seeded(simulateLog, 200),
  'nodes share a CQL database': () => seeded(simulateStore, 60),
  'a deposed leader rewrites nothing': cql.deposedLeaderRewritesNothing,
  'an interrupted rewrite is finished': cql.interruptedRewriteIsFinished,
  'a rewritten commit is recognized': cql.rewrittenCommitIsRecognized,
  'an unanswered commit stays unknown': cql.unansweredCommitStaysUnknown,
  'reclaiming waits for the archive': archive.reclaimingWaits,
  'lost moments are told': archive.lossesAreTold,
  'a leader without a target loses nothing': archive.mistakenLeaderLosesNothing,
  'an erasure reaches the archive': archive.erasureReachesArchive,
  'a rollback is noticed': archive.rollbackIsNoticed,
  'an interrupted rewrite loses nothing': backup.rewritesLoseNothing,
  'pruned moments are refused': backup.prunedMomentsAreRefused,
  'a trial copy spares other archives': backup.trialSparesOriginal,
} as const;
