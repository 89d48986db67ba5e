/**
 * Forwards calls to the leader, without decoding them: over one hop, and within the caller's
 * deadline. While no leader is known, it waits for a bounded time.
 *
 * Invariants: a call that was forwarded to this member is never forwarded again; a call that is not
 * repeatable is retried only when nothing was done.
 */
import { status as Code } from '@grpc/grpc-js';
import type { Client, ServiceError } from '@grpc/grpc-js';
import type { ClusterAdmin, LeaderHint } from '../../storage/ports/cluster-admin.ts';
import { notLeader, StoreError, isStoreError } from '../../domain/errors.ts';
import { Backoff } from '../../lib/flow/backoff.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { deadlineForGrpc } from '../../wire/call-deadline.ts';
import type { CallFacts } from '../../wire/call-facts.ts';
import { passDuplex, passUnary } from './leader-connections.ts';
import type { LeaderConnections, RawDuplex } from './leader-connections.ts';
import { PassedOnFailure, ProtocolError, readErrorInfo, statusOf } from '../../wire/status.ts';

/** How the forwarder finds the leader. */
export type Leaders = Pick<ClusterAdmin, 'leader' | 'waitForLeader'>;

/** A call to forward. */
export interface ForwardedCall<T> {
  readonly path: string;
  readonly message: Uint8Array;
  readonly facts: CallFacts;
  /** Whether the call may be sent again when its outcome is unknown. */
  readonly repeatable: boolean;
  /** Runs the call on this member, if it turns out to be the leader. */
  readonly local: () => Promise<T>;
}

/**
 * How long a call that must not be forwarded waits while no leader is known. Most elections end
 * within this time, and the call then continues at once. A client of an isolated member loses only
 * this much time.
 */
const REFUSAL_MILLIS = 500;
/** How long a call may look for a leader, if its deadline allows it. Longer than an election. */
const SEARCH_MILLIS = 10_000;
/**
 * How long connecting to a leader may take. If the leader is down, a new one is elected soon after.
 */
const CONNECT_MILLIS = 1_500;
const ANSWER_MILLIS = 3_000;
const BACKOFF = { first: 25, longest: 250 };

const UNREACHABLE = 'this member cannot connect to the leader to forward the call: see its log';
/** The leader authenticates each caller itself, and a certificate proves nothing beyond one hop. */
const BY_CERTIFICATE =
  'the call of a user who signs in by certificate cannot be forwarded: send it directly to the member that must handle it (over HTTP, to its HTTP port), or sign in with a token';

/** Shared by the calls of a server. */
export class Forwarder {
  readonly #leaders: Leaders;
  readonly #connections: LeaderConnections;
  readonly #clock: Clock;

  constructor(leaders: Leaders, connections: LeaderConnections, clock: Clock) {
    this.#leaders = leaders;
    this.#connections = connections;
    this.#clock = clock;
  }

  /** Whether this member leads, so that no call needs forwarding. Cheap. */
  get leads(): boolean {
    return this.#leaders.leader().self;
  }

  /**
   * Whether this member leads, or is taking over. The old leader sends its clients here at once,
   * and a relay would refuse their sessions with this member's own address.
   */
  get takesAppends(): boolean {
    const leader = this.#leaders.leader();
    return leader.self || leader.isTakingOver === true;
  }

