/**
 * AppendSession and AppendUnordered: many appends in flight on one call. A rejected append does not
 * end the call. A message that cannot be decoded ends it, after all earlier appends are answered.
 *
 * An ordered session answers in the order of the requests. An append that the client will send
 * again ends it: its outcome is unknown, or this member cannot decide it now. The appends behind it
 * are cancelled; otherwise they could take effect before it, and break the order of the session. An
 * unordered one answers each append as soon as its outcome is known, and cancels none.
 *
 * AppendUnordered is a method, not an option, so that a server without it answers UNIMPLEMENTED
 * before it has done anything.
 *
 * Invariants: the appends that were begun, but whose responses the transport has not accepted, stay
 * within {@link SessionBounds}, even when one message has more. At the limit nothing is read, and
 * HTTP/2 flow control holds the client back. After a half-close, the remaining appends are still
 * answered.
 */
import type { AppendResult } from '../../../domain/append.ts';
import { isStoreError, notServing, StoreError } from '../../../domain/errors.ts';
import type { ErrorCode } from '../../../domain/errors.ts';
import { defined } from '../../../lib/assert.ts';
import { oncePerTurn, systemClock } from '../../../lib/clock.ts';
import { WorkSlices } from '../../../lib/flow/work-slices.ts';
import type { SessionAnswer } from '../../../wire/gen/graveyar/v1/event_store.ts';
import type { AppendRequest } from './append-request.ts';
import { failureAnswer, successAnswer, transactionAnswer } from './append-response.ts';
import type { CallContext } from '../../calls/call-context.ts';
import { ServerCall } from '../../calls/server-call.ts';
import type { ServedCall } from '../../calls/identified-call.ts';
import { SessionAnswers } from './session-answers.ts';
import type { AnsweredAppend } from './session-answers.ts';
import { SessionRequest } from './session-request.ts';
import type { SessionAppend } from './session-request.ts';
import type { Call } from '../../calls/call.ts';

/** Errors after which a client sends the append again, and all later ones of an ordered session. */
const BREAKING: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['OUTCOME_UNKNOWN', 'NOT_LEADER', 'NOT_SERVING']);

/**
 * After this many appends of one message, the rest may have to wait for the next turn of the event
 * loop. The lists of the SDK are not longer than this.
 */
const SLICE_APPENDS = 256;
/** Shared by all sessions with longer lists. */
const slices = new WorkSlices(systemClock);

/** How much one session may have in flight. */
export interface SessionBounds {
  readonly appends: number;
  readonly bytes: number;
}

/** What a session does with its appends. */
export interface SessionMethod {
  readonly run: (append: AppendRequest, signal: AbortSignal, call: ServedCall) => Promise<readonly AppendResult[]>;
  readonly bounds: SessionBounds;
  readonly ordered: boolean;
}

/** A received message. It counts as in use until all its appends are answered. */
interface HeldRequest {
  /**
   * Null once the last append was begun. Otherwise a client that reads no answers would keep all
   * its messages in memory.
   */
  appends: SessionRequest | null;
  readonly bytes: number;
  /** Appends that were begun. */
  begun: number;
  /** Appends without an accepted response, plus one until the last append was begun. */
  uses: number;
}

/** One append, from its request until the transport has accepted its response. */
interface Slot extends AnsweredAppend {
  readonly correlationId: number;
  readonly request: HeldRequest;
  readonly startedAt: number;
}

