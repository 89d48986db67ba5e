/**
 * Keeps long and full links from causing or prolonging elections.
 *
 * Invariant: it only drops a message or repeats a heartbeat, as any network may. So Raft's safety
 * does not depend on it.
 */
import type { Clock } from '../../lib/clock.ts';
import { MessageType, newMessage } from '../../raft/messages.ts';
import type { Message } from '../../raft/messages.ts';
import type { RawNode } from '../../raft/raw-node.ts';
import { StateType } from '../../raft/ready.ts';

/**
 * Bulk data from the leader counts as a heartbeat for at most this many election timeouts. The data
 * of a former leader can go on arriving for minutes.
 */
const SYNTHETIC_HEARTBEAT_TIMEOUTS = 3;

export class SlowLinks {
  readonly #node: RawNode;
  readonly #clock: Clock;
  readonly #electionMillis: number;
  #heartbeatAt = -Infinity;
  #repeatedAt = -Infinity;
  /** The pre-candidate to which this member yields the election, and until when. */
  #rival = { id: 0, until: 0 };

  constructor(node: RawNode, clock: Clock, electionMillis: number) {
    this.#node = node;
    this.#clock = clock;
    this.#electionMillis = electionMillis;
  }

  /**
   * Returns whether the core should get this valid message. Two far members whose pre-votes cross
   * would grant them to each other, and then split the vote. So the one with the higher id ignores
   * the other's grant.
   */
  admits({ type, from, term, index, logTerm, reject }: Message): boolean {
    const node = this.#node;
    if (type === MessageType.MsgHeartbeat && term >= node.term) this.#heartbeatAt = this.#now;
    if (type === MessageType.MsgPreVote && from < node.id && term === node.term + 1) {
      const { state, lastIndex, lastTerm } = node.status();
      const isTie = state === StateType.PreCandidate && index === lastIndex && logTerm === lastTerm;
      if (isTie) this.#rival = { id: from, until: this.#now + this.#electionMillis / 2 };
    }
    return type !== MessageType.MsgPreVoteResp || reject || from !== this.#rival.id || this.#now >= this.#rival.until;
  }

  /**
   * Call this when bulk data arrives from `sender`. If the data delays the leader's heartbeats, the
   * result is a synthetic heartbeat, which commits nothing and confirms no read.
   */
  syntheticHeartbeat(sender: number): Message | null {
    const { id, term, leaderId } = this.#node;
    const now = this.#now;
    if (sender !== leaderId || now - this.#heartbeatAt > SYNTHETIC_HEARTBEAT_TIMEOUTS * this.#electionMillis)
      return null;
    if (now - Math.max(this.#heartbeatAt, this.#repeatedAt) < this.#electionMillis / 4) return null;
    this.#repeatedAt = now;
    return { ...newMessage(MessageType.MsgHeartbeat, id), from: sender, term };
  }

  get #now(): number {
    return this.#clock.monotonicMillis();
  }
}
