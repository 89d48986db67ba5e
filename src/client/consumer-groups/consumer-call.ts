/**
 * One call that consumes the events of a consumer group. It settles many events with one message,
 * asks for as many new ones as were settled, and extends the time of all events that are not
 * settled.
 *
 * Invariant: at most `window` deliveries are not settled.
 */
import { setMaxListeners } from 'node:events';
import { yieldToEventLoop } from '../../lib/clock.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { Fifo } from '../../lib/collections/fifo.ts';
import { withResolvers } from '../../lib/with-resolvers.ts';
import { ConsumeRequest, ConsumeResponse } from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import { asBuffer } from '../../wire/request-reader.ts';
import type { DuplexCall, OpenedCall } from '../connection/caller.ts';
import { UnavailableError } from '../errors.ts';
import { decodeDeliveries, refusalMessage } from './delivery.ts';
import type { Delivery, Refusal, Settler } from './delivery.ts';

/** Events are extended this many times within the time that a consumer may hold them. */
const EXTENSIONS = 3;

/** How long to wait until the server knows that the consumer has left. */
const LEAVE_MILLIS = 2_000;

/** How a consumer joins. */
export interface ConsumerOptions {
  readonly group: string;
  /** For people. */
  readonly name: string;
  /** How many deliveries may be unsettled. */
  readonly window: number;
}

type Settled = Pick<ConsumeRequest, 'credits' | 'acknowledged' | 'refused' | 'extended'>;

export class ConsumerCall implements Settler {
  readonly #call: DuplexCall;
  readonly #clock: Clock;
  /** Not handed out yet. */
  readonly #waiting = new Fifo<Delivery>();
  /** Not settled, by id. */
  readonly #held = new Set<number>();
  #next: Settled = nothingSettled();
  #sending = false;
  #failure: Error | null = null;
  readonly #ended = withResolvers<undefined>();
  readonly #lost = new AbortController();
  #closed = false;
  #wake: (() => void) | null = null;
  #cancelExtension: CancelTimer | null = null;

  constructor({ call, failed }: OpenedCall, clock: Clock, { group, name, window }: ConsumerOptions) {
    this.#call = call;
    this.#clock = clock;
    // Each handler may listen.
    setMaxListeners(0, this.#lost.signal);
    call.on('data', (message: Buffer) => {
      this.#received(message);
    });
    call.on('error', (error) => {
      this.#end(failed(error));
    });
    call.on('end', () => {
      this.#end(new UnavailableError('UNAVAILABLE', 'the server ended the call'));
    });
    call.write(encode({ ...nothingSettled(), group, consumer: name, credits: window }));
  }

  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  /** The next event, if it has arrived. */
  take(): Delivery | null {
    return this.#waiting.shift() ?? null;
  }

  /** The next event. Rejects when the call has ended. Null after {@link wake}. */
  async next(): Promise<Delivery | null> {
    const ready = this.take();
    if (ready !== null) return ready;
    if (this.#failure !== null) throw this.#failure;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
    return this.take();
  }

  /** Ends the wait of {@link next}. */
  wake(): void {
    const wake = this.#wake;
    this.#wake = null;
    wake?.();
  }

  acknowledge(delivery: Delivery): void {
    if (this.#settle(delivery)) this.#next.acknowledged.push(delivery.id);
  }

  refuse(delivery: Delivery, refusal: Refusal): void {
    if (this.#settle(delivery)) this.#next.refused.push(refusalMessage(delivery.id, refusal));
  }

  /**
   * Leaves the consumer group. Others get the events that are not settled, at once. Resolves when
   * the server knows, so that the connection may close.
   */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#cancelExtension?.();
    this.wake();
    if (this.#failure !== null) return;
    this.#send();
    this.#call.end();
    const cancel = this.#clock.setTimer(LEAVE_MILLIS, () => {
      this.#call.cancel();
    });
    await this.#ended.promise;
    cancel();
  }

  /** False when the call has ended, or the delivery was settled before. */
  #settle({ id }: Delivery): boolean {
    if (this.#failure !== null || this.#closed || !this.#held.delete(id)) return false;
    this.#next.credits += 1;
    this.#sendSoon();
    return true;
  }

  /** One message for everything that is settled in this turn of the event loop. */
  #sendSoon(): void {
    if (this.#sending) return;
    this.#sending = true;
    void yieldToEventLoop().then(() => {
      this.#sending = false;
      if (!this.#closed && this.#failure === null) this.#send();
    });
  }

  #send(): void {
    const settled = this.#next;
    if (settled.credits === 0 && settled.extended.length === 0) return;
    this.#next = nothingSettled();
    this.#call.write(encode({ ...settled, group: '', consumer: '' }));
  }

  #received(message: Buffer): void {
    const deliveries = decodeDeliveries(message, this);
    if (deliveries === null) {
      const { kind } = ConsumeResponse.decode(message);
      if (kind?.$case === 'joined') this.#extendEvery(kind.joined.acknowledgeMillis / EXTENSIONS);
      return;
    }
    for (const delivery of deliveries) {
      this.#held.add(delivery.id);
      this.#waiting.push(delivery);
    }
    this.wake();
  }

  #extendEvery(millis: number): void {
    if (this.#closed || this.#failure !== null) return;
    this.#cancelExtension = this.#clock.setTimer(millis, () => {
      if (this.#held.size > 0) {
        this.#next.extended.push(...this.#held);
        this.#sendSoon();
      }
      this.#extendEvery(millis);
    });
  }

  #end(failure: Error): void {
    this.#failure ??= failure;
    this.#ended.resolve(undefined);
    if (this.#held.size > 0) this.#lost.abort(this.#failure);
    this.#cancelExtension?.();
    // The server gives these to another consumer.
    while (this.#waiting.shift() !== undefined);
    this.wake();
  }
}

function nothingSettled(): Settled {
  return { credits: 0, acknowledged: [], refused: [], extended: [] };
}

function encode(request: ConsumeRequest): Buffer {
  return asBuffer(ConsumeRequest.encode(request).finish());
}
