/**
 * One call from its arrival to its status: the part that all kinds of calls share.
 *
 * Invariants: a call ends exactly once, with a status or because the caller went away; nothing is
 * sent after the end; the observer and the context are notified once of the start and once of the
 * end; `signal` is aborted when the call ends without success.
 */
import { constants } from 'node:http2';
import { status as Code } from '@grpc/grpc-js';
import type { Metadata } from '@grpc/grpc-js';
import { StoreError } from '../../domain/errors.ts';
import { signalOwners } from '../../domain/shared-limit.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { forEachArriving } from '../../lib/flow/for-each-arriving.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { deadlineFromGrpc } from '../../wire/call-deadline.ts';
import { HeldRequests } from './held-requests.ts';
import { IdentifiedCall } from './identified-call.ts';
import type { KeepingCall } from './limits/kept-requests.ts';
import type { CallContext, LiveCall } from './call-context.ts';
import { dropStream, isCallerGone, isKeptOpen } from './call-stream.ts';
import { callerOf } from './call.ts';
import type { Call, MessageDecoder } from './call.ts';
import type { IntakeCall } from './limits/request-intake.ts';
import { UNCOUNTED_RESPONSE_BYTES } from './limits/response-memory.ts';
import type { ReadingCall } from './limits/response-memory.ts';
import { OK, sendable } from '../../wire/status.ts';
import type { EncodedFailure } from '../../wire/status.ts';

/** Shared, because thousands of calls may end at once, and a stack trace for each would be slow. */
const CALLER_GONE = new StoreError('CANCELLED', 'the caller went away', {
  reason: 'the caller cancelled or disconnected',
});

/** An answer of this size fits into the default window of HTTP/2. */
const SHORT_ANSWER_BYTES = 65_535;

/** Probes, the discovery of members, and the repair of a cluster need only these. */
const WITHOUT_DATA: readonly unknown[] = ['nothing', 'user', 'cluster-read', 'cluster-admin'];

/** A call of one method. It is also the listener that gets the events of its {@link Call}. */
export abstract class ServerCall extends IdentifiedCall implements LiveCall, IntakeCall, KeepingCall, ReadingCall {
  readonly expiresAt: number | null = null;
  readonly readAheadBytes: number = 0;
  readonly deadline: number;
  protected readonly context: CallContext;
  readonly method: string;
  readonly requests: HeldRequests;
  readonly #base: Call;
  readonly #startedAt: number;
  readonly #caller: object;
  #controller: AbortController | null = null;
  #ended = false;
  #expired = false;
  #release: (() => void) | null = null;
  /** Counted bytes of responses that the client has not received yet. */
  #untaken = 0;
  #closed = false;

