/**
 * One AppendUnordered call, and the appends that share it. To its caller, each append behaves like
 * a call of its own: it has its own deadline, signal, answer and error.
 *
 * Invariants: an answer settles the append with its correlation id, and no other. An append whose
 * caller gave up keeps its place in the window until it is answered, and the call goes on for the
 * others. When the call ends, every append without an answer fails with the reason.
 */
import { status as Code, Metadata } from '@grpc/grpc-js';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import type { AppendResult } from '../../domain/append.ts';
import { oncePerTurn } from '../../lib/clock.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { decodeAnswers } from '../../wire/append-lists.ts';
import type { ListedAppend } from '../../wire/append-lists.ts';
import type { SessionAnswer } from '../../wire/gen/graveyar/v1/event_store.ts';
import { STATUS_DETAILS } from '../../wire/headers.ts';
import { messagesOf } from './append-messages.ts';
import { DEADLINE_TEXT } from '../connection/connect-failure.ts';
import { RequestWindow } from '../connection/request-window.ts';

const UNAVAILABLE: number = Code.UNAVAILABLE;

/** The server has no more appends of one call in flight. The bytes limit a small append's wait. */
const WINDOW = { requests: 1_024, bytes: 1024 * 1024 };
/**
 * The call ends when it was not used for this long. An open call keeps the process alive, even when
 * the application has nothing left to do.
 */
export const IDLE_MILLIS = 250;
/** A call without any answer in this time does not work: no busy server is that slow. */
export const SILENCE_MILLIS = 10_000;

/** An append without an answer. */
interface SharedAppend extends ListedAppend {
  readonly startedAt: number;
  readonly deadline: number;
  readonly resolve: (result: AppendResult) => void;
  readonly reject: (error: Error) => void;
  /** Stops listening to the signal. */
  readonly release: () => void;
  /** Whether its caller has an answer, or has given up. */
  settled: boolean;
}

export class UnorderedCall {
  readonly #call: ClientDuplexStream<Buffer, Buffer>;
  readonly #clock: Clock;
  readonly #appends = new RequestWindow<SharedAppend>(WINDOW, ({ append }) => append.length);
  /** How many callers wait for an answer. */
  #awaited = 0;
  #open = true;
  /** When the server last answered; null before its first answer. */
  #heardAt: number | null = null;
  #usedAt = 0;
  #alarm: { readonly at: number; readonly cancel: CancelTimer } | null = null;
  /** Appends that are made in the same turn of the event loop share a message. */
  readonly #sendSoon = oncePerTurn(() => {
    for (const message of messagesOf(this.#appends.take())) this.#call.write(message);
  });

  constructor(call: ClientDuplexStream<Buffer, Buffer>, clock: Clock) {
    this.#call = call;
    this.#clock = clock;
    call.on('data', (message: Buffer) => {
      this.#received(message);
    });
    call.on('error', (error) => {
      this.#ended(this.isAnswered ? interruption(error) : error);
    });
    call.on('end', () => {
      this.#ended(serviceError(Code.UNAVAILABLE, 'the server ended the call'));
    });
  }

  /** Whether further appends may use the call. */
  get isOpen(): boolean {
    return this.#open;
  }

  /** Whether the server has answered any append. */
  get isAnswered(): boolean {
    return this.#heardAt !== null;
  }

