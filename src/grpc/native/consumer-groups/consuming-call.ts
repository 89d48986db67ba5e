/**
 * What the consumers of both APIs share. The call is the consumer: its first request joins a
 * consumer group, and when it ends, others get its events.
 *
 * Invariant: the consumer's rights are checked when it joins, and for as long as its call lasts.
 */
import { notServing } from '../../../domain/errors.ts';
import type { ConsumerGroups } from '../../../jobs/consumer-groups/consumer-groups.ts';
import type { GroupConsumer } from '../../../jobs/consumer-groups/group-consumer.ts';
import type { CallContext } from '../../calls/call-context.ts';
import type { Call } from '../../calls/call.ts';
import { RequestStreamCall } from '../../calls/request-stream-call.ts';

export abstract class ConsumingCall extends RequestStreamCall {
  protected readonly groups: ConsumerGroups;
  /** The consumer is null until the call has joined. */
  protected consumer: GroupConsumer | null = null;
  /** Whether the request that joins has arrived. */
  protected hasRequest = false;
  #halfClosed = false;

  constructor(base: Call, context: CallContext, method: string, groups: ConsumerGroups) {
    super(base, context, method, context.clock.monotonicMillis());
    this.groups = groups;
    context.add(this);
  }

  /** The consumer leaves the consumer group. */
  onReceiveHalfClose(): void {
    if (this.isCallerGone) return;
    this.#halfClosed = true;
    if (this.consumer !== null) this.#leave(this.consumer);
    else if (!this.hasRequest) this.failWithoutRequest();
  }

  drain(): void {
    // The consumer has done nothing wrong, so its deliveries do not count as attempts.
    this.consumer?.leave(true);
    this.fail(notServing('the server is stopping'));
  }

  /**
   * Rejects unless the caller may consume, and ends the call when it no longer may. A consumer
   * group that is left without consumers for lack of rights says so in its status.
   */
  protected async authorize(group: string): Promise<void> {
    const { admitted, groups } = this;
    if (admitted === null) return;
    try {
      await admitted.usesGroup('group-consume', { name: group, source: await groups.source(group) }, (error) => {
        this.fail(error);
        void groups.refused(group, error);
      });
    } catch (error) {
      await groups.refused(group, error);
      throw error;
    }
  }

  /**
   * Makes the call this consumer, and calls `deliver`. Returns false if the consumer has left
   * again, because the call has ended or was half-closed while it joined.
   */
  protected attach(consumer: GroupConsumer, deliver: () => Promise<void>): boolean {
    if (this.ended) {
      consumer.leave(true);
      return false;
    }
    const leave = (): void => {
      consumer.leave(false);
    };
    this.signal.addEventListener('abort', leave, { once: true });
    this.consumer = consumer;
    consumer.user = this.admitted?.caller?.user ?? '';
    void deliver();
    if (this.#halfClosed) this.#leave(consumer);
    return !this.#halfClosed;
  }

  #leave(consumer: GroupConsumer): void {
    consumer.leave(true);
    this.succeed();
    // Success does not abort the signal, whose listeners forget this call.
    this.callOff(notServing('the consumer has left'));
  }
}
