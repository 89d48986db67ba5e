/**
 * A session: one call that carries many appends in flight, in order, each with its own promise.
 * When the call fails, the session opens a new one and resends, in order, everything that is
 * unanswered. Event ids make that safe.
 *
 * Invariants: appends are sent, answered and resent in the order in which they were made. At most
 * one window of them is in flight, and the queue of waiting appends is bounded.
 */
import type { AppendResult } from '../../domain/append.ts';
import { decodeAnswers } from '../../wire/lists/append-answers.ts';
import { messagesOf } from '../../wire/lists/requests.ts';
import type { ListedRequest } from '../../wire/lists/requests.ts';
import { EventStoreService } from '../../wire/gen/graveyar/v1/event_store.ts';
import type { SessionAnswer } from '../../wire/gen/graveyar/v1/event_store.ts';
import { Backoff } from '../../lib/flow/backoff.ts';
import { oncePerTurn } from '../../lib/clock.ts';
import type { CancelTimer } from '../../lib/clock.ts';
import { checkOptions, checkWhole } from '../arguments.ts';
import type { RpcCaller, DuplexCall, OpenedCall } from '../connection/caller.ts';
import { errorFromFailure } from '../error-from-status.ts';
import { DeadlineExceededError, GraveyarError, OverloadedError, UnavailableError } from '../errors.ts';
import { encodeAppend } from './encode-append.ts';
import { appendMessage } from '../new-event.ts';
import type { Expected, NewEvent } from '../new-event.ts';
import { connectFailure } from '../connection/connect-failure.ts';
import { pause } from '../connection/pause.ts';
import { RequestWindow } from '../connection/request-window.ts';
import { afterDoubt, isRedirect, leavesDoubt } from '../connection/retries.ts';
import { checkStore } from '../read/read-requests.ts';
import type { AppendOptions } from './append-options.ts';

/** Options of a session. */
export interface SessionOptions {
  /** Maximum number of appends in flight. Default 256. */
  readonly window?: number;
  /**
   * Maximum number of appends that wait for the window. Further appends are rejected with
   * OverloadedError. Default 10,000.
   */
  readonly queue?: number;
  /** The default for the option `store` of each append. */
  readonly store?: AppendOptions['store'];
}

/** Options of one append in a session. */
export interface SessionAppendOptions extends Pick<AppendOptions, 'store'> {
  readonly expectedVersion?: Expected;
  /**
   * For imports: when the events were created, in microseconds since the epoch. The store takes
   * this time unless it is before that of its newest event, or in the future. Default: now.
   */
  readonly createdAt?: number;
}

const APPEND_KEYS = ['expectedVersion', 'store', 'createdAt'] as const;

/** How often the session checks for expired appends. */
const SWEEP_MILLIS = 500;
/** When this many bytes are in flight, the window is full regardless of the number of appends. */
const WINDOW_BYTES = 32 * 1024 * 1024;

/** An append without an answer. */
interface PendingAppend extends ListedRequest {
  readonly expiresAt: number;
  readonly resolve: (result: AppendResult) => void;
  readonly reject: (error: Error) => void;
  /** Whether the append was rejected because its deadline has passed. */
  expired: boolean;
  /** The failure of an attempt that may have taken effect. */
  doubt?: Error;
}

