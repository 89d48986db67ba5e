/**
 * One call that consumes the events of a consumer group. It settles many events with one message,
 * asks for as many new ones as were settled, and extends the time of all events that are not
 * settled. When the application stops taking events, it offers the waiting ones to other consumers.
 *
 * Invariants:
 * - At most `window` deliveries are held.
 * - A delivery that the application has taken is held until it is settled or its signal is aborted.
 */
import { yieldToEventLoop } from '../../lib/clock.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { Fifo } from '../../lib/collections/fifo.ts';
import { ConsumeRequest, ConsumeResponse } from '../../wire/gen/graveyar/v1/consumer_groups.ts';
import { asBuffer } from '../../wire/request-reader.ts';
import type { DuplexCall, OpenedCall } from '../connection/caller.ts';
import { UnavailableError } from '../errors.ts';
import { ABORT, decodeDeliveries, refusalMessage } from './delivery.ts';
import type { Delivery, Refusal, Settler } from './delivery.ts';

/** Events are extended this many times within the time that a consumer may hold them. */
const EXTENSIONS = 3;

/** A consumer is stuck when events wait, and the application takes none for this long. */
const STUCK_MILLIS = 1_000;

/**
 * A process that was frozen begins no event for this long. Unread deliveries may have expired in
 * the meantime, and the notice that says so is behind them in the connection.
 */
const CATCH_UP_MILLIS = 100;

const OVERDUE = 'the consumer did not settle it in time';

/** How long to wait until the server knows that the consumer has left. */
const LEAVE_MILLIS = 2_000;

/** How a consumer joins. */
export interface ConsumerOptions {
  readonly group: string;
  /** Stays the same when the consumer joins again. */
  readonly id: string;
  /** For people. */
  readonly name: string;
  /** How many deliveries may be unsettled. */
  readonly window: number;
}

type Settled = Pick<ConsumeRequest, 'credits' | 'acknowledged' | 'refused' | 'extended'>;

interface Held {
  readonly delivery: Delivery;
  /** When the delivery arrived, on the monotonic clock. */
  readonly receivedAt: number;
}

export class ConsumerCall implements Settler {
  readonly #call: DuplexCall;
  readonly #clock: Clock;
  /** The deliveries that the application has not taken yet. Some may have been revoked. */
  readonly #waiting = new Fifo<Delivery>();
  /** The deliveries that are not settled, by id, oldest first. */
  readonly #held = new Map<number, Held>();
  /** How long the server lets a consumer hold an event without an extension. */
  #acknowledgeMillis = Infinity;
  #extendedAt = Infinity;
  #isCatchingUp = false;
  /** When the application last asked for an event. */
  #askedAt = 0;
  /** The credits of returned and revoked events wait until the application asks for an event. */
  #withheld = 0;
  #next: Settled = nothingSettled();
  #sending = false;
  #failure: Error | null = null;
  readonly #ended = Promise.withResolvers<undefined>();
  #closed = false;
  #wake: (() => void) | null = null;
  #cancelExtension: CancelTimer | null = null;
  #cancelWatch: CancelTimer | null = null;

  constructor({ call, failed }: OpenedCall, clock: Clock, { group, id, name, window }: ConsumerOptions) {
    this.#call = call;
    this.#clock = clock;
    call.on('data', (message: Buffer) => {
      this.#received(message);
    });
    call.on('error', (error) => {
      this.#end(failed(error));
    });
    call.on('end', () => {
      this.#end(new UnavailableError('UNAVAILABLE', 'the server ended the call'));
    });
    call.write(encode({ group, consumer: name, consumerId: id, credits: window, acceptsNotices: true }));
  }

