/**
 * Handles the events of a consumer group with a function: acknowledges an event when the function
 * returns, and refuses it when the function throws. It asks for twice as many events as it handles
 * at once, so that the next ones are there when a handler ends. More would only keep them from
 * other consumers.
 */
import { inspect } from 'node:util';
import { CREDITS_MAX } from '../../domain/consumer-group.ts';
import { keepProcessAlive } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { onAbort } from '../../lib/flow/abort.ts';
import { withAnySignal, withDeadline } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { checkFunction, checkOptionalWhole, checkOptions, checkWhole } from '../arguments.ts';
import type { RpcCaller } from '../connection/caller.ts';
import { asHandlerOf, unlessOwnHandler } from '../own-handler.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import type { Traces } from '../traces/traces.ts';
import { Deliveries } from './deliveries.ts';
import type { DeliveriesOptions } from './deliveries.ts';
import { ABORT } from './delivery.ts';
import type { Delivery, Refusal } from './delivery.ts';

/** Handles one event. `delivery` has the number of the attempt. */
export type Handler = (event: RecordedEvent, delivery: Delivery) => unknown;

/** Options of {@link GraveyarClient.consume}. */
export interface ConsumeOptions extends Omit<DeliveriesOptions, 'window'> {
  /**
   * How many events are handled at the same time. With the strategy `ordered`, these are of
   * different streams. Default: 10.
   */
  readonly concurrency?: number;
  /**
   * Aborting it stops the worker: it takes no more events, finishes those that it is handling, and
   * leaves the consumer group.
   */
  readonly signal?: AbortSignal;
  /**
   * What happens to an event whose handler threw. By default, and if this function throws or
   * returns nothing, the event is retried after a growing delay. An invalid refusal stops the
   * worker with InvalidArgumentError.
   */
  readonly onError?: (error: unknown, delivery: Delivery) => Refusal | undefined | Promise<Refusal | undefined>;
  /**
   * How long a handler may run. After that, the signal of its delivery is aborted. Its event is
   * refused as if it had thrown, and may be delivered again while it still runs. Default: no limit.
   * Then no other consumer gets the event, even if the handler never returns.
   */
  readonly handlerMillisMax?: number;
}

/** Numbers since the start of a worker. */
export interface WorkerMetrics {
  /** Events whose handler returned. */
  handled: number;
  /** Events whose handler threw. */
  failed: number;
  /** Deliveries of events that were delivered before. */
  repeated: number;
  /** Events that are being handled now. */
  running: number;
}

/** Names an option of typed views: a check that must pass before the worker joins its group. */
export const BEFORE_JOINING = Symbol('beforeJoining');

/** Names an option for a handler that takes no time: the least number of events to ask for. */
export const WINDOW_MIN = Symbol('windowMin');

/** The options of users, and those of our own callers. */
export interface WorkerOptions extends ConsumeOptions {
  readonly [BEFORE_JOINING]?: (signal: AbortSignal) => Promise<void>;
  readonly [WINDOW_MIN]?: number;
}

const CONCURRENCY = 10;

export class Worker {
  /**
   * Resolves when the worker was stopped and has left the consumer group. Rejects with an error
   * that a retry does not change, for example GroupNotFoundError.
   */
  readonly finished: Promise<void>;
  readonly metrics: WorkerMetrics = { handled: 0, failed: 0, repeated: 0, running: 0 };
  readonly #handler: Handler;
  readonly #options: WorkerOptions;
  readonly #stopped = new AbortController();
  readonly #clock: Clock;
  readonly #traces: Traces;
  readonly #group: string;
  /** Null: an argument is invalid. */
  #deliveries: Deliveries | null = null;
  /** The error that stopped the worker, if any. */
  #failure: Error | null = null;
  /** Called when a handler has ended. */
  #ended: (() => void) | null = null;

  constructor(caller: RpcCaller, group: string, handler: Handler, options: ConsumeOptions) {
    this.#handler = handler;
    this.#options = options;
    this.#clock = caller.settings.clock;
    this.#traces = caller.settings.traces;
    this.#group = group;
    this.finished = this.#run(caller, group);
  }

  /** Whether the worker belongs to the consumer group now. */
  get isConnected(): boolean {
    return this.#deliveries?.isConnected ?? false;
  }

  /**
   * Stops the worker like its signal. Resolves when it has left the consumer group. The worker
   * waits for its handlers, so a call from a handler that goes on running resolves after 1 s.
   */
  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#deliveries?.stop();
    await unlessOwnHandler(this, this.#clock, this.finished);
  }