  /**
   * Resolves to the response as bytes, or to the result of `local`. Rejects with NOT_LEADER when no
   * leader was found in time, with the leader's error, with OUTCOME_UNKNOWN, or with the signal's
   * reason.
   */
  async forward<T>(call: ForwardedCall<T>, signal: AbortSignal): Promise<Buffer | T> {
    if (!mayPassOn(call.facts)) return this.#here(call, signal);
    const until = Math.min(this.#now() + SEARCH_MILLIS, call.facts.deadline);
    const backoff = new Backoff(BACKOFF);
    for (;;) {
      const pause = backoff.next();
      const leader = await this.#leader(until, signal);
      try {
        if (leader.self) return await call.local();
        const { path, message, facts } = call;
        const client = await this.#reach(leader, until);
        if (client !== null) {
          const deadline = deadlineForGrpc(this.#clock, facts.deadline);
          return await passUnary(client, { path, deadline, facts }, message, signal);
        }
        if (this.#now() + pause >= until || this.#isCutOff) throw notLeader(this.#leaders.leader(), UNREACHABLE);
      } catch (error) {
        signal.throwIfAborted();
        const isOver = this.#now() + pause >= until || this.#isCutOff;
        if (isOver || !mayTryAgain(error, call.repeatable)) throw asFailure(error, leader.endpoint);
      }
      await delay(this.#clock, pause, signal);
    }
  }

  /**
   * Opens a bidirectional call to the leader. Rejects with NOT_LEADER when no leader was found in
   * time.
   */
  async duplex(path: string, facts: CallFacts, signal: AbortSignal): Promise<RawDuplex> {
    const passesOn = mayPassOn(facts);
    const millis = passesOn ? SEARCH_MILLIS : REFUSAL_MILLIS;
    const until = Math.min(this.#now() + millis, facts.deadline);
    const leader = await this.#leader(until, signal);
    // The first connection to a far leader may take longer than one wait.
    const client = passesOn ? ((await this.#reach(leader, until)) ?? (await this.#reach(leader, until))) : null;
    if (client === null) throw notLeader(leader, passesOn ? UNREACHABLE : adviceFor(facts));
    const deadline = deadlineForGrpc(this.#clock, facts.deadline);
    return passDuplex(client, { path, deadline, facts });
  }

  /** Sends an empty request to any member, once and with a short deadline. */
  async ask(address: string, path: string, facts: CallFacts, signal: AbortSignal): Promise<Buffer> {
    if (facts.isBoundToConnection) throw new Error(BY_CERTIFICATE);
    const client = await this.#connections.reach(address, CONNECT_MILLIS, 'a member');
    if (client === null) throw new Error(`this member cannot connect to ${address}`);
    const deadline = deadlineForGrpc(this.#clock, this.#now() + ANSWER_MILLIS);
    return passUnary(client, { path, deadline, facts }, new Uint8Array(0), signal);
  }

  /** Closes the connections. */
  close(): void {
    this.#connections.close();
  }

  /** A client for the leader; null when its address is unknown or it cannot be reached in time. */
  async #reach({ endpoint }: LeaderHint, until: number): Promise<Client | null> {
    return endpoint === null ? null : this.#connections.reach(endpoint, Math.min(CONNECT_MILLIS, until - this.#now()));
  }

  /**
   * Handles a call that must not be forwarded. Runs it if this member leads or becomes leader soon;
   * otherwise rejects it with the leader's address.
   */
  async #here<T>({ facts, local }: ForwardedCall<T>, signal: AbortSignal): Promise<T> {
    const leader = await this.#leader(Math.min(this.#now() + REFUSAL_MILLIS, facts.deadline), signal);
    if (!leader.self) throw notLeader(leader, adviceFor(facts));
    return local();
  }

  async #leader(until: number, signal: AbortSignal): Promise<LeaderHint> {
    const now = this.#leaders.leader();
    if (now.self) return now;
    const late = (): StoreError => notLeader(this.#leaders.leader());
    for (;;) {
      const left = Math.max(0, until - this.#now());
      try {
        return await withDeadline(this.#clock, Math.min(left, REFUSAL_MILLIS), signal, late, (own) =>
          this.#leaders.waitForLeader(own),
        );
      } catch (error) {
        if (left <= REFUSAL_MILLIS || !mayTryAgain(error, false) || this.#isCutOff) throw error;
      }
    }
  }

  /** Whether callers should try another member, instead of waiting for a leader here. */
  get #isCutOff(): boolean {
    return this.#leaders.leader().isCutOff === true;
  }

  #now(): number {
    return this.#clock.monotonicMillis();
  }
}

function mayPassOn({ requiresLeader, forwarded, isBoundToConnection }: CallFacts): boolean {
  return !requiresLeader && !forwarded && !isBoundToConnection;
}

function adviceFor({ isBoundToConnection }: CallFacts): string | undefined {
  return isBoundToConnection ? BY_CERTIFICATE : undefined;
}

/** Whether `error` comes from a client call of grpc-js. */
export function isServiceError(error: unknown): error is ServiceError {
  return error instanceof Error && 'metadata' in error && 'details' in error;
}

function mayTryAgain(error: unknown, repeatable: boolean): boolean {
  if (isStoreError(error)) return error.is('NOT_LEADER') || (repeatable && error.is('OUTCOME_UNKNOWN'));
  if (!isServiceError(error)) return false;
  const code = readErrorInfo(statusOf(error.metadata))?.code;
  if (code === 'NOT_LEADER' || code === 'NOT_SERVING') return true;
  if (code === undefined || code === 'OUTCOME_UNKNOWN') return repeatable && error.code === Code.UNAVAILABLE;
  return false;
}

/**
 * The error that the caller gets: the leader's own error if it sent one, UNIMPLEMENTED if it does
 * not know the method, otherwise DEADLINE_EXCEEDED or OUTCOME_UNKNOWN.
 */
export function asFailure(error: unknown, endpoint: string | null = null): unknown {
  if (!isServiceError(error)) return error;
  const status = statusOf(error.metadata);
  if (status !== null) return new PassedOnFailure({ code: error.code, message: error.details, status });
  if (error.code === Code.UNIMPLEMENTED) {
    const leader = endpoint === null ? 'the leader' : `the leader at ${endpoint}`;
    return new ProtocolError(error.code, `${error.details}: ${leader} runs an older version; upgrade it`);
  }
  const reason = `the leader did not answer: ${error.details}`;
  if (error.code === Code.DEADLINE_EXCEEDED) return new StoreError('DEADLINE_EXCEEDED', reason, { reason });
  return new StoreError('OUTCOME_UNKNOWN', reason, { reason });
}
