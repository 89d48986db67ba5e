/**
 * Decides whether to accept a snapshot that another member offers, before any of its records is
 * accepted. The Raft core can restore every snapshot that passes: a configuration that cannot
 * result from valid changes would end the process.
 *
 * Pure. Must not know records: `../snapshot/incoming-snapshots.ts` checks each chunk as it arrives.
 */
import type { ConfState, Message } from '../../raft/messages.ts';
import type { SnapshotFacts } from '../membership/configuration.ts';
import { decodeSnapshotFacts, memberIds } from '../membership/configuration.ts';
import type { ReceivingMember, Refusal } from './message-check.ts';
import { refuseSnapshotMessage } from './message-check.ts';

/** An accepted snapshot with its decoded description, or the refusal. */
export type SnapshotDecision = { readonly facts: SnapshotFacts } | { readonly refusal: Refusal };

/** Maximum number of events in a store. Sums of a few positions are still safe integers. */
const POSITION_MAX = 2 ** 52;

/** More members than any sensible cluster has. The core's tables grow with their number. */
const MEMBERS_MAX = 1000;

/**
 * `sender` is the member whose connection the offer arrived on; `clusterId` the receiver's cluster,
 * null when it belongs to none yet.
 */
export function checkSnapshot(
  message: Message,
  sender: number,
  member: ReceivingMember,
  clusterId: string | null,
): SnapshotDecision {
  const refusal = refuseSnapshotMessage(message, sender, member);
  if (refusal !== null) return { refusal };
  const { snapshot } = message;
  if (snapshot === null) return malformed('it is missing');
  const problem = confStateProblem(snapshot.confState);
  if (problem !== null) return malformed(`its configuration is invalid: ${problem}`);
  let facts: SnapshotFacts;
  try {
    facts = decodeSnapshotFacts(snapshot.data);
  } catch {
    return malformed('its description cannot be read');
  }
  if (clusterId !== null && facts.clusterId !== clusterId) {
    return malformed(`it is from cluster ${facts.clusterId}, but this member belongs to cluster ${clusterId}`);
  }
  if (facts.nextPosition > POSITION_MAX) return malformed(`it ends at position ${facts.nextPosition}`);
  return { facts };
}

function malformed(problem: string): SnapshotDecision {
  return { refusal: { kind: 'malformed', reason: `the snapshot is refused: ${problem}` } };
}

/**
 * Returns why a configuration cannot result from valid changes, or null when it can. Never throws:
 * the arrays may contain anything.
 */
export function confStateProblem(confState: ConfState): string | null {
  const { voters, learners, votersOutgoing, learnersNext, autoLeave } = confState;
  const lists = { voters, learners, votersOutgoing, learnersNext };
  for (const [name, ids] of Object.entries(lists)) {
    if (ids.some((id) => !Number.isSafeInteger(id) || id <= 0)) return `${name} has an invalid id`;
    if (new Set(ids).size < ids.length) return `${name} names a member twice`;
  }
  if (memberIds(confState).size > MEMBERS_MAX) return `it has more than ${MEMBERS_MAX} members`;
  if (voters.length === 0) return 'it has no voter';
  if (learners.some((id) => voters.includes(id) || votersOutgoing.includes(id))) return 'a learner is a voter';
  if (learnersNext.some((id) => voters.includes(id))) return 'a next learner is an incoming voter';
  if (learnersNext.some((id) => !votersOutgoing.includes(id))) return 'a next learner is not an outgoing voter';
  if (autoLeave && votersOutgoing.length === 0) return 'it leaves a joint configuration that it is not in';
  return null;
}