  /** `method` is the full name. */
  constructor(base: Call, context: CallContext, method: string, startedAt: number) {
    super();
    this.#base = base;
    this.context = context;
    this.method = method;
    this.requests = new HeldRequests(this, base, context);
    this.#startedAt = startedAt;
    this.deadline = deadlineFromGrpc(context.clock, base.deadline);
    this.#caller = callerOf(base);
    context.slots.enter(this.#caller);
    context.observer.callStarted(method);
  }

  /** A message has arrived. The next one arrives only after {@link readMore}. */
  abstract onReceiveMessage(message: Uint8Array): void;

  /** The caller has sent everything. */
  abstract onReceiveHalfClose(): void;

  /** See {@link LiveCall}. */
  abstract drain(): void;

  /** The headers have arrived. */
  onReceiveMetadata(metadata: Metadata): void {
    if (this.context.gate !== null && this.rule?.needs === 'nothing') this.context.expendable.add(this.#base.stream);
    if (this.context.refusal !== null) this.refuseData(this.context.refusal);
    if (!this.#ended) this.receive(metadata, this.context.gate, this.method, this.#base);
  }

  refuseData(error: StoreError): void {
    if (!WITHOUT_DATA.includes(this.rule?.needs)) this.fail(error);
  }

  protected enter(): void {
    const { session } = this.#base.stream;
    if (session !== undefined && !this.forwarded) this.context.clients.called(session, this);
    this.begin();
  }

  protected begin(): void {
    this.readMore();
  }

  countFailure(error: unknown): void {
    this.context.clients.failed(this, error);
  }

  /** Counts a failure of the call or of one of its requests, and returns what the client gets. */
  protected report(error: unknown): EncodedFailure {
    this.countFailure(error);
    return this.context.failures.report(error, this.method, this.peer);
  }

  /**
   * The library has finished the call: the client went away, the deadline passed, or the client
   * received the status. Called exactly once for every call.
   */
  onCancel(): void {
    this.#close();
    if (!this.#ended)
      this.context.turns.run(this.context, () => {
        this.#cancel();
      });
  }

  #cancel(): void {
    if (this.#ended) return;
    const error = this.#deadlinePassed()
      ? new StoreError('DEADLINE_EXCEEDED', 'the deadline passed', { reason: 'the deadline of the call passed' })
      : CALLER_GONE;
    this.#end(error.code === 'CANCELLED' ? Code.CANCELLED : Code.DEADLINE_EXCEEDED);
    this.requests.stopIntake();
    this.#controller?.abort(error);
  }

  expire(): void {
    const reason = `it took longer than the ${describeDuration(this.context.unaryMillisMax)} that the server allows`;
    const error = new StoreError('DEADLINE_EXCEEDED', `the call was aborted: ${reason}`, { reason });
    if (this.#expired || this.#controller === null) {
      this.fail(error);
      return;
    }
    // The code that runs the call knows its outcome: either nothing was done, or the outcome is
    // unknown. It answers when the signal is aborted.
    this.#expired = true;
    this.#controller.abort(error);
  }

  /** Whether the call has ended. */
  get ended(): boolean {
    return this.#ended;
  }

  decodeWith(decoder: MessageDecoder): void {
    this.#base.decodeWith(decoder);
  }

  mayOverdraw(bytes: number, undelivered: number): boolean {
    return this.requests.mayOverdraw(bytes, undelivered);
  }

  /** Ends the call with the error, on behalf of the server. OVERLOADED means request memory. */
  refuse(error: StoreError): void {
    this.fail(error instanceof StoreError && error.is('OVERLOADED') ? this.requests.withHolders(error) : error);
  }

  /**
   * Ends the call with RESOURCE_EXHAUSTED, and drops the part of the response that its client has
   * not received.
   */
  cutOff(reason: string): void {
    this.fail(new StoreError('OVERLOADED', reason, { queue: 'memory for responses', limit: 0, isOwn: true }));
    this.#base.stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  }

  /** See `StalledCall`. */
  giveWay(): void {
    dropStream(this.#base.stream);
    this.#close();
  }

  get isHeldBack(): boolean {
    return this.requests.isHeldBack;
  }

  /** Aborted when the call ends without success. Created on first use. */
  get signal(): AbortSignal {
    if (this.#controller !== null) return this.#controller.signal;
    this.#controller = new AbortController();
    signalOwners.set(this.#controller.signal, this);
    return this.#controller.signal;
  }

  /** Aborts `signal` without ending the call. */
  protected callOff(reason: unknown): void {
    this.#controller?.abort(reason);
  }

  get host(): string {
    return this.#base.host;
  }

  protected get peer(): string {
    return this.#base.peer;
  }

  /**
   * Ends a call that has no request. If the caller has gone away instead, {@link onCancel} follows.
   */
  protected failWithoutRequest(): void {
    if (!this.isCallerGone) this.fail(invalidArgument('request', 'is missing'));
  }

  /**
   * Whether the caller has gone away. The library also reports a half-close then, before
   * {@link onCancel}.
   */
  protected get isCallerGone(): boolean {
    return isCallerGone(this.#base.stream);
  }

  protected readMore(): void {
    this.#awaitClient();
    this.#base.startRead();
  }

  /**
   * Sends a message without waiting for the transport. For calls that limit the number of their
   * responses in another way. `framed`: it is several messages, each with its gRPC prefix.
   */
  protected send(message: Uint8Array, flushed: () => void, framed = false): void {
    if (this.#ended) return;
    const counted = this.#sent(message.length);
    const taken = (): void => {
      this.#taken(counted);
      flushed();
    };
    if (framed) this.#base.sendFramed(message, taken);
    else this.#base.sendMessage(message, taken);
  }

  /**
   * Sends a message. Resolves when the transport has accepted it, which gives back-pressure, or
   * when the call has ended.
   */
  protected sendFlushed(message: Uint8Array, framed = false): Promise<void> {
    if (this.#ended) return Promise.resolve();
    return new Promise((resolve) => {
      this.#release = resolve;
      this.send(message, resolve, framed);
    });
  }

  /**
   * Sends the messages, and ends the call with success. The next message is produced while the
   * previous one is being sent. Rejects if `messages` throws or the call has ended.
   */
  protected async sendAll<Message>(
    messages: AsyncIterable<Message>,
    encode: (message: Message) => Uint8Array,
    framed = false,
  ): Promise<void> {
    let flushed = Promise.resolve();
    let total = 0;
    await forEachArriving(messages, async (message) => {
      if (this.#ended) throw CALLER_GONE;
      const bytes = encode(message);
      // Counted however small it is: its source holds memory, so a stalled client must be cut off.
      const waiting = this.#sent(Math.max(bytes.length, UNCOUNTED_RESPONSE_BYTES + 1));
      await flushed;
      flushed = this.sendFlushed(bytes, framed);
      total += bytes.length;
      this.#taken(waiting);
    });
    // The status follows a short answer at once, which saves a turn of the event loop.
    if (total > SHORT_ANSWER_BYTES) await flushed;
    this.succeed();
  }

  /** Ends the call with success. The client still receives the messages that were sent before. */
  protected succeed(): void {
    if (this.#ended) return;
    this.#end(Code.OK);
    this.#base.sendStatus(OK);
    this.requests.stopIntake();
  }

  /**
   * Ends the call with an error status for `error`, and aborts `signal`. If the call has ended
   * already, only reports the error.
   */
  protected fail(error: unknown): void {
    if (this.#ended) {
      // Work that the signal has stopped rejects with the signal's reason, a StoreError. Any other
      // error belongs in the log.
      if (!(error instanceof StoreError)) this.report(error);
      return;
    }
    const status = this.errorStatus(error, this.report(error));
    this.#end(status.code);
    this.#base.sendStatus(sendable(status));
    this.requests.stopIntake();
    this.#controller?.abort(error);
  }

  #end(code: number): void {
    this.#ended = true;
    this.admitted?.ended(code, this.target);
    this.context.remove(this);
    this.#awaitClient();
    this.context.observer.callFinished(this.method, code, this.context.clock.monotonicMillis() - this.#startedAt);
    this.#release?.();
    this.requests.releaseAll();
  }

  #awaitClient(): void {
    if (this.expiresAt !== null && !this.#closed) this.context.stalled.add(this);
  }

  /** Counts the memory of a response. Returns the bytes to release when the client has it. */
  #sent(bytes: number): number {
    if ((bytes <= UNCOUNTED_RESPONSE_BYTES && this.readAheadBytes === 0) || this.#closed) return 0;
    this.#untaken += bytes;
    this.context.memory?.responses.sent(this, bytes);
    return bytes;
  }

  #taken(bytes: number): void {
    // The end of the call has released everything.
    if (bytes === 0 || this.#untaken === 0) return;
    this.context.memory?.responses.taken(this, bytes);
    this.#untaken -= bytes;
  }

  #close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.context.slots.leave(this.#caller);
    this.context.stalled.remove(this);
    this.#taken(this.#untaken);
    const { stream } = this.#base;
    if (isKeptOpen(stream)) this.context.expendable.add(stream);
  }

  #deadlinePassed(): boolean {
    // The library's timer may fire a millisecond early.
    return this.deadline - 1 <= this.context.clock.monotonicMillis();
  }
}
