/**
 * Handles the events of a consumer group with a function: acknowledges an event when the function
 * returns, and refuses it when the function throws.
 */
import { keepProcessAlive } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { withDeadline } from '../../lib/deadline.ts';
import { checkOptions, checkWhole, invalid } from '../arguments.ts';
import type { Caller } from '../caller.ts';
import type { RecordedEvent } from '../recorded-event.ts';
import { Deliveries, WINDOW_MAX } from './deliveries.ts';
import type { Delivery, Refusal } from './delivery.ts';

/** Handles one event. `delivery` has the number of the attempt. */
export type Handler = (event: RecordedEvent, delivery: Delivery) => unknown;

/** Options of {@link GraveyarClient.consume}. */
export interface ConsumeOptions {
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
   * returns an invalid refusal, the event is retried after a growing delay.
   */
  readonly onError?: (error: unknown, delivery: Delivery) => Refusal;
  /**
   * How long a handler may run. After that, its event is refused as if it had thrown, and may be
   * delivered again while it still runs. Default: no limit. Then no other consumer gets the event,
   * even if the handler never returns.
   */
  readonly handlerMillisMax?: number;
  /** The name of this consumer, for people. Default: none. */
  readonly name?: string;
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

const CONCURRENCY = 10;

export class Worker {
  /**
   * Resolves when the worker was stopped and has left the consumer group. Rejects with an error
   * that a retry does not change, for example GroupNotFoundError.
   */
  readonly finished: Promise<void>;
  readonly metrics: WorkerMetrics = { handled: 0, failed: 0, repeated: 0, running: 0 };
  readonly #handler: Handler;
  readonly #options: ConsumeOptions;
  readonly #clock: Clock;
  readonly #deliveries: Deliveries;
  readonly #concurrency: number;
  /** Called when a handler has ended. */
  #ended: (() => void) | null = null;

  constructor(caller: Caller, group: string, handler: Handler, options: ConsumeOptions) {
    // Invalid options are reported by `finished`.
    const { concurrency = CONCURRENCY, name = '' } = { ...options };
    this.#handler = handler;
    this.#options = options;
    this.#clock = caller.settings.clock;
    this.#concurrency = concurrency;
    // The next events arrive while the first ones are handled.
    const window = typeof concurrency === 'number' ? 2 * concurrency : 0;
    this.#deliveries = new Deliveries(caller, group, { window, name });
    this.finished = this.#run();
  }

  /** Whether the worker belongs to the consumer group now. */
  get isConnected(): boolean {
    return this.#deliveries.isConnected;
  }

  /** Stops the worker like its signal. Resolves when it has left the consumer group. */
  async stop(): Promise<void> {
    this.#deliveries.stop();
    await this.finished;
  }

  async #run(): Promise<void> {
    this.#checkArguments();
    const { signal } = this.#options;
    const release = keepProcessAlive();
    const stop = (): void => {
      this.#deliveries.stop();
    };
    signal?.addEventListener('abort', stop, { once: true });
    if (signal?.aborted === true) stop();
    try {
      for (;;) {
        const next = this.#deliveries.take() ?? (await this.#deliveries.next());
        if (next === null) break;
        void this.#handle(next);
        if (this.metrics.running >= this.#concurrency) await this.#until(this.#concurrency - 1);
      }
    } finally {
      await this.#until(0);
      await this.#deliveries.close();
      signal?.removeEventListener('abort', stop);
      release();
    }
  }

  #checkArguments(): void {
    if (typeof this.#handler !== 'function') throw invalid('handler', 'is not a function', 'a function');
    checkOptions(this.#options, 'options');
    const { handlerMillisMax, onError } = this.#options;
    if (typeof (onError ?? String) !== 'function') throw invalid('onError', 'is not a function', 'a function');
    checkWhole(this.#concurrency, 'concurrency', 1, WINDOW_MAX / 2);
    checkWhole(handlerMillisMax ?? 1, 'handlerMillisMax', 1);
  }

  /** Never rejects. */
  async #handle(delivery: Delivery): Promise<void> {
    const { metrics } = this;
    metrics.running += 1;
    if (delivery.attempt > 1) metrics.repeated += 1;
    try {
      await this.#callHandler(delivery);
      metrics.handled += 1;
      delivery.acknowledge();
    } catch (error) {
      metrics.failed += 1;
      this.#refuse(delivery, error);
    }
    metrics.running -= 1;
    this.#ended?.();
  }

  #callHandler(delivery: Delivery): unknown {
    const { handlerMillisMax: limit } = this.#options;
    if (limit === undefined) return this.#handler(delivery.event, delivery);
    const late = (): Error => new Error(`the handler did not return within ${limit} ms`);
    const never = new AbortController().signal;
    return withDeadline(this.#clock, limit, never, late, async () => {
      await this.#handler(delivery.event, delivery);
    });
  }

  /** Never throws, whatever the handler has thrown and `onError` does. */
  #refuse(delivery: Delivery, error: unknown): void {
    const retry = { action: 'retry', reason: textOf(error) } as const;
    try {
      delivery.refuse({ ...retry, ...this.#options.onError?.(error, delivery) });
    } catch {
      delivery.refuse(retry);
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

function textOf(thrown: unknown): string {
  try {
    return String(thrown instanceof Error ? (thrown.message as unknown) : thrown);
  } catch {
    return 'the handler threw a value that has no text';
  }
}
