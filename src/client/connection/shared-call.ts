/**
 * One AppendUnordered or LoadUnordered call, and the requests that share it. To its caller, each
 * request behaves like a call of its own: it has its own deadline, signal, answer and error.
 *
 * Invariants: an answer settles the request with its correlation id, and no other. A request whose
 * caller gave up keeps its place in the window until it is answered, and the call goes on for the
 * others. When the call ends, every request without an answer is settled.
 */
import { status as Code, Metadata } from '@grpc/grpc-js';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import { oncePerTurn } from '../../lib/clock.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { STATUS_DETAILS } from '../../wire/headers.ts';
import type { ListedAnswer } from '../../wire/lists/loads.ts';
import { LIST, messagesOf } from '../../wire/lists/requests.ts';
import type { ListedRequest } from '../../wire/lists/requests.ts';
import { DEADLINE_TEXT } from './connect-failure.ts';
import { RequestWindow } from './request-window.ts';

const UNAVAILABLE: number = Code.UNAVAILABLE;

/**
 * The server handles at most this many requests of one call at a time. The limit on bytes keeps a
 * small request from waiting long behind large ones.
 */
const WINDOW = { requests: 1_024, bytes: 1024 * 1024 };
/**
 * The call ends when it was not used for this long. An open call keeps the process alive, even when
 * the application has nothing left to do.
 */
export const IDLE_MILLIS = 250;
/** A call without any answer in this time does not work: no busy server is that slow. */
export const SILENCE_MILLIS = 10_000;

/**
 * A request that waits for its answer. It is a class to avoid V8's pretenuring: after a burst, V8
 * would allocate an object literal in the old generation for good, where dead requests keep young
 * garbage alive.
 */
class SharedRequest<Result> implements ListedRequest {
  readonly correlationId: number;
  readonly request: Uint8Array;
  readonly tag: number;
  readonly startedAt: number;
  readonly deadline: number;
  resolve!: (result: Result) => void;
  reject!: (error: Error) => void;
  readonly outcome = new Promise<Result>((resolve, reject) => {
    this.resolve = resolve;
    this.reject = reject;
  });
  /** Stops listening to the signal, if there is one. */
  release: (() => void) | null = null;
  /** Whether its caller has an answer, or has given up. */
  settled = false;

  constructor(correlationId: number, request: Uint8Array, tag: number, startedAt: number, deadline: number) {
    this.correlationId = correlationId;
    this.request = request;
    this.tag = tag;
    this.startedAt = startedAt;
    this.deadline = deadline;
  }
}

/** What differs between the methods. */
export interface SharedMethod<Result> {
  readonly path: string;
  /** Decodes the answers in a message of the server. Throws if the message is invalid. */
  readonly read: (message: Buffer) => readonly ListedAnswer<Result>[];
  /**
   * This is set for requests that can simply be made again in calls of their own. They resolve with
   * `result` when this call ends, and it ends when the server was silent for `silenceMillis`.
   */
  readonly fallback?: { readonly result: Result; readonly silenceMillis: number };
}

