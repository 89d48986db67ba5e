/**
 * Sends appends and transactions to a member. Requests in quick succession share an AppendUnordered
 * call, which costs a fraction of a unary call for each. Single requests and large requests are
 * unary calls. The caller sees no difference. This class makes one attempt, and its caller retries.
 * It does not use a session, because there an append waits for all earlier answers, and an unknown
 * outcome cancels all later appends. Unary calls take over while shared ones get no answer, because
 * some proxies forward nothing until a call ends.
 */
import { status as Code } from '@grpc/grpc-js';
import type { Client, ServiceError } from '@grpc/grpc-js';
import type { AppendResult } from '../../domain/append.ts';
import type { Clock } from '../../lib/clock.ts';
import { deadlineForGrpc } from '../../wire/call-deadline.ts';
import {
  AppendEventResponse,
  AppendTransactionResponse,
  EventStoreService,
} from '../../wire/gen/graveyar/v1/event_store.ts';
import { callOnce } from '../../wire/unary-call.ts';
import { decodeAnswers } from '../../wire/lists/append-answers.ts';
import { LIST } from '../../wire/lists/requests.ts';
import { callMetadata } from '../connection/call-metadata.ts';
import { SILENCE_MILLIS } from '../connection/shared-call.ts';
import type { SharedMethod } from '../connection/shared-call.ts';
import { multiplexers } from '../connection/multiplexer.ts';
import type { Multiplexer } from '../connection/multiplexer.ts';

/** How long appends are unary calls after the shared call did not work. */
const UNARY_MILLIS = 60_000;
/** How long appends are unary calls after the server has refused another streaming call. */
const REFUSED_MILLIS = 1_000;
/** Appends that got no answer in the time that their callers allowed end with these codes. */
const GIVEN_UP: ReadonlySet<unknown> = new Set([Code.DEADLINE_EXCEEDED, Code.CANCELLED]);

/** The result of an append or a transaction. */
export type Written = AppendResult | AppendTransactionResponse;

const APPENDS: SharedMethod<Written> = {
  path: EventStoreService.appendUnordered.path,
  read: (message) =>
    decodeAnswers(message).map(({ correlationId, result }) => ({
      correlationId,
      result: result?.$case === 'transaction' ? { $case: 'success', success: result.transaction } : result,
    })),
};

/** A kind of request: its field in a list, and its unary call. */
export interface AppendMethod<Result extends Written> {
  readonly tag: number;
  readonly path: string;
  readonly decode: (answer: Uint8Array) => Result;
}

export const APPEND: AppendMethod<AppendResult> = {
  tag: LIST.request,
  path: EventStoreService.appendEvent.path,
  decode: (answer) => AppendEventResponse.decode(answer),
};

export const TRANSACTION: AppendMethod<AppendTransactionResponse> = {
  tag: LIST.otherRequest,
  path: EventStoreService.appendTransaction.path,
  decode: (answer) => AppendTransactionResponse.decode(answer),
};

/** One attempt to append. */
export interface AppendAttempt {
  /** Whether followers must refuse it instead of forwarding it. */
  readonly requiresLeader: boolean;
  /** The value of the header `authorization`, or null to send no such header. */
  readonly authorization: string | null;
  /** The deadline is a time on the monotonic clock. */
  readonly deadline: number;
  readonly signal: AbortSignal | undefined;
}

export class SharedAppends {
  readonly #clock: Clock;
  readonly #multiplexerOf: (client: Client) => Multiplexer<Written>;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#multiplexerOf = multiplexers(clock, APPENDS);
  }

  /**
   * Rejects with an error of grpc-js, or one like it. The serialized `request` is no field of
   * `attempt`, for the reason that `SharedRequest` gives.
   */
  async append<Result extends Written>(
    client: Client,
    kind: AppendMethod<Result>,
    request: Uint8Array,
    attempt: AppendAttempt,
  ): Promise<Result> {
    const { requiresLeader, authorization, deadline, signal } = attempt;
    const multiplexer = this.#multiplexerOf(client);
    if (!multiplexer.admits(request)) return this.#unary(client, kind, request, attempt);
    const shared = multiplexer.call(requiresLeader, authorization);
    try {
      // The server answers each kind of request with its own kind of result.
      return (await shared.send(request, deadline, signal, kind.tag)) as Result;
    } catch (error) {
      const { code } = error as Partial<ServiceError>;
      const failedAt = this.#clock.monotonicMillis();
      // A proxy may route only the methods that it was told about.
      const isUnknown = code === Code.UNIMPLEMENTED;
      // Some proxies forward nothing until the call ends.
      const isStuck = !shared.isAnswered && failedAt - multiplexer.silentSince >= SILENCE_MILLIS;
      if (isUnknown || (isStuck && GIVEN_UP.has(code))) multiplexer.pause(UNARY_MILLIS);
      // A server that has no place for another streaming call still has some for unary calls.
      const isRefused = !shared.isAnswered && code === Code.RESOURCE_EXHAUSTED;
      if (isRefused) multiplexer.pause(REFUSED_MILLIS);
      if (isUnknown || isRefused) return this.#unary(client, kind, request, attempt);
      throw error;
    }
  }

  async #unary<Result extends Written>(
    client: Client,
    kind: AppendMethod<Result>,
    request: Uint8Array,
    attempt: AppendAttempt,
  ): Promise<Result> {
    const { requiresLeader, authorization, deadline, signal } = attempt;
    const metadata = callMetadata(requiresLeader, authorization);
    const until = deadlineForGrpc(this.#clock, deadline);
    return kind.decode(await callOnce(client, kind.path, request, metadata, until, signal));
  }
}