export class SessionCall extends ServerCall {
  readonly #definition: SessionMethod;
  readonly #answers: SessionAnswers<Slot>;
  /** The appends of a group are answered in the same turn, and share a message. */
  readonly #sendSoon = oncePerTurn(() => {
    this.#sendAnswers();
  });
  #inFlight = 0;
  #bytes = 0;
  /** The message whose appends are being begun. */
  #request: HeldRequest | null = null;
  /** Whether a message was asked for and has not arrived. */
  #reading = true;
  /** Whether {@link #advance} is running, or waits to continue. */
  #advancing = false;
  /** The failure that cancelled the appends behind it. */
  #brokenBy: StoreError | null = null;
  /**
   * Set when the session stops reading. It ends with `error` once all appends are answered; null:
   * with success.
   */
  #closing: { readonly error: StoreError | null } | null = null;

  constructor(base: Call, context: CallContext, method: string, definition: SessionMethod) {
    super(base, context, method, context.clock.monotonicMillis());
    this.#definition = definition;
    this.#answers = new SessionAnswers(definition.ordered);
    context.add(this);
  }

  onReceiveMessage(message: Uint8Array): void {
    this.requests.hold(message);
    this.#reading = false;
    // Messages that arrive while the session is closing are ignored. The status tells the client.
    if (this.ended || this.#closing !== null) return;
    try {
      const appends = new SessionRequest(message, this.#definition.ordered ? 'append.' : '');
      if (appends.isList) this.#answers.useLists();
      this.#request = { appends, bytes: message.length, begun: 0, uses: 1 };
      this.#bytes += message.length;
    } catch (error) {
      this.#stop(error);
    }
    this.#advance();
  }

  onReceiveHalfClose(): void {
    this.#reading = false;
    this.#close(null);
  }

  drain(): void {
    this.#close(notServing('the server is stopping'));
  }

  /**
   * Begins appends and asks for messages while there is room. This is a loop because `readMore`
   * delivers a buffered message synchronously.
   */
  #advance(): void {
    if (this.#advancing) return;
    this.#advancing = true;
    const { appends, bytes } = this.#definition.bounds;
    try {
      while (this.#inFlight < appends && !this.ended && this.#closing === null) {
        const request = this.#request;
        if (request === null) {
          if (this.#reading || this.#bytes >= bytes) break;
          this.#reading = true;
          this.readMore();
        } else if (request.appends?.next() !== true) {
          this.#request = null;
          request.appends = null;
          this.#letGoOf(request);
        } else if (request.appends.isLarge) {
          void this.#advanceAfter(request.appends.readLarge(), request);
          return;
        } else {
          this.#begin(request.appends.read(), request);
          if (request.begun % SLICE_APPENDS !== 0 || !slices.over) continue;
          void this.#advanceAfter(
            slices.next().then(() => null),
            request,
          );
          return;
        }
      }
    } catch (error) {
      this.#stop(error);
    }
    this.#advancing = false;
  }

  /** Begins the append that `step` resolves with, if any, and continues. Never rejects. */
  async #advanceAfter(step: Promise<SessionAppend | null>, request: HeldRequest): Promise<void> {
    try {
      const append = await step;
      if (append !== null && !this.ended && this.#closing === null) this.#begin(append, request);
    } catch (error) {
      this.#stop(error);
    }
    this.#advancing = false;
    this.#advance();
  }

  #begin({ correlationId, append, isTransaction }: SessionAppend, request: HeldRequest): void {
    const slot: Slot = { correlationId, request, startedAt: this.context.clock.monotonicMillis(), answer: null };
    request.begun++;
    request.uses++;
    this.#inFlight++;
    this.#answers.expect(slot);
    if (append instanceof Error) {
      this.#refuse(slot, append);
      return;
    }
    this.#definition.run(append, this.signal, this).then(
      (results) => {
        const answer = isTransaction
          ? transactionAnswer(correlationId, { append, results })
          : successAnswer(correlationId, defined(results[0], 'a result for the one stream of an append'));
        this.#answer(slot, 0, answer);
      },
      (error: unknown) => {
        this.#refuse(slot, error);
      },
    );
  }

  #refuse(slot: Slot, error: unknown): void {
    if (this.ended) {
      this.fail(error);
      return;
    }
    const failure = this.report(this.#calledOff(error));
    this.#answer(slot, failure.code, failureAnswer(slot.correlationId, failure));
    if (!this.#definition.ordered || this.#brokenBy !== null || !isStoreError(error) || !BREAKING.has(error.code))
      return;
    this.#brokenBy = error;
    this.#close(error);
    this.callOff(error);
  }

  /** The error for an append. If an earlier append cancelled it, the error says so. */
  #calledOff(error: unknown): unknown {
    if (this.#brokenBy === null || !isStoreError(error)) return error;
    if (!error.is('CANCELLED') && error.cause !== this.#brokenBy) return error;
    const reason = `an earlier append of the session failed: ${this.#brokenBy.message}`;
    return new StoreError('NOT_SERVING', `nothing was done, because ${reason}`, { reason });
  }

  #answer(slot: Slot, code: number, answer: SessionAnswer): void {
    this.context.observer.sessionAppendFinished(code, this.context.clock.monotonicMillis() - slot.startedAt);
    this.#answers.add(slot, answer);
    this.#sendSoon();
  }

  #sendAnswers(): void {
    if (this.ended) return;
    try {
      for (const { message, appends } of this.#answers.take()) {
        this.send(message, () => {
          this.#accepted(appends);
        });
      }
      this.#endIfDrained();
    } catch (error) {
      this.fail(error);
    }
  }

  /** The transport has accepted the responses to these appends. */
  #accepted(slots: readonly Slot[]): void {
    if (this.ended) return;
    this.#inFlight -= slots.length;
    for (const { request } of slots) this.#letGoOf(request);
    this.#advance();
  }

  #letGoOf(request: HeldRequest): void {
    if (--request.uses > 0) return;
    this.#bytes -= request.bytes;
    this.requests.letGo(request.bytes);
  }

  /** Ends the session because of an invalid message, or at once for another error. */
  #stop(error: unknown): void {
    if (error instanceof StoreError) this.#close(error);
    else this.fail(error);
  }

  #close(error: StoreError | null): void {
    if (this.#closing !== null) return;
    this.#closing = { error };
    this.#endIfDrained();
  }

  #endIfDrained(): void {
    if (this.ended || this.#closing === null || !this.#answers.allTaken) return;
    if (this.#closing.error === null) this.succeed();
    else this.fail(this.#closing.error);
  }
}
