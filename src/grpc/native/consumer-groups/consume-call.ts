/**
 * Consume: one consumer of a consumer group. The first request joins it; the others settle events
 * and ask for more. The call is the consumer: when it ends, others get its events.
 */
import { notServing } from '../../../domain/errors.ts';
import type { GroupsOf } from '../../access/groups-for-calls.ts';
import type { GuardedConsumer } from '../../../jobs/consumer-groups/guarded-groups.ts';
import { ConsumeResponse } from '../../../wire/gen/graveyar/v1/consumer_groups.ts';
import { encodeDeliveries, readConsume } from './consume-messages.ts';
import type { ConsumerRequest } from './consume-messages.ts';
import { ConsumingCall } from './consuming-call.ts';

/** The open calls of each server that have a consumer id, by user, consumer group and id. */
const identified = new WeakMap<GroupsOf, Map<string, ConsumeCall>>();

export class ConsumeCall extends ConsumingCall {
  onReceiveMessage(message: Uint8Array): void {
    this.requests.hold(message);
    if (this.ended) return;
    try {
      const request = readConsume(message, this.consumer === null);
      this.requests.letGo(message.length);
      if (this.consumer === null) void this.#join(request);
      else this.#settle(this.consumer, request);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Never rejects. */
  async #join(request: ConsumerRequest): Promise<void> {
    this.hasRequest = true;
    try {
      this.#replaceEarlier(request);
      const consumer = await this.join(request.group, request.consumer);
      consumer.acceptsNotices = request.acceptsNotices === true;
      if (this.attach(consumer, () => this.#deliver(consumer))) this.#settle(consumer, request);
    } catch (error) {
      this.fail(error);
    }
  }

  /** A call whose connection has broken unnoticed would hold its events until they are overdue. */
  #replaceEarlier({ group, consumerId = '' }: ConsumerRequest): void {
    if (consumerId === '' || this.ended) return;
    const calls = identified.getOrInsertComputed(this.groupsOf, () => new Map<string, ConsumeCall>());
    const key = JSON.stringify([this.admitted?.caller?.user, group, consumerId]);
    calls.get(key)?.fail(notServing('a later call has joined with the same consumer_id'));
    calls.set(key, this);
    this.signal.addEventListener('abort', () => calls.get(key) === this && calls.delete(key), { once: true });
  }

  #settle(consumer: GuardedConsumer, request: ConsumerRequest): void {
    const { credits, acknowledged, refused, extended, returned, stuck } = request;
    if (acknowledged.length > 0) consumer.acknowledge(acknowledged);
    for (const { delivery, refusal, reason } of refused) consumer.refuse(delivery, refusal, reason);
    if (extended.length > 0) consumer.extend(extended);
    if (credits > 0) consumer.request(credits);
    if (returned !== undefined) consumer.giveBack(returned.deliveries);
    if (stuck === true) consumer.reportStuck();
    this.readOn();
  }

  /** Sends what the consumer gets. Never rejects. */
  async #deliver(consumer: GuardedConsumer): Promise<void> {
    try {
      const joined = { acknowledgeMillis: consumer.acknowledgeMillis };
      await this.sendFlushed(ConsumeResponse.encode({ kind: { $case: 'joined', joined } }).finish());
      while (!this.ended) await this.#deliverNext(consumer);
    } catch (error) {
      // A consumer that has left gets nothing more.
      if (!this.ended) this.fail(error);
    }
  }

  /** A separate function, so that sent events are not retained while waiting for the next ones. */
  async #deliverNext(consumer: GuardedConsumer): Promise<void> {
    const dispatched = await this.groupsOf(this).next(consumer);
    if (dispatched.length > 0) {
      await this.sendFlushed(encodeDeliveries(dispatched, this.context.clock.monotonicMillis()));
    }
    // The notice comes last, because it may be about these deliveries.
    const notice = consumer.takeNotice();
    if (notice !== null) await this.sendFlushed(ConsumeResponse.encode({ kind: { $case: 'notice', notice } }).finish());
  }
}
