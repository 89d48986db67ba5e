/**
 * BatchAppend: many appends in flight on one call. The messages of an append have its correlation
 * id; the last one says so. Each append is answered as soon as its outcome is known, and a rejected
 * one does not end the call. Neither does one that is still undecided at its deadline: it is
 * answered then, and may be stored later.
 *
 * The call ends with an append that its client will send again: its outcome is unknown, or this
 * member cannot decide it now. Clients then reconnect, to the leader if they learn about it, and
 * event ids make the retry safe.
 *
 * Invariant: the appends that are incomplete or not answered stay within {@link IN_FLIGHT_MAX} and
 * `limits.requestBytes`. At the limit nothing is read, and flow control holds the client back.
 * An append must be complete within the time limit of calls, because all callers share the memory.
 */
import type { ProposedEvent } from '../../../domain/event.ts';
import { isStoreError, notServing, StoreError } from '../../../domain/errors.ts';
import type { ErrorCode } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { countText, invalidArgument, validateCount } from '../../../domain/validate/validate-text.ts';
import type { CallContext } from '../../calls/call-context.ts';
import { ServerCall } from '../../calls/server-call.ts';
import type { CallFactory } from '../../calls/unary-call.ts';
import { afterMicrotasks } from '../../../lib/clock.ts';
import type { CancelTimer, Clock } from '../../../lib/clock.ts';
import { describeDuration } from '../../../lib/text/quantities.ts';
import { UUID } from '../../../wire/gen/bigint/kurrent/v1/shared.ts';
import { DECODED_EVENT_BYTES } from '../collecting-call.ts';
import { appendTooLarge } from '../error-status.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';
import type { CallStatus } from '../../../wire/status.ts';
import { readExpectedVersion } from '../values/expected-version.ts';
import { MessageBuffer } from '../message-buffer.ts';
import { checkLeader } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import { readStreamName } from '../../../wire/kurrent/stream-name.ts';
import { readUuid } from '../../../wire/kurrent/uuid.ts';
import { writeFailure, writeOutcome } from './batch-answer.ts';
import type { BatchedAppend } from './batch-answer.ts';
import { BatchDeadlines, dueAtOf } from './batch-deadlines.ts';
import type { Due } from './batch-deadlines.ts';
import { readBatchRequest } from './batch-request.ts';
import type { BatchOptions } from './batch-request.ts';
import { runAppend } from './run-append.ts';
import type { AppendOutcome } from './run-append.ts';
import type { Call } from '../../calls/call.ts';

/** Errors after which a client sends the append again. */
const BREAKING: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'OUTCOME_UNKNOWN',
  'NOT_LEADER',
  'NOT_SERVING',
  'UNAUTHENTICATED',
]);
const LATE_ARRIVAL = 'an append arrived after its deadline; compare the clocks of its client and this server';
const IN_FLIGHT_MAX = 1024;
const ANSWERS_BYTES = 2048;
/** Estimated memory of a message and of an event besides their bytes. */
const OVERHEAD_BYTES = 512;

/** An append of which a part has arrived. */
interface OpenAppend extends BatchedAppend, Due {
  readonly events: ProposedEvent[];
  /** The length of its first message. */
  readonly firstLength: number;
  /** Total length of its messages, with what was counted for their decoded events. */
  length: number;
  /** Its estimated memory. */
  bytes: number;
  /** The bytes of data and metadata in its events. */
  payload: number;
  /** Why it will be refused. Its further messages are then dropped. Undefined: it is valid. */
  invalid: StoreError | undefined;
  /** Set if it has had to wait for its last message. */
  cancelTimer?: CancelTimer;
}

/** Creates the calls of BatchAppend. */
export function batchAppendMethod(parts: StoreParts): CallFactory {
  return (base, context, name) => new BatchAppendCall(base, context, name, parts);
}

class BatchAppendCall extends ServerCall {
  readonly #parts: StoreParts;
  /** Appends whose last message has not arrived, by correlation id. */
  readonly #open = new Map<string, OpenAppend>();
  readonly #deadlines: BatchDeadlines<OpenAppend>;
  /** Appends whose last message has arrived, but whose answer the transport has not accepted. */
  #inFlight = 0;
  /** The appends in flight that have no answer yet. */
  #unanswered = 0;
  #bytes = 0;
  /** Answers that wait for the others of their group, and their appends. */
  readonly #answers = new MessageBuffer(ANSWERS_BYTES);
  #answered: OpenAppend[] = [];
  /** Whether a message was asked for and has not arrived. */
  #reading = true;
  #advancing = false;
  /** Set when the call takes no more appends. It ends with `error`; null: with success. */
  #closing: { readonly error: StoreError | null } | null = null;

