/**
 * What all calls of a server share, and the set of live calls.
 *
 * Invariant: a call is live from its arrival to its end; an idle server has no live calls.
 */
import type { ClientList } from '../../domain/connected-client.ts';
import type { OpenCall } from '../../domain/shared-limit.ts';
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';
import { ChurningMap } from '../../lib/collections/churning-map.ts';
import type { Clock } from '../../lib/clock.ts';
import type { CancelTimer } from '../../lib/clock.ts';
import type { CallObserver } from '../../runtime/telemetry/call-observer.ts';
import { silentLogger } from '../../runtime/telemetry/logger.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { StoreError } from '../../domain/errors.ts';
import type { CallGate } from '../access/call-gate.ts';
import { ClientTable } from './clients/client-table.ts';
import { CallSlots } from './limits/call-slots.ts';
import { CallTurns } from './limits/call-turns.ts';
import { ExpendableStreams } from './limits/expendable-streams.ts';
import type { KeptRequests } from './limits/kept-requests.ts';
import { StalledCalls } from './limits/stalled-calls.ts';
import type { CallStream } from './call-stream.ts';
import type { FailureReporter } from './failure-reporter.ts';
import type { IntakeCall } from './limits/request-intake.ts';
import type { ResponseMemory } from './limits/response-memory.ts';

/** A call, as its server sees it. */
export interface LiveCall extends OpenCall {
  /** The full name. */
  readonly method: string;
  /** When the call must have ended, in milliseconds of the monotonic clock; null: no limit. */
  readonly expiresAt: number | null;
  /**
   * Called when `expiresAt` has passed. The first time, the call is aborted and may still report
   * its outcome. The second time, it ends at once with DEADLINE_EXCEEDED.
   */
  expire(): void;
  /** Called when the server is stopping. Endless calls end soon, all others finish. */
  drain(): void;
  /** Ends the call with the error, unless it only concerns the cluster or the caller's account. */
  refuseData(error: StoreError): void;
}

/** What calls use of `RequestIntake`. With workers, that runs in their threads. */
export interface CallIntake {
  follow(stream: CallStream, call: IntakeCall): void;
  delivered(stream: CallStream): void;
  holdsBack(stream: CallStream): boolean;
  ended(stream: CallStream): void;
}

/** The memory accounts of calls, and the maximum number of calls. */
export interface CallMemory {
  /** Requests that calls are processing. */
  readonly requests: ByteBudget;
  /** Requests that are arriving. */
  readonly intake: CallIntake;
  /** Requests that calls keep while they wait for their clients. */
  readonly kept: KeptRequests;
  readonly responses: ResponseMemory;
  /**
   * The maximum number of calls at once. Includes calls that have ended but whose client has not
   * received the end yet.
   */
  readonly callsMax: number;
}

/** How often to look for calls that have expired. */
const SWEEP_MILLIS = 500;

/** Shared by the calls of one server. */
export class CallContext {
  readonly clock: Clock;
  readonly observer: CallObserver;
  readonly failures: FailureReporter;
  /** The longest time that a unary call may take, whatever its deadline. */
  readonly unaryMillisMax: number;
  /** Null: memory is not counted. */
  readonly memory: CallMemory | null;
  /** Null: callers need not authenticate. */
  readonly gate: CallGate | null;
  readonly turns: CallTurns;
  /** Turns for messages. At most one message per call waits. */
  readonly messageTurns: CallTurns;
  /** Taken by calls whose streams are open. */
  readonly slots: CallSlots;
  /** Streams that any client can keep open for free. Limited to a quarter of `slots`. */
  readonly expendable: ExpendableStreams;
  readonly stalled: StalledCalls;
  readonly clients: ClientTable;
  /** In the order of arrival. */
  readonly #live = new ChurningMap<LiveCall, LiveCall>();
  #cancelSweep: CancelTimer | null = null;
  #draining = false;
  #refusal: StoreError | null = null;

  constructor(parts: {
    readonly clock: Clock;
    readonly observer: CallObserver;
    readonly failures: FailureReporter;
    readonly unaryMillisMax: number;
    readonly logger?: Logger;
    readonly memory?: CallMemory;
    readonly gate?: CallGate | null;
  }) {
    this.clock = parts.clock;
    this.observer = parts.observer;
    this.failures = parts.failures;
    this.unaryMillisMax = parts.unaryMillisMax;
    this.memory = parts.memory ?? null;
    this.gate = parts.gate ?? null;
    const callsMax = parts.memory?.callsMax ?? Infinity;
    this.slots = new CallSlots(callsMax);
    this.expendable = new ExpendableStreams(Math.ceil(callsMax / 4));
    this.stalled = new StalledCalls(parts.clock);
    this.clients = new ClientTable(parts.clock, parts.logger ?? silentLogger, () => this.open);
    this.turns = new CallTurns(parts.clock, callsMax);
    this.messageTurns = new CallTurns(parts.clock, Infinity, Infinity);
  }

  /** The number of live calls. */
  get liveCalls(): number {
    return this.#live.size;
  }

  get open(): LiveCall[] {
    return this.#live.values();
  }

  /** Lists the clients of this server, which is the member with this name. */
  listClients(member: string): ClientList {
    return this.clients.list(member, this.#live.values());
  }

  /** Records that a call has arrived. */
  add(call: LiveCall): void {
    this.#live.set(call, call);
    if (call.expiresAt !== null) this.#cancelSweep ??= this.#sweepLater();
  }

  /** Records that a call has ended. */
  remove(call: LiveCall): void {
    this.#live.delete(call);
  }

  /** Whether {@link drain} was called. Calls that begin later must be told. */
  get draining(): boolean {
    return this.#draining;
  }

  /** Tells every call that the server is stopping. */
  drain(): void {
    this.#draining = true;
    this.clients.stop();
    for (const call of this.#live.values()) call.drain();
  }

  /** Why calls that could reach the store's content are refused, or null if they are not. */
  get refusal(): StoreError | null {
    return this.#refusal;
  }

  /** Refuses the calls that could reach the store's content, and ends those in progress. */
  close(refusal: StoreError): void {
    this.#refusal = refusal;
    // An append in progress may have taken effect.
    const ended = new StoreError('OUTCOME_UNKNOWN', refusal.message, { reason: refusal.message });
    for (const call of this.open) call.refuseData(ended);
  }

  /** Undoes {@link close}. */
  reopen(): void {
    this.#refusal = null;
  }

  /** One timer for all calls: one per call would cost more than the call's own work. */
  #sweepLater(): CancelTimer {
    return this.clock.setTimer(SWEEP_MILLIS, () => {
      this.#cancelSweep = null;
      const now = this.clock.monotonicMillis();
      let bounded = false;
      for (const call of this.#live.values()) {
        if (call.expiresAt === null) continue;
        if (call.expiresAt <= now) call.expire();
        bounded ||= this.#live.has(call);
      }
      if (bounded) this.#cancelSweep ??= this.#sweepLater();
    });
  }
}
