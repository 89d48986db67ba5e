/**
 * The server's side of sessions, in memory and with random behavior: it applies each event id once,
 * answers late and in pieces, rejects appends, and breaks calls. Independent of the SDK.
 *
 * Events of the type `refused` are rejected with a message that names their id.
 */
import { EventEmitter } from 'node:events';
import { status as Code, Metadata } from '@grpc/grpc-js';
import { AppendSessionRequest, AppendSessionResponse } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import type { SessionAnswer, SessionAppend } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import type { SeededRandom } from '../seeded-random.ts';

const LOST = 'lost';

export class SessionModel {
  /** The ids of the applied events; the index is the position. */
  readonly log: string[] = [];
  readonly #random: SeededRandom;
  readonly #isOrdered: boolean;
  readonly #calls: ModelCall[] = [];

  constructor(random: SeededRandom, isOrdered: boolean) {
    this.#random = random;
    this.#isOrdered = isOrdered;
  }

  /** How many calls were opened. */
  get opened(): number {
    return this.#calls.length;
  }

  /** Opens a call. */
  open(): ModelCall {
    const call = new ModelCall();
    this.#calls.push(call);
    return call;
  }

  /** Does one random thing in each open call. */
  step(): void {
    for (const call of this.#calls.filter(({ isOpen }) => isOpen)) {
      const does = this.#random.weighted({ apply: 8, answer: 4, break: 1 });
      if (does === 'apply') this.#apply(call);
      else if (does === 'answer') call.answerSome(this.#random.between(1, 5));
      else if (this.#random.chance(0.3)) call.break();
    }
  }

  #apply(call: ModelCall): void {
    for (let count = this.#random.between(1, 5); count > 0 && call.received.length > 0; count--) {
      const at = this.#isOrdered ? 0 : this.#random.below(call.received.length);
      const [asked] = call.received.splice(at, 1);
      if (asked !== undefined) this.#decide(call, asked);
    }
  }

  #decide(call: ModelCall, { correlationId, append }: SessionAppend): void {
    const event = append?.events[0];
    const id = event?.id ?? '';
    const isLost = this.#random.chance(0.03);
    if (event?.type === 'refused') {
      call.fail(correlationId, Code.FAILED_PRECONDITION, `refused ${id}`);
      return;
    }
    // Of a lost append, nobody knows whether it took effect.
    if ((!isLost || this.#random.chance(0.5)) && !this.log.includes(id)) this.log.push(id);
    if (!isLost) {
      call.succeed(correlationId, this.log.indexOf(id));
      return;
    }
    call.fail(correlationId, Code.UNAVAILABLE, LOST);
    if (!this.#isOrdered) return;
    // Like the server, it applies none of the appends behind the lost one.
    for (const later of call.received.splice(0)) call.fail(later.correlationId, Code.UNAVAILABLE, LOST);
    call.isClosing = true;
  }
}

/** One call, as the SDK sees it. */
export class ModelCall extends EventEmitter {
  readonly received: SessionAppend[] = [];
  isOpen = true;
  isClosing = false;
  readonly #answers: SessionAnswer[] = [];

  write(message: Buffer): void {
    if (!this.isOpen || this.isClosing) return;
    this.received.push(...AppendSessionRequest.decode(message).appends);
  }

  end(): void {
    this.isOpen = false;
  }

  cancel(): void {
    this.isOpen = false;
  }

  succeed(correlationId: number, position: number): void {
    const revisions = { firstRevision: 0, lastRevision: 0 };
    const success = { ...revisions, firstPosition: position, lastPosition: position, duplicate: false };
    this.#answers.push({ correlationId, result: { $case: 'success', success } });
  }

  fail(correlationId: number, code: number, message: string): void {
    const failure = { code, message, status: Buffer.alloc(0) };
    this.#answers.push({ correlationId, result: { $case: 'failure', failure } });
  }

  answerSome(count: number): void {
    const answers = this.#answers.splice(0, count);
    const response = { correlationId: 0, result: undefined, answers, acceptsLists: false };
    if (this.isOpen && answers.length > 0)
      this.emit('data', Buffer.from(AppendSessionResponse.encode(response).finish()));
    if (this.isClosing && this.#answers.length === 0) this.break();
  }

  /** The connection is lost, with every answer that was not sent. */
  break(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    const status = { code: Code.UNAVAILABLE, details: LOST, metadata: new Metadata() };
    this.emit('error', Object.assign(new Error(LOST), status));
  }
}
