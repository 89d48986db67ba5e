/**
 * Consume: one consumer of a consumer group. The first request joins it; the others settle events
 * and ask for more. The call is the consumer: when it ends, others get its events.
 */
import { notServing } from '../../../domain/errors.ts';
import type { ConsumerGroups } from '../../../jobs/consumer-groups/consumer-groups.ts';
import type { GroupConsumer } from '../../../jobs/consumer-groups/group-consumer.ts';
import { ConsumeResponse } from '../../../wire/gen/graveyar/v1/consumer_groups.ts';
import type { CallContext } from '../../calls/call-context.ts';
import { ServerCall } from '../../calls/server-call.ts';
import { admitConsumer } from './admit-consumer.ts';
import { checkDeliveries } from './check-deliveries.ts';
import { encodeDeliveries, readConsume } from './consume-messages.ts';
import type { ConsumerRequest } from './consume-messages.ts';
import type { Call } from '../../calls/call.ts';

export class ConsumeCall extends ServerCall {
  readonly #groups: ConsumerGroups;
  #consumer: GroupConsumer | null = null;
  #joining = false;
  #halfClosed = false;
  /** A request was read completely, and the next one may come. */
  #hasRead = false;
  #askingForMore = false;

  constructor(base: Call, context: CallContext, method: string, groups: ConsumerGroups) {
    super(base, context, method, context.clock.monotonicMillis());
    this.#groups = groups;
    context.add(this);
  }

  onReceiveMessage(message: Uint8Array): void {
    this.hold(message);
    if (this.ended) return;
    try {
      const request = readConsume(message, this.#consumer === null);
      this.letGo(message.length);
      if (this.#consumer === null) void this.#join(request);
      else this.#settle(this.#consumer, request);
    } catch (error) {
      this.fail(error);
    }
  }

  /** The consumer leaves the consumer group. */
  onReceiveHalfClose(): void {
    if (this.isCallerGone) return;
    this.#halfClosed = true;
    if (this.#consumer !== null) this.#leave(this.#consumer);
    else if (!this.#joining) this.failWithoutRequest();
  }

  drain(): void {
    // The consumer has done nothing wrong, so its deliveries do not count as attempts.
    this.#consumer?.leave(true);
    this.fail(notServing('the server is stopping'));
  }

  /** Never rejects. */
  async #join(request: ConsumerRequest): Promise<void> {
    this.#joining = true;
    try {
      const { signal } = this;
      await admitConsumer(this, this.#groups, request.group, (error) => {
        this.fail(error);
      });
      const consumer = await this.#groups.join(request.group, request.consumer);
      const leave = (): void => {
        consumer.leave(false);
      };
      if (signal.aborted) {
        consumer.leave(true);
        return;
      }
      signal.addEventListener('abort', leave, { once: true });
      this.#consumer = consumer;
      const { acknowledgeMillis } = consumer;
      void this.#deliver(request.group, consumer, { $case: 'joined', joined: { acknowledgeMillis } });
      if (this.#halfClosed) this.#leave(consumer);
      else this.#settle(consumer, request);
    } catch (error) {
      this.fail(error);
    }
  }

  #settle(consumer: GroupConsumer, { credits, acknowledged, refused, extended }: ConsumerRequest): void {
    if (acknowledged.length > 0) consumer.acknowledge(acknowledged);
    for (const { delivery, refusal, reason } of refused) consumer.refuse(delivery, refusal, reason);
    if (extended.length > 0) consumer.extend(extended);
    if (credits > 0) consumer.request(credits);
    this.#hasRead = true;
    this.#readOn();
  }

  /** A loop, because `readMore` delivers a buffered message synchronously. */
  #readOn(): void {
    if (this.#askingForMore) return;
    this.#askingForMore = true;
    while (this.#hasRead && !this.ended) {
      this.#hasRead = false;
      this.readMore();
    }
    this.#askingForMore = false;
  }

  #leave(consumer: GroupConsumer): void {
    consumer.leave(true);
    this.succeed();
  }

  /** Sends what the consumer gets. Never rejects. */
  async #deliver(group: string, consumer: GroupConsumer, first: ConsumeResponse['kind']): Promise<void> {
    try {
      await this.sendFlushed(ConsumeResponse.encode({ kind: first }).finish());
      while (!this.ended) await this.#deliverNext(group, consumer);
    } catch (error) {
      // A consumer that has left gets nothing more.
      if (!this.ended) this.fail(error);
    }
  }

  /** A separate function, so that sent events are not retained while waiting for the next ones. */
  async #deliverNext(group: string, consumer: GroupConsumer): Promise<void> {
    const dispatched = await consumer.next();
    await checkDeliveries(this, group, consumer, dispatched);
    await this.sendFlushed(encodeDeliveries(dispatched, this.context.clock.monotonicMillis()));
  }
}