  async #run(caller: RpcCaller, group: string): Promise<void> {
    checkArguments(this.#handler, this.#options);
    const { signal, concurrency = CONCURRENCY, name = '', onInterruption } = this.#options;
    const check = this.#options[BEFORE_JOINING];
    if (check !== undefined && !(await this.#passes(check))) return;
    // The next events arrive while the first ones are handled.
    const deliveries = new Deliveries(caller, group, {
      name,
      window: Math.max(2 * concurrency, this.#options[WINDOW_MIN] ?? 0),
      ...(onInterruption !== undefined && { onInterruption }),
    });
    this.#deliveries = deliveries;
    const release = keepProcessAlive();
    const forget = onAbort(signal, () => deliveries.stop());
    try {
      for (;;) {
        const next = deliveries.take() ?? (await deliveries.next());
        if (next === null) break;
        void asHandlerOf(this, () => this.#handle(next));
        if (this.metrics.running >= concurrency) await this.#until(concurrency - 1);
      }
    } finally {
      await this.#until(0);
      await deliveries.close();
      forget();
      release();
    }
    if (this.#failure !== null) throw this.#failure;
  }

  /** Resolves to false if the worker was stopped meanwhile. */
  async #passes(check: (signal: AbortSignal) => Promise<void>): Promise<boolean> {
    const { signal = this.#stopped.signal } = this.#options;
    const isStopped = (): boolean => signal.aborted || this.#stopped.signal.aborted;
    await withAnySignal([signal, this.#stopped.signal], check).catch((error: unknown) => {
      if (!isStopped()) throw error;
    });
    return !isStopped();
  }

  /** Never rejects. */
  async #handle(delivery: Delivery): Promise<void> {
    const { metrics } = this;
    metrics.running += 1;
    if (delivery.attempt > 1) metrics.repeated += 1;
    try {
      await this.#traces.handle(delivery.event, () => this.#callHandler(delivery), this.#group);
      metrics.handled += 1;
      delivery.acknowledge();
    } catch (error) {
      metrics.failed += 1;
      await this.#refuse(delivery, error);
      // Work that the handler has begun may still go on.
      delivery[ABORT](error);
    }
    metrics.running -= 1;
    this.#ended?.();
  }

  #callHandler(delivery: Delivery): unknown {
    const { handlerMillisMax: limit } = this.#options;
    if (limit === undefined) return this.#handler(delivery.event, delivery);
    const late = (): Error => new Error(`the handler did not return within ${describeDuration(limit)}`);
    const never = new AbortController().signal;
    return withDeadline(this.#clock, limit, never, late, async (expired) => {
      onAbort(expired, () => delivery[ABORT](expired.reason));
      await this.#handler(delivery.event, delivery);
    });
  }

  /** Never rejects. */
  async #refuse(delivery: Delivery, error: unknown): Promise<void> {
    const { onError } = this.#options;
    const chosen = await (async () => onError?.(error, delivery))().catch(() => undefined);
    const refusal = chosen ?? { action: 'retry' };
    try {
      delivery.refuse({ ...refusal, reason: refusal.reason ?? reasonOf(error) });
    } catch (invalid) {
      this.#failure ??= invalid as Error;
      this.#deliveries?.stop();
    }
  }

  /** Resolves when at most `count` events are being handled. */
  async #until(count: number): Promise<void> {
    while (this.metrics.running > count) {
      await new Promise<void>((resolve) => {
        this.#ended = resolve;
      });
    }
    this.#ended = null;
  }
}

function checkArguments(handler: Handler, options: ConsumeOptions): void {
  checkFunction(handler, 'handler');
  checkOptions(options, ['concurrency', 'signal', 'onError', 'handlerMillisMax', 'name', 'onInterruption']);
  const { concurrency = CONCURRENCY } = options;
  checkWhole(concurrency, 'concurrency', 1, CREDITS_MAX / 2);
  checkOptionalWhole(options.handlerMillisMax, 'handlerMillisMax', 1);
  if (options.onError !== undefined) checkFunction(options.onError, 'onError');
}

/** A handler may throw anything, even an object that cannot be converted to text. */
function reasonOf(thrown: unknown): string {
  const message: unknown = thrown instanceof Error ? thrown.message : thrown;
  return typeof message === 'string' ? message : inspect(message);
}
