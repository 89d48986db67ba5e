/**
 * The events that a consumer group delivers to this client. Joins it again after each interruption.
 */
import { randomUUID } from 'node:crypto';
import { CREDITS_MAX } from '../../domain/consumer-group.ts';
import { ConsumerGroupsService } from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import { checkFunction, checkOptions, checkText, checkWhole } from '../arguments.ts';
import type { RpcCaller } from '../connection/caller.ts';
import { isRedirect, CallRetries } from '../connection/retries.ts';
import { ConsumerCall } from './consumer-call.ts';
import type { Delivery } from './delivery.ts';

/** Options of {@link GraveyarClient.deliveries}. */
export interface DeliveriesOptions {
  /** How many events may be delivered but not settled. Default: 100. */
  readonly window?: number;
  /** The name of this consumer, for people. Default: none. */
  readonly name?: string;
  /**
   * Called whenever the consumer cannot join or loses its connection, before it tries again. If it
   * throws, the consumer ends with that error.
   */
  readonly onInterruption?: (error: Error) => void;
}

const WINDOW = 100;

/**
 * Yields deliveries, which must be settled. Ending the iteration leaves the consumer group. Rejects
 * with an error that a retry does not change, for example GroupNotFoundError.
 */
export class Deliveries implements AsyncIterable<Delivery> {
  readonly #caller: RpcCaller;
  readonly #group: string;
  readonly #id = randomUUID();
  readonly #options: DeliveriesOptions;
  readonly #stopped = new AbortController();
  #call: ConsumerCall | null = null;

  constructor(caller: RpcCaller, group: string, options: DeliveriesOptions) {
    this.#caller = caller;
    this.#group = group;
    this.#options = options;
  }

  /** Whether this client belongs to the consumer group now. */
  get isConnected(): boolean {
    return this.#call !== null;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Delivery, void, undefined> {
    try {
      for (let next = await this.next(); next !== null; next = await this.next()) {
        const end = this.#caller.settings.traces.startIteration(next.event, this.#group);
        try {
          yield next;
        } finally {
          end?.();
        }
      }
    } finally {
      await this.close();
    }
  }

  /** The next delivery if it has arrived, without waiting; null otherwise. */
  take(): Delivery | null {
    return this.#stopped.signal.aborted ? null : (this.#call?.take() ?? null);
  }

  /** The next delivery; null after {@link stop}. Call it again only when it has settled. */
  async next(): Promise<Delivery | null> {
    const retries = new CallRetries(this.#caller.settings, Infinity);
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      try {
        const call = (this.#call ??= await this.#join());
        if (this.#stopped.signal.aborted) {
          // It was stopped while it joined. `close` may have been called before there was a call.
          await this.close();
          return null;
        }
        const delivery = await call.next();
        if (delivery !== null) return delivery;
      } catch (error) {
        void this.#call?.close();
        this.#call = null;
        const mayTryAgain = this.#caller.mayTryAgain(error);
        if (mayTryAgain && !isRedirect(error)) this.#options.onInterruption?.(error as Error);
        // Stopping ends the pause between two attempts.
        await retries.after(error as Error, mayTryAgain, signal).catch((reason: unknown) => {
          if (!signal.aborted || !mayTryAgain) throw reason;
        });
      }
    }
    return null;
  }

  /** Takes no more events. Those that were yielded can still be settled, until {@link close}. */
  stop(): void {
    if (!this.#stopped.signal.aborted) this.#stopped.abort(new Error('stopped'));
    this.#call?.wake();
  }

  /**
   * Leaves the consumer group. Other consumers get the events that are not settled, at once.
   * Resolves when the server knows.
   */
  async close(): Promise<void> {
    this.stop();
    const call = this.#call;
    this.#call = null;
    await call?.close();
  }

  async #join(): Promise<ConsumerCall> {
    checkOptions(this.#options, ['window', 'name', 'onInterruption']);
    const { window = WINDOW, name = '', onInterruption } = this.#options;
    if (onInterruption !== undefined) checkFunction(onInterruption, 'onInterruption');
    const consumer = {
      group: checkText(this.#group, 'group'),
      id: this.#id,
      window: checkWhole(window, 'window', 1, CREDITS_MAX),
      name: checkText(name, 'name'),
    };
    const opened = await this.#caller.duplex(ConsumerGroupsService.consume.path);
    return new ConsumerCall(opened, this.#caller.settings.clock, consumer);
  }
}
