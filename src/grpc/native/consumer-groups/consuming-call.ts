/**
 * What the consumers of both APIs share. The call is the consumer: its first request joins a
 * consumer group, and when it ends, others get its events.
 *
 * Invariant: the consumer's rights are checked when it joins, and for as long as its call lasts.
 */
import { notServing } from '../../../domain/errors.ts';
import type { GroupsOf } from '../../access/groups-for-calls.ts';
import type { GuardedConsumer } from '../../../jobs/consumer-groups/guarded-groups.ts';
import type { CallContext } from '../../calls/call-context.ts';
import type { Call } from '../../calls/call.ts';
import { RequestStreamCall } from '../../calls/request-stream-call.ts';

export abstract class ConsumingCall extends RequestStreamCall {
  protected readonly groupsOf: GroupsOf;
  /** The consumer is null until the call has joined. */
  protected consumer: GuardedConsumer | null = null;
  /** Whether the request that joins has arrived. */
  protected hasRequest = false;
  #halfClosed = false;

  constructor(base: Call, context: CallContext, method: string, groupsOf: GroupsOf) {
    super(base, context, method, context.clock.monotonicMillis());
    this.groupsOf = groupsOf;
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

  /** Rejects unless the caller may consume, and ends the call when it no longer may. */
  protected join(group: string, consumer: string): Promise<GuardedConsumer> {
    return this.groupsOf(this).join(group, consumer, (error) => this.fail(error));
  }

  /**
   * Makes the call this consumer, and calls `deliver`. Returns false if the consumer has left
   * again, because the call has ended or was half-closed while it joined.
   */
  protected attach(consumer: GuardedConsumer, deliver: () => Promise<void>): boolean {
    if (this.ended) {
      consumer.leave(true);
      return false;
    }
    const leave = (): void => {
      consumer.leave(false);
    };
    this.signal.addEventListener('abort', leave, { once: true });
    this.consumer = consumer;
    consumer.owner = this;
    void deliver();
    if (this.#halfClosed) this.#leave(consumer);
    return !this.#halfClosed;
  }

  #leave(consumer: GuardedConsumer): void {
    consumer.leave(true);
    this.succeed();
    // Success does not abort the signal, whose listeners forget this call.
    this.callOff(notServing('the consumer has left'));
  }
}
