/**
 * Sends messages, but delays those that only carry the commit index to a follower (notices): it can
 * often piggyback on entries a moment later.
 *
 * A notice costs both sides as much as a message with entries, and so does its response. Delaying
 * it is safe: no entry needs it to commit, and a linearizable read on a follower asks the leader,
 * whose answer sends the notice at once.
 *
 * Invariants: the newest notice for a follower waits, for at most {@link NOTICE_MILLIS}; a follower
 * gets its messages in the order of {@link CommitNotices.send}, without the notices that a later
 * message covers.
 *
 * Leaving the commit index to heartbeats would delay reads from followers for too long.
 */
import type { CancelTimer, Clock } from '../../../lib/clock.ts';
import type { Message } from '../../../raft/messages.ts';
import { isEmptyAppend, MessageType } from '../../../raft/messages.ts';
import type { Transport } from '../../transport.ts';

/**
 * Longer than a client's pause between two consecutive appends; short for clients that read from a
 * follower.
 */
export const NOTICE_MILLIS = 5;

export class CommitNotices {
  readonly #clock: Clock;
  readonly #transport: Pick<Transport, 'send'>;
  /** The newest notice by follower. */
  readonly #waiting = new Map<number, Message>();
  /** Since when at least one notice has been waiting. */
  #since = 0;
  #cancelTimer: CancelTimer | null = null;

  constructor(clock: Clock, transport: Pick<Transport, 'send'>) {
    this.#clock = clock;
    this.#transport = transport;
  }

  /**
   * Sends the messages. A waiting notice for the same follower goes first, unless a message
   * supersedes it. Notices among `messages` wait.
   */
  send(messages: readonly Message[]): void {
    const now = this.#withoutNotices(messages);
    if (now.length > 0) this.#transport.send(now);
  }

  /** Sends all waiting notices. */
  flush(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    if (this.#waiting.size === 0) return;
    const messages = [...this.#waiting.values()];
    this.#waiting.clear();
    this.#transport.send(messages);
  }

  /** Drops all waiting notices. */
  stop(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    this.#waiting.clear();
  }

  #withoutNotices(messages: readonly Message[]): readonly Message[] {
    if (this.#waiting.size === 0 && !messages.some(isEmptyAppend)) return messages;
    const now: Message[] = [];
    for (const message of messages) {
      if (isEmptyAppend(message)) {
        this.#keep(message);
        continue;
      }
      const waiting = this.#waiting.get(message.to);
      if (waiting !== undefined) {
        this.#waiting.delete(message.to);
        if (message.type !== MessageType.MsgApp || message.term !== waiting.term) now.push(waiting);
      }
      now.push(message);
    }
    return now;
  }

  #keep(message: Message): void {
    if (this.#waiting.size === 0) this.#since = this.#clock.monotonicMillis();
    this.#waiting.set(message.to, message);
    if (this.#cancelTimer === null) this.#arm(NOTICE_MILLIS);
  }

  /** Uses one timer that is set again when needed, instead of one for each message. */
  #arm(millis: number): void {
    this.#cancelTimer = this.#clock.setTimer(millis, () => {
      this.#cancelTimer = null;
      if (this.#waiting.size === 0) return;
      const left = this.#since + NOTICE_MILLIS - this.#clock.monotonicMillis();
      if (left > 0) this.#arm(left);
      else this.flush();
    });
  }
}