  constructor(base: Call, context: CallContext, method: string, parts: StoreParts) {
    super(base, context, method, context.clock.monotonicMillis());
    this.#parts = parts;
    this.#deadlines = new BatchDeadlines(context.clock, this.#answerLate);
    context.add(this);
    this.signal.addEventListener('abort', this.#dropOpen, { once: true });
  }

  onReceiveMessage(message: Uint8Array): void {
    this.requests.collect(message);
    this.#reading = false;
    if (this.ended || this.#closing !== null) return;
    try {
      this.#take(message);
    } catch (error) {
      this.fail(error);
    }
    this.#readOn();
  }

  onReceiveHalfClose(): void {
    this.#reading = false;
    this.#close(null);
  }

  drain(): void {
    this.#close(notServing('the server is stopping'));
  }

  #take(message: Uint8Array): void {
    const { correlationId, options, events, invalid, isFinal } = readBatchRequest(message);
    // Most appends have one message, and need no key.
    const isAlone = isFinal && this.#open.size === 0;
    const key = isAlone ? '' : readUuid(decodeRequest(UUID, correlationId), 'correlation_id').toLowerCase();
    const append = this.#open.get(key) ?? begin(correlationId, options, message.length, this.context.clock);
    const bytes = message.length + OVERHEAD_BYTES * (1 + events.length);
    const decoded = DECODED_EVENT_BYTES * events.length;
    this.requests.collectDecoded(decoded);
    append.length += message.length + decoded;
    append.bytes += bytes;
    this.#bytes += bytes;
    for (const event of events) {
      append.events.push(event);
      append.payload += event.data.length + event.metadata.length;
    }
    append.invalid ??= invalid ?? excessOf(append);
    if (append.invalid !== undefined) this.#dropEvents(append);
    if (this.#inFlight === 0 && this.#bytes > limits.requestBytes) {
      const rule = `${countText(limits.requestBytes)} bytes in appends without a final message`;
      throw invalidArgument('proposed_messages', 'are too large in total', rule);
    }
    if (isFinal) {
      this.#open.delete(key);
      if (this.#open.size === 0) this.requests.stopKeeping();
      append.cancelTimer?.();
      this.#run(append);
    } else {
      this.requests.checkMemory();
      this.requests.keep(message);
      this.#open.set(key, append);
      validateCount(this.#open.size, 0, IN_FLIGHT_MAX, 'appends without a final message', () => 'request');
      append.cancelTimer ??= this.context.clock.setTimer(this.context.unaryMillisMax, this.#timeOut);
    }
  }

  /** A refused append keeps only its first message, to which its id and its options refer. */
  #dropEvents(append: OpenAppend): void {
    const { firstLength } = append;
    this.requests.letGoCollected(append.length - firstLength);
    this.#bytes -= append.bytes - firstLength;
    append.length = firstLength;
    append.bytes = firstLength;
    append.events.length = 0;
  }

  readonly #timeOut = (): void => {
    const reason = `an append had no final message after ${describeDuration(this.context.unaryMillisMax)}`;
    this.#close(new StoreError('DEADLINE_EXCEEDED', reason, { reason }));
  };

  readonly #dropOpen = (): void => {
    for (const { cancelTimer } of this.#open.values()) cancelTimer?.();
    this.#open.clear();
  };

  #run(append: OpenAppend): void {
    this.#inFlight += 1;
    this.#unanswered += 1;
    this.#deadlines.add(append);
    this.#decide(append).then(
      (outcome) => {
        if (this.#deadlines.settle(append)) writeOutcome(this.#answers, append, outcome);
        this.#sendSoon(append);
      },
      (error: unknown) => {
        this.#refuse(append, error);
      },
    );
  }

  /** An async function turns what it throws into a rejection. */
  async #decide(append: OpenAppend): Promise<AppendOutcome> {
    const { options, events, invalid } = append;
    if (this.#deadlines.isLate(append)) {
      // The SDKs show this timeout without a text, so only the log can name the likely cause.
      if (!options.isRelative) {
        const lateMillis = Math.round(this.context.clock.monotonicMillis() - append.dueAt);
        this.#parts.warn(LATE_ARRIVAL, { client: this.peer, lateMillis });
      }
      throw deadlinePassed();
    }
    if (invalid !== undefined) throw invalid;
    checkLeader(this.#parts, this);
    const streamId = readStreamName(options.streamIdentifier);
    const expectedVersion = readExpectedVersion(options.expectedStreamPosition);
    return runAppend(this.#parts, { streamId, expectedVersion, events }, this.signal, this);
  }

  #refuse(append: OpenAppend, error: unknown): void {
    const isInTime = this.#deadlines.settle(append);
    if (this.ended || (isStoreError(error) && BREAKING.has(error.code))) {
      this.#flush();
      this.fail(error);
      return;
    }
    const status = this.#statusOf(error);
    if (isInTime) writeFailure(this.#answers, append, error, status);
    this.#sendSoon(append);
  }

  /** The append counts towards the limits until it is decided. */
  readonly #answerLate = (append: OpenAppend): void => {
    const answer = new MessageBuffer();
    const error = deadlinePassed();
    writeFailure(answer, append, error, this.#statusOf(error));
    this.send(answer.take(), () => undefined, true);
  };

  #statusOf(error: unknown): CallStatus {
    return this.errorStatus(error, this.report(error));
  }

  #sendSoon(append: OpenAppend): void {
    if (this.#answered.push(append) === 1) afterMicrotasks(this.#flush);
  }

  readonly #flush = (): void => {
    const appends = this.#answered;
    if (appends.length === 0) return;
    this.#answered = [];
    // A client that does not read its answers must not keep its requests in memory.
    const count = appends.length;
    let bytes = 0;
    for (const append of appends) {
      bytes += append.bytes;
      this.requests.letGoCollected(append.length);
    }
    const accepted = (): void => {
      this.#accepted(count, bytes);
    };
    this.send(this.#answers.take(), accepted, true);
    this.#unanswered -= count;
    this.#endIfAnswered();
  };

  /** The transport has accepted the answers. */
  #accepted(count: number, bytes: number): void {
    if (this.ended) return;
    this.#inFlight -= count;
    this.#bytes -= bytes;
    this.#readOn();
  }

