/**
 * Sends appends to a member. Those in quick succession share an AppendUnordered call, which costs a
 * fraction of a unary call for each. Others, and large ones, are unary calls. The caller sees no
 * difference. Makes one attempt; the caller retries. A session would not do: there, an append waits
 * for the answers before it, and one with an unknown outcome cancels those behind it. An idle
 * shared call ends, because it would keep the process alive. Unary calls take over while shared
 * ones get no answer, because some proxies forward nothing until a call ends.
 */
import { status as Code } from '@grpc/grpc-js';
import type { Client } from '@grpc/grpc-js';
import type { AppendResult } from '../../domain/append.ts';
import type { Clock } from '../../lib/clock.ts';
import { deadlineForGrpc } from '../../wire/call-deadline.ts';
import { AppendEventResponse, EventStoreService } from '../../wire/gen/graveyar/v1/event_store.ts';
import { callOnce, identity } from '../../wire/unary-call.ts';
import { decodeAnswers } from '../../wire/lists/append-answers.ts';
import { MESSAGE_BYTES_MAX } from '../../wire/lists/requests.ts';
import { callMetadata } from '../connection/call-metadata.ts';
import { IDLE_MILLIS, SILENCE_MILLIS, SharedCall } from '../connection/shared-call.ts';
import type { SharedMethod } from '../connection/shared-call.ts';

/** How long appends are unary calls after the shared call did not work. */
const UNARY_MILLIS = 60_000;
/** The same after the server had no place for it. */
const REFUSED_MILLIS = 1_000;
/** Appends that got no answer in the time that their callers allowed end with these codes. */
const GIVEN_UP: ReadonlySet<unknown> = new Set([Code.DEADLINE_EXCEEDED, Code.CANCELLED]);
const APPENDS: SharedMethod<AppendResult> = { read: (message) => decodeAnswers(message).answers };

/** One attempt to append. */
export interface AppendAttempt {
  /** A serialized AppendEventRequest. */
  readonly request: Uint8Array;
  /** Whether followers must refuse it instead of forwarding it. */
  readonly requiresLeader: boolean;
  /** The header `authorization`; null: none. */
  readonly authorization: string | null;
  /** On the monotonic clock. */
  readonly deadline: number;
  readonly signal: AbortSignal | undefined;
}

/** What is known about a connection. */
interface Line {
  usedAt: number;
  unaryUntil: number;
  shared: SharedCall<AppendResult> | null;
  /** When the first shared call began that, like all later ones, was not answered. */
  silentSince: number;
  /** See {@link AppendAttempt}. The same for all appends of a call. */
  requiresLeader: boolean;
  /** See {@link AppendAttempt}. Appends with other credentials begin another call. */
  authorization: string | null;
}

export class SharedAppends {
  readonly #clock: Clock;
  readonly #lines = new WeakMap<Client, Line>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Rejects with an error of grpc-js, or one like it. */
  async append(client: Client, attempt: AppendAttempt): Promise<AppendResult> {
    const now = this.#clock.monotonicMillis();
    const line = this.#line(client);
    // A single append is not worth a call that stays open.
    const isSingle = now - line.usedAt >= IDLE_MILLIS && line.shared?.isOpen !== true;
    line.usedAt = now;
    const { request, deadline, signal } = attempt;
    if (isSingle || now < line.unaryUntil || request.length > MESSAGE_BYTES_MAX) return this.#unary(client, attempt);
    const shared = this.#shared(client, line, attempt);
    try {
      return await shared.send(request, deadline, signal);
    } catch (error) {
      const isUnknown = codeOf(error) === Code.UNIMPLEMENTED;
      const failedAt = this.#clock.monotonicMillis();
      // Some proxies forward nothing until the call ends.
      const isStuck = !shared.isAnswered && failedAt - line.silentSince >= SILENCE_MILLIS;
      if (isUnknown || (isStuck && GIVEN_UP.has(codeOf(error)))) {
        line.unaryUntil = failedAt + UNARY_MILLIS;
      }
      // A server that has no place for another streaming call still has some for unary calls.
      const isRefused = !shared.isAnswered && codeOf(error) === Code.RESOURCE_EXHAUSTED;
      if (isRefused) line.unaryUntil = failedAt + REFUSED_MILLIS;
      if (isUnknown || isRefused) return this.#unary(client, attempt);
      throw error;
    }
  }

  #line(client: Client): Line {
    let line = this.#lines.get(client);
    if (line === undefined) {
      line = {
        usedAt: -Infinity,
        unaryUntil: -Infinity,
        shared: null,
        silentSince: 0,
        requiresLeader: true,
        authorization: null,
      };
      this.#lines.set(client, line);
    }
    return line;
  }

  #shared(client: Client, line: Line, { requiresLeader, authorization }: AppendAttempt): SharedCall<AppendResult> {
    const isAlike = line.requiresLeader === requiresLeader && line.authorization === authorization;
    if (line.shared?.isOpen === true && isAlike) return line.shared;
    if (line.shared?.isAnswered !== false) line.silentSince = this.#clock.monotonicMillis();
    const { path } = EventStoreService.appendUnordered;
    const call = client.makeBidiStreamRequest(
      path,
      identity,
      identity,
      callMetadata(requiresLeader, authorization),
      {},
    );
    line.shared = new SharedCall(call, this.#clock, APPENDS);
    line.requiresLeader = requiresLeader;
    line.authorization = authorization;
    return line.shared;
  }

  async #unary(client: Client, attempt: AppendAttempt): Promise<AppendResult> {
    const { request, requiresLeader, authorization, deadline, signal } = attempt;
    const { path } = EventStoreService.appendEvent;
    const until = deadlineForGrpc(this.#clock, deadline);
    return AppendEventResponse.decode(
      await callOnce(client, path, request, callMetadata(requiresLeader, authorization), until, signal),
    );
  }
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : null;
}