export class SharedCall<Result> {
  readonly #call: ClientDuplexStream<Buffer, Buffer>;
  readonly #clock: Clock;
  readonly #method: SharedMethod<Result>;
  readonly #requests = new RequestWindow<SharedRequest<Result>>(WINDOW, ({ request }) => request.length);
  /** How many callers wait for an answer. */
  #awaited = 0;
  #open = true;
  /** When the server last answered, or null before its first answer. */
  #heardAt: number | null = null;
  #usedAt = 0;
  #alarm: { readonly at: number; readonly cancel: CancelTimer } | null = null;
  /**
   * Requests that are made in the same turn of the event loop share a message. While others are in
   * flight, the turn includes their answers. Otherwise each small answer would cause a small
   * request, and messages would never grow again.
   */
  readonly #sendSoon = oncePerTurn(
    () => {
      for (const message of messagesOf(this.#requests.take())) this.#call.write(message);
    },
    () => this.#requests.inFlight > 0,
  );

  constructor(call: ClientDuplexStream<Buffer, Buffer>, clock: Clock, method: SharedMethod<Result>) {
    this.#method = method;
    this.#call = call;
    this.#clock = clock;
    call.on('data', (message: Buffer) => {
      this.#received(message);
    });
    call.on('error', (error: Error) => {
      this.#ended(this.isAnswered ? interruption(error) : error);
    });
    call.on('end', () => {
      this.#ended(serviceError(Code.UNAVAILABLE, 'the server ended the call'));
    });
  }

  /** Whether further requests may use the call. */
  get isOpen(): boolean {
    return this.#open;
  }

  /** Whether the server has sent any message. */
  get isAnswered(): boolean {
    return this.#heardAt !== null;
  }

  /**
   * Sends a serialized request once, without retries. `deadline` is a time on the monotonic clock.
   * Rejects with an error like that of a unary call, also when the signal is aborted.
   */
  send(
    request: Uint8Array,
    deadline: number,
    signal: AbortSignal | undefined,
    tag: number = LIST.request,
  ): Promise<Result> {
    const startedAt = this.#clock.monotonicMillis();
    const shared = new SharedRequest<Result>(this.#requests.nextId, request, tag, startedAt, deadline);
    if (signal !== undefined) {
      const abort = (): void => {
        // As in #check, a silent call is not used again. An abort alone does not show that the call
        // is broken, because it may come at any time.
        if (this.#clock.monotonicMillis() - this.#silentSince >= SILENCE_MILLIS) this.#open = false;
        this.#abandon(shared, serviceError(Code.CANCELLED, 'the request was aborted'));
      };
      shared.release = () => signal.removeEventListener('abort', abort);
      signal.addEventListener('abort', abort, { once: true });
    }
    this.#requests.add(shared);
    this.#awaited++;
    this.#wakeAt(Math.min(deadline, startedAt + this.#silenceMillisMax));
    this.#sendSoon();
    return shared.outcome;
  }

  /**
   * Since when the server has sent nothing although it owes an answer. It is Infinity if the server
   * owes no answer.
   */
  get #silentSince(): number {
    const oldest = this.#requests.oldest;
    if (oldest === undefined || this.#requests.inFlight === 0) return Infinity;
    return Math.max(oldest.startedAt, this.#heardAt ?? -Infinity);
  }

  get #silenceMillisMax(): number {
    return this.#method.fallback?.silenceMillis ?? Infinity;
  }

  #received(message: Buffer): void {
    this.#heardAt = this.#clock.monotonicMillis();
    try {
      for (const answer of this.#method.read(message)) this.#settle(answer);
    } catch (error) {
      this.#call.cancel();
      // Sending the requests again is safe.
      this.#ended(serviceError(Code.UNAVAILABLE, `the server sent an invalid answer: ${String(error)}`));
    }
    if (this.#requests.size > this.#requests.inFlight) this.#sendSoon();
  }

  #settle({ correlationId, result }: ListedAnswer<Result>): void {
    const request = this.#requests.sent(correlationId);
    if (request === undefined) throw new Error('the answer matches no pending request');
    if (result === undefined) throw new Error('the answer has no result');
    this.#requests.remove(request);
    if (request.settled) return;
    request.settled = true;
    request.release?.();
    if (result.$case === 'success') request.resolve(result.success);
    else {
      const { code, message, status } = result.failure;
      // This member cannot serve requests now. It may lead others to the leader in a new call.
      if (code === UNAVAILABLE) this.#open = false;
      request.reject(serviceError(code, message, status));
    }
    this.#left();
  }

  /** Settles a request without an answer. A request that was already sent may still take effect. */
  #abandon(request: SharedRequest<Result>, outcome: Error | { readonly result: Result }): void {
    if (request.settled) return;
    request.settled = true;
    this.#requests.withdraw(request);
    request.release?.();
    if (outcome instanceof Error) request.reject(outcome);
    else request.resolve(outcome.result);
    this.#left();
  }

  /** A caller no longer waits for an answer. */
  #left(): void {
    this.#awaited--;
    this.#usedAt = this.#clock.monotonicMillis();
    if (this.#awaited > 0) return;
    // As with a cancelled unary call, the server then drops the requests that it has not decided.
    if (this.#requests.inFlight > 0) this.#call.cancel();
    if (this.#requests.inFlight > 0 || !this.#open) this.#finish();
    else this.#wakeAt(this.#usedAt + IDLE_MILLIS);
  }

  /** Ends the call, once no caller waits for an answer. */
  #finish(): void {
    this.#open = false;
    for (const request of this.#requests.all()) this.#requests.remove(request);
    this.#alarm?.cancel();
    this.#call.end();
  }

  /** Settles all remaining requests after the call has ended. */
  #ended(error: Error): void {
    this.#open = false;
    for (const request of this.#requests.all()) this.#abandon(request, this.#method.fallback ?? error);
    this.#finish();
  }

  /** One timer serves all deadlines, because nearly every request is answered long before. */
  #wakeAt(at: number): void {
    if ((this.#alarm?.at ?? Infinity) <= at) return;
    this.#alarm?.cancel();
    const cancel = this.#clock.setTimer(Math.max(0, at - this.#clock.monotonicMillis()), () => {
      this.#alarm = null;
      this.#check();
    });
    this.#alarm = { at, cancel };
  }

  /** Gives up the requests whose deadline has passed, and ends the call when it is idle. */
  #check(): void {
    const now = this.#clock.monotonicMillis();
    let next = Math.min(this.#silentSince, now) + this.#silenceMillisMax;
    if (next <= now) {
      this.#ended(serviceError(Code.UNAVAILABLE, 'the server has stopped responding'));
      return;
    }
    for (const request of this.#requests.all()) {
      if (request.settled) continue;
      if (request.deadline > now) {
        next = Math.min(next, request.deadline);
        continue;
      }
      // A proxy may keep the call open although no member is behind it.
      if (this.#heardAt === null || this.#heardAt < request.startedAt) this.#open = false;
      const seconds = (request.deadline - request.startedAt) / 1000;
      this.#abandon(request, serviceError(Code.DEADLINE_EXCEEDED, `${DEADLINE_TEXT} after ${seconds.toFixed(3)}s`));
    }
    if (this.#awaited > 0) this.#wakeAt(next);
    else if (this.#open && this.#usedAt + IDLE_MILLIS <= now) this.#finish();
    else if (this.#open) this.#wakeAt(this.#usedAt + IDLE_MILLIS);
  }
}

/**
 * The error of a request whose call ended with `error`. The status is about a call that served many
 * requests. It does not say that the server refused this one, which may even have taken effect.
 */
function interruption(error: Error): Error {
  if ('code' in error && error.code === UNAVAILABLE) return error;
  return serviceError(Code.UNAVAILABLE, `the gRPC stream that carried this request ended: ${error.message}`);
}

/** The error of a unary call with this outcome. */
function serviceError(code: number, details: string, status?: Uint8Array): Error {
  const metadata = new Metadata();
  if (status !== undefined) metadata.set(STATUS_DETAILS, Buffer.from(status));
  return Object.assign(new Error(`${code} ${Code[code] ?? 'UNKNOWN'}: ${details}`), { code, details, metadata });
}
