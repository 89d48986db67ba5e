/**
 * Carries Raft messages over the simulated network, and tells their senders, late and not always,
 * when one did not arrive.
 */
import { messageTypeName, MessageType } from '../../../../src/raft/messages.ts';
import type { Message } from '../../../../src/raft/messages.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import type { Network } from '../virtual/network.ts';
import { clock } from '../virtual/scheduler.ts';
import type { Scheduler } from '../virtual/scheduler.ts';
import type { Trace } from '../virtual/trace.ts';

/** The receivers of messages and of delivery reports. */
export interface NetworkUsers {
  deliver(message: Message): void;
  /**
   * The transport of `message.from` has noticed that the message did not arrive or, for a snapshot,
   * that it did.
   */
  outcome(message: Message, arrived: boolean): void;
}

export class MessageNetwork {
  readonly #network: Network;
  readonly #scheduler: Scheduler;
  readonly #random: SeededRandom;
  readonly #trace: Trace;
  readonly #users: NetworkUsers;

  constructor(network: Network, scheduler: Scheduler, random: SeededRandom, trace: Trace, users: NetworkUsers) {
    this.#network = network;
    this.#scheduler = scheduler;
    this.#random = random;
    this.#trace = trace;
    this.#users = users;
  }

  /** Sends a message, which may be lost. */
  send(message: Message): void {
    const isSnapshot = message.type === MessageType.MsgSnap;
    const ends = (arrived: boolean): void => {
      this.#note(arrived ? 'arrives' : 'lost', message);
      if (isSnapshot) this.#reportOutcome(message, arrived);
      if (arrived) this.#users.deliver(message);
    };
    const sent = this.#network.send(
      message.from,
      message.to,
      () => {
        ends(true);
      },
      () => {
        ends(false);
      },
    );
    if (sent) return;
    this.#note('lost', message);
    if (isSnapshot || this.#random.chance(0.3)) this.#reportOutcome(message, false);
  }

  #reportOutcome(message: Message, arrived: boolean): void {
    this.#scheduler.after(this.#random.between(1_000, 20_000), () => this.#users.outcome(message, arrived));
  }

  #note(what: 'lost' | 'arrives', message: Message): void {
    this.#trace.note(what, message.from * 1000 + message.to, message.type, message.term, message.index);
    if (this.#trace.verbose) this.#trace.line(`${clock(this.#scheduler)} ${describeMessage(message)} ${what}`);
  }
}

/** A short description of a message. */
export function describeMessage(message: Message): string {
  const { type, from, to, term, index, logTerm, commit, entries, reject, rejectHint, snapshot } = message;
  const range = entries.length === 0 ? '' : ` entries ${entries[0]?.index ?? 0}..${entries.at(-1)?.index ?? 0}`;
  const rejected = reject ? ` REJECTED hint ${rejectHint}` : '';
  const carried = snapshot === null ? '' : ` snapshot ${snapshot.index}/${snapshot.term}`;
  const place = `term ${term} at ${index}/${logTerm} commit ${commit}`;
  return `${from}->${to} ${messageTypeName(type)} ${place}${range}${carried}${rejected}`;
}