  /** The next event, if it has arrived. */
  take(): Delivery | null {
    this.#askedAt = this.#clock.monotonicMillis();
    this.#revokeOverdue(this.#askedAt);
    if (this.#withheld > 0) {
      this.#next.credits += this.#withheld;
      this.#withheld = 0;
      this.#sendSoon();
    }
    return this.#isCatchingUp ? null : this.#shift();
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
    this.#abandon(new Error('the consumer has left the consumer group'));
    if (this.#failure !== null) return;
    this.#send();
    this.#call.end();
    const cancel = this.#clock.setTimer(LEAVE_MILLIS, () => {
      this.#call.cancel();
    });
    await this.#ended.promise;
    cancel();
  }

  /** Removes and returns the first waiting delivery that is still held. */
  #shift(): Delivery | null {
    for (;;) {
      const delivery = this.#waiting.shift() ?? null;
      if (delivery === null || this.#held.has(delivery.id)) return delivery;
    }
  }

  /** Returns false if the delivery is no longer held. */
  #settle({ id }: Delivery): boolean {
    if (!this.#held.delete(id)) return false;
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
    if (settled.credits + settled.refused.length + settled.extended.length === 0) return;
    this.#next = nothingSettled();
    this.#call.write(encode(settled));
  }

  #received(message: Buffer): void {
    if (this.#closed || this.#failure !== null) return;
    const deliveries = decodeDeliveries(message, this);
    if (deliveries === null) {
      this.#told(ConsumeResponse.decode(message));
      return;
    }
    const receivedAt = this.#clock.monotonicMillis();
    for (const delivery of deliveries) {
      this.#held.set(delivery.id, { delivery, receivedAt });
      this.#waiting.push(delivery);
    }
    this.#watchWaiting();
    this.wake();
  }

  #told({ kind }: ConsumeResponse): void {
    if (kind?.$case === 'joined') {
      this.#acknowledgeMillis = kind.joined.acknowledgeMillis;
      this.#extend();
    } else if (kind?.$case === 'notice') {
      for (const id of kind.notice.revoked) this.#revoke(id);
      if (kind.notice.recall) this.#returnWaiting();
    }
  }

  /** Extends all held deliveries, now and at intervals. */
  #extend(): void {
    this.#cancelExtension = this.#clock.setTimer(this.#acknowledgeMillis / EXTENSIONS, () => {
      this.#extend();
    });
    const now = this.#clock.monotonicMillis();
    this.#revokeOverdue(now);
    this.#extendedAt = now;
    if (this.#held.size === 0) return;
    this.#next.extended.push(...this.#held.keys());
    this.#send();
  }

  /**
   * Finds the deliveries whose time ran out while this process was frozen or blocked. Handlers
   * continue before the server's notice is read.
   */
  #revokeOverdue(now: number): void {
    const since = now - this.#acknowledgeMillis;
    if (this.#extendedAt > since) return;
    this.#catchUp();
    for (const [id, { receivedAt }] of this.#held) {
      if (receivedAt > since) return;
      this.#revoke(id);
    }
  }

  #catchUp(): void {
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    this.#clock.setTimer(CATCH_UP_MILLIS, () => {
      this.#isCatchingUp = false;
      this.wake();
    });
  }

  #revoke(id: number): void {
    const delivery = this.#held.get(id)?.delivery;
    if (delivery === undefined) return;
    // The server ignores this refusal if it has taken the event back already.
    this.#next.refused.push(refusalMessage(id, { action: 'retry', delayMillis: 0, reason: OVERDUE }));
    this.#sendSoon();
    this.#held.delete(id);
    this.#withheld += 1;
    delivery[ABORT](new Error(`the event was taken back, because ${OVERDUE}`));
    this.wake();
  }

  /** While deliveries wait, tells the server at intervals if the application takes none. */
  #watchWaiting(): void {
    this.#cancelWatch ??= this.#clock.setTimer(STUCK_MILLIS, () => {
      this.#cancelWatch = null;
      if (this.#waiting.size === 0) return;
      if (this.#clock.monotonicMillis() - this.#askedAt >= STUCK_MILLIS) this.#call.write(encode({ stuck: true }));
      this.#watchWaiting();
    });
  }

  #returnWaiting(): void {
    const deliveries: number[] = [];
    for (let delivery = this.#shift(); delivery !== null; delivery = this.#shift()) {
      this.#held.delete(delivery.id);
      deliveries.push(delivery.id);
    }
    this.#withheld += deliveries.length;
    if (deliveries.length > 0) this.#call.write(encode({ returned: { deliveries } }));
  }

  #end(failure: Error): void {
    this.#failure ??= failure;
    this.#ended.resolve(undefined);
    this.#abandon(this.#failure);
  }

  /** Gives up all deliveries, because the server gives their events to other consumers. */
  #abandon(reason: Error): void {
    this.#cancelExtension?.();
    this.#cancelWatch?.();
    const held = [...this.#held.values()];
    this.#held.clear();
    for (const { delivery } of held) delivery[ABORT](reason);
    this.wake();
  }
}

function nothingSettled(): Settled {
  return { credits: 0, acknowledged: [], refused: [], extended: [] };
}

function encode(fields: Partial<ConsumeRequest>): Buffer {
  const request = { ...nothingSettled(), group: '', consumer: '', ...fields };
  return asBuffer(ConsumeRequest.encode(request).finish());
}