/** A session. Create it with {@link GraveyarClient.session}. */
export class AppendSession {
  readonly #caller: RpcCaller;
  readonly #queue: RequestWindow<PendingAppend>;
  readonly #capacity: number;
  readonly #backoff: Backoff;
  readonly #store: SessionOptions['store'];
  #call: DuplexCall | null = null;
  #waiting = false;
  /** The last call ended with a redirect to the leader, and no append has succeeded since. */
  #redirected = false;
  #closed = false;
  /** Set once the session has failed for good: every further append rejects with this error. */
  #broken: Error | null = null;
  /** Why the last call ended; null after a success. */
  #lastFailure: Error | null = null;
  /** When the call was opened or last answered, by the monotonic clock. */
  #heardAt = 0;
  #cancelSweep: CancelTimer | null = null;
  #wake: (() => void)[] = [];
  /** Appends that are made in the same turn of the event loop share messages. */
  readonly #sendSoon = oncePerTurn(() => {
    this.#send();
  });

  constructor(caller: RpcCaller, options: SessionOptions) {
    this.#caller = caller;
    this.#backoff = new Backoff(caller.settings.backoff);
    checkOptions(options, ['window', 'queue', 'store']);
    this.#store = options.store;
    const window = options.window ?? 256;
    const queue = options.queue ?? 10_000;
    const requests = window === Infinity ? window : checkWhole(window, 'window', 1);
    this.#queue = new RequestWindow({ requests, bytes: WINDOW_BYTES }, ({ request }) => request.length);
    this.#capacity = requests + (queue === Infinity ? queue : checkWhole(queue, 'queue'));
  }

  /**
   * Appends to a stream, after all earlier appends of this session. Rejects like
   * {@link GraveyarClient.append}. The session does not retry an append that the server refused as
   * overload (OverloadedError), because the server may have accepted later ones already.
   * @example
   * const session = client.session();
   * for (let click = 0; click < 1000; click += 1) {
   *   await session.ready();
   *   session.append('clicks-1', [{ type: 'clicked' }]).catch(console.error);
   * }
   * await session.close();
   */
  append(streamId: string, events: readonly NewEvent[], options: SessionAppendOptions = {}): Promise<AppendResult> {
    if (this.#closed) return Promise.reject(new GraveyarError('CLOSED', 'the session is closed', false));
    if (this.#broken !== null) return Promise.reject(this.#broken);
    if (this.#queue.size >= this.#capacity) {
      const message = `the session's queue is full (${this.#queue.size} appends): await ready() before the next append`;
      return Promise.reject(new OverloadedError(message, { queue: 'session', limit: this.#queue.size }));
    }
    const span = this.#caller.settings.traces.startAppend('append', streamId);
    const result = new Promise<AppendResult>((resolve, reject) => {
      checkOptions(options, APPEND_KEYS);
      const { expectedVersion, createdAt } = options;
      if (createdAt !== undefined) checkWhole(createdAt, 'createdAt');
      const message = appendMessage(streamId, events, expectedVersion);
      span?.stamp([message], [{ events }]);
      const request = encodeAppend({ ...message, createdAt, store: checkStore(options.store ?? this.#store) });
      const expiresAt = this.#now() + this.#caller.settings.deadlineMillis;
      this.#queue.add({ correlationId: this.#queue.nextId, request, expiresAt, resolve, reject, expired: false });
      this.#cancelSweep ??= this.#sweepLater();
      this.#sendSoon();
    });
    return span?.endWith(result) ?? result;
  }

  /**
   * Resolves when the next append would be sent at once. Await it between appends to bound memory.
   */
  async ready(): Promise<void> {
    while (this.#broken === null && !this.#queue.hasRoom) {
      await new Promise<void>((resolve) => {
        this.#wake.push(resolve);
      });
    }
  }

  /**
   * Waits for the answers to all appends, then ends the session. Never rejects: the promise of each
   * append reports its failure.
   */
  async close(): Promise<void> {
    this.#closed = true;
    while (this.#broken === null && this.#queue.size > 0) {
      await new Promise<void>((resolve) => {
        this.#wake.push(resolve);
      });
    }
    this.#call?.end();
    this.#call = null;
    this.#cancelSweep?.();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #send(): void {
    if (this.#waiting || this.#broken !== null) return;
    if (this.#call === null) {
      if (this.#queue.size > 0) void this.#open();
      return;
    }
    for (const message of messagesOf(this.#queue.take())) this.#call.write(message);
  }

  /** Opens a call, then sends the queue. Never rejects. */
  async #open(): Promise<void> {
    this.#waiting = true;
    try {
      const opened = await this.#caller.duplex(EventStoreService.appendSession.path);
      this.#listen(opened);
      this.#call = opened.call;
      this.#heardAt = this.#now();
      this.#waiting = false;
    } catch (error) {
      this.#waiting = false;
      this.#lost(error as Error);
      return;
    }
    if (this.#closed && this.#queue.size === 0) {
      this.#call.end();
      this.#call = null;
    }
    this.#send();
  }

  #listen({ call, failed }: OpenedCall): void {
    call.on('data', (message: Buffer) => {
      if (call === this.#call) this.#answered(call, failed, message);
    });
    call.on('error', (error) => {
      if (call === this.#call) this.#lost(failed(error));
    });
    call.on('end', () => {
      if (call === this.#call && !this.#closed) {
        this.#lost(new UnavailableError('UNAVAILABLE', 'the server ended the session'));
      }
    });
  }

  #answered(call: DuplexCall, failed: (error: unknown) => Error, message: Buffer): void {
    this.#heardAt = this.#now();
    let answers: SessionAnswer[];
    try {
      answers = decodeAnswers(message);
    } catch (error) {
      this.#giveUp(call, 'the server sent an invalid answer', { cause: error });
      return;
    }
    for (const answer of answers) {
      this.#settle(call, failed, answer);
      // The answer has ended the call.
      if (call !== this.#call) return;
    }
    this.#wakeWaiters();
    this.#sendSoon();
  }

  #settle(call: DuplexCall, failed: (error: unknown) => Error, { correlationId, result }: SessionAnswer): void {
    const pending = this.#queue.oldest;
    if (pending?.correlationId !== correlationId || result === undefined || result.$case === 'transaction') {
      this.#giveUp(call, 'the server answered out of order');
      return;
    }
    if (result.$case === 'success') {
      this.#backoff.reset();
      this.#redirected = false;
      this.#lastFailure = null;
      pending.resolve(result.success);
    } else {
      const error = errorFromFailure(result.failure);
      if (error instanceof UnavailableError) {
        // The same error applies to all later appends: resend everything, in order.
        this.#call = null;
        call.cancel();
        this.#lost(failed(error));
        return;
      }
      pending.reject(afterDoubt(error, pending.doubt ?? null));
    }
    this.#queue.remove(pending);
  }

  /** The call failed. Resends what is unanswered, if the error is retryable. */
  #lost(error: Error): void {
    this.#call = null;
    this.#lastFailure = error;
    if (leavesDoubt(error) && connectFailure(error) === null) this.#doubtSent(error);
    if (!this.#caller.mayTryAgain(error)) {
      this.#break(error);
      return;
    }
    this.#rewind();
    this.#wakeWaiters();
    if (this.#queue.size === 0 || this.#waiting) return;
    if (isRedirect(error) && !this.#redirected) {
      this.#redirected = true;
      this.#send();
      return;
    }
    this.#redirected = false;
    this.#waiting = true;
    void pause(this.#caller.settings.clock, this.#backoff.next(), undefined).then(() => {
      this.#waiting = false;
      if (this.#queue.size > 0) this.#send();
    });
  }

  #doubtSent(failure: Error): void {
    for (const pending of this.#queue.all()) {
      if (this.#queue.sent(pending.correlationId) !== undefined) pending.doubt = failure;
    }
  }

  /** The server violated the protocol. */
  #giveUp(call: DuplexCall, message: string, options?: ErrorOptions): void {
    call.cancel();
    this.#break(new GraveyarError('INTERNAL', message, false, options));
  }

  #break(error: Error): void {
    this.#broken = error;
    this.#call = null;
    for (const pending of this.#queue.all()) {
      this.#queue.remove(pending);
      pending.reject(afterDoubt(error, pending.doubt ?? null));
    }
    this.#wakeWaiters();
  }

  #wakeWaiters(): void {
    const waiters = this.#wake;
    this.#wake = [];
    for (const wake of waiters) wake();
  }

  #sweepLater(): CancelTimer {
    return this.#caller.settings.clock.setTimer(SWEEP_MILLIS, () => {
      this.#cancelSweep = null;
      this.#expire();
      this.#endSilentCall();
      this.#wakeWaiters();
      if (this.#queue.size > 0) this.#cancelSweep ??= this.#sweepLater();
    });
  }

  /** Rejects the appends whose deadline has passed. */
  #expire(): void {
    const now = this.#now();
    const cause = this.#lastFailure;
    const message = `no answer to the append within its deadline${cause === null ? '' : `: ${cause.message}`}`;
    for (const pending of this.#queue.all()) {
      if (pending.expired || pending.expiresAt > now) continue;
      pending.expired = true;
      pending.reject(new DeadlineExceededError(message, false, cause === null ? {} : { cause }));
      this.#queue.withdraw(pending);
    }
  }

  /** The next call sends every unanswered append again, unless it has expired. */
  #rewind(): void {
    this.#queue.rewind();
    for (const pending of this.#queue.all()) if (pending.expired) this.#queue.withdraw(pending);
  }

  /**
   * Replaces a call that had no answer for a whole deadline. A proxy may keep the connection alive
   * although no member is behind it. While answers arrive, a new call would only repeat transfers.
   */
  #endSilentCall(): void {
    const isSilent = this.#now() - this.#heardAt >= this.#caller.settings.deadlineMillis;
    if (this.#call === null || !isSilent || this.#queue.oldest?.expired !== true) return;
    const call = this.#call;
    this.#call = null;
    call.cancel();
    this.#doubtSent(new DeadlineExceededError('no answer within the deadline'));
    this.#rewind();
    this.#send();
  }

  #now(): number {
    return this.#caller.settings.clock.monotonicMillis();
  }
}