  /**
   * Appends once, without retries. `append` is a serialized AppendEventRequest, `deadline` a time
   * on the monotonic clock. Rejects with an error like that of a unary call, also when the signal
   * is aborted.
   */
  append(append: Uint8Array, deadline: number, signal: AbortSignal | undefined): Promise<AppendResult> {
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        // See #check. An abort alone says nothing, because it may come at any time.
        if (this.#isSilent) this.#open = false;
        this.#abandon(shared, serviceError(Code.CANCELLED, 'the append was aborted'));
      };
      const release = (): void => signal?.removeEventListener('abort', abort);
      const [correlationId, startedAt] = [this.#appends.nextId, this.#clock.monotonicMillis()];
      const shared = { correlationId, append, startedAt, deadline, resolve, reject, release, settled: false };
      signal?.addEventListener('abort', abort, { once: true });
      this.#appends.add(shared);
      this.#awaited++;
      this.#wakeAt(deadline);
      this.#sendSoon();
    });
  }

  /** Whether the server has sent nothing for {@link SILENCE_MILLIS}, although it owes an answer. */
  get #isSilent(): boolean {
    const oldest = this.#appends.oldest;
    if (oldest === undefined || this.#appends.inFlight === 0) return false;
    const since = Math.max(oldest.startedAt, this.#heardAt ?? -Infinity);
    return this.#clock.monotonicMillis() - since >= SILENCE_MILLIS;
  }

  #received(message: Buffer): void {
    this.#heardAt = this.#clock.monotonicMillis();
    try {
      for (const answer of decodeAnswers(message).answers) this.#settle(answer);
    } catch (error) {
      this.#call.cancel();
      // Sending the appends again is safe.
      this.#ended(serviceError(Code.UNAVAILABLE, `the server sent an invalid answer: ${String(error)}`));
    }
    if (this.#appends.size > this.#appends.inFlight) this.#sendSoon();
  }

  #settle({ correlationId, result }: SessionAnswer): void {
    const append = this.#appends.sent(correlationId);
    if (append === undefined) throw new Error('no append waits for it');
    if (result === undefined) throw new Error('it has no result');
    this.#appends.remove(append);
    if (append.settled) return;
    append.settled = true;
    append.release();
    if (result.$case === 'success') append.resolve(result.success);
    else {
      const { code, message, status } = result.failure;
      // This member cannot decide appends now. It may lead others to the leader in a new call.
      if (code === UNAVAILABLE) this.#open = false;
      append.reject(serviceError(code, message, status));
    }
    this.#left();
  }

  /** Its caller gives up. An append that was already sent may still take effect. */
  #abandon(append: SharedAppend, error: Error): void {
    if (append.settled) return;
    append.settled = true;
    this.#appends.withdraw(append);
    append.release();
    append.reject(error);
    this.#left();
  }

  /** A caller no longer waits for an answer. */
  #left(): void {
    this.#awaited--;
    this.#usedAt = this.#clock.monotonicMillis();
    if (this.#awaited > 0) return;
    // Like a unary call whose caller gave up: the server cancels appends that are not decided.
    if (this.#appends.inFlight > 0) this.#call.cancel();
    if (this.#appends.inFlight > 0 || !this.#open) this.#finish();
    else this.#wakeAt(this.#usedAt + IDLE_MILLIS);
  }

  /** No append waits for an answer, and none will. */
  #finish(): void {
    this.#open = false;
    for (const append of this.#appends.all()) this.#appends.remove(append);
    this.#alarm?.cancel();
    this.#call.end();
  }

  /** The call has ended. */
  #ended(error: Error): void {
    this.#open = false;
    for (const append of this.#appends.all()) this.#abandon(append, error);
    this.#finish();
  }

  /** One timer for all deadlines, because nearly every append is answered long before. */
  #wakeAt(at: number): void {
    if (this.#alarm !== null && this.#alarm.at <= at) return;
    this.#alarm?.cancel();
    const cancel = this.#clock.setTimer(Math.max(0, at - this.#clock.monotonicMillis()), () => {
      this.#alarm = null;
      this.#check();
    });
    this.#alarm = { at, cancel };
  }

  /** Gives up the appends whose deadline has passed, and ends the call when it is idle. */
  #check(): void {
    const now = this.#clock.monotonicMillis();
    let next = Infinity;
    for (const append of this.#appends.all()) {
      if (append.settled) continue;
      if (append.deadline > now) {
        next = Math.min(next, append.deadline);
        continue;
      }
      // A proxy may keep the call open although no member is behind it.
      if (this.#heardAt === null || this.#heardAt < append.startedAt) this.#open = false;
      const seconds = (append.deadline - append.startedAt) / 1000;
      this.#abandon(append, serviceError(Code.DEADLINE_EXCEEDED, `${DEADLINE_TEXT}${seconds.toFixed(3)}s`));
    }
    if (this.#awaited > 0) this.#wakeAt(next);
    else if (this.#open && this.#usedAt + IDLE_MILLIS <= now) this.#finish();
    else if (this.#open) this.#wakeAt(this.#usedAt + IDLE_MILLIS);
  }
}

/**
 * The error of an append whose call ended with `error`. The status is about a call that served many
 * appends. It does not say that the server refused this one, which may even have taken effect.
 */
function interruption(error: Error): Error {
  if ('code' in error && error.code === UNAVAILABLE) return error;
  return serviceError(Code.UNAVAILABLE, `the shared call ended: ${error.message}`);
}

/** The error of a unary call with this outcome. */
function serviceError(code: number, details: string, status?: Uint8Array): Error {
  const metadata = new Metadata();
  if (status !== undefined) metadata.set(STATUS_DETAILS, Buffer.from(status));
  return Object.assign(new Error(`${code} ${Code[code] ?? 'UNKNOWN'}: ${details}`), { code, details, metadata });
}