  /** A loop, because the library delivers buffered messages synchronously. */
  #readOn(): void {
    if (this.#advancing) return;
    this.#advancing = true;
    while (this.#hasRoom && !this.#reading && !this.ended && this.#closing === null) {
      this.#reading = true;
      this.readMore();
    }
    this.#advancing = false;
  }

  /** An incomplete append must be able to end, even if it takes all of the memory. */
  get #hasRoom(): boolean {
    return this.#inFlight === 0 || (this.#inFlight < IN_FLIGHT_MAX && this.#bytes < limits.requestBytes);
  }

  #close(error: StoreError | null): void {
    if (this.#closing !== null) return;
    this.#closing = { error };
    this.#dropOpen();
    this.#endIfAnswered();
  }

  #endIfAnswered(): void {
    if (this.ended || this.#closing === null || this.#unanswered > 0) return;
    if (this.#closing.error === null) this.succeed();
    else this.fail(this.#closing.error);
  }
}

function begin(
  correlationId: Uint8Array,
  options: BatchOptions | undefined,
  firstLength: number,
  clock: Clock,
): OpenAppend {
  if (options === undefined) throw invalidArgument('options', 'must be set in the first message of an append');
  const dueAt = dueAtOf(options, clock);
  return {
    correlationId,
    options,
    dueAt,
    firstLength,
    events: [],
    length: 0,
    bytes: 0,
    payload: 0,
    invalid: undefined,
  };
}

function excessOf({ events, payload, bytes }: OpenAppend): StoreError | undefined {
  const fits = events.length <= limits.eventsPerAppend && payload <= limits.appendBytes && bytes <= limits.requestBytes;
  return fits ? undefined : appendTooLarge('proposed_messages', events.length);
}

function deadlinePassed(): StoreError {
  const reason = "the deadline of the append has passed by the server's clock";
  return new StoreError('DEADLINE_EXCEEDED', reason, { reason });
}
