/**
 * Read of a persistent subscription: one consumer of a consumer group. The first request joins it;
 * the others settle events, by their ids. The call is the consumer: when it ends, others get its
 * events.
 *
 * Invariant: the client holds at most as many events as it has asked for.
 */
import { isStoreError } from '../../../domain/errors.ts';
import { invalidArgument } from '../../../domain/validate/validate-text.ts';
import type { GroupsOf } from '../../access/groups-for-calls.ts';
import type { DeliveryRefusal } from '../../../jobs/consumer-groups/dispatch/delivery.ts';
import { messageEvent } from '../../../storage/record/wire-events.ts';
import type { GuardedConsumer } from '../../../jobs/consumer-groups/guarded-groups.ts';
import { CONSUMERS_QUEUE } from '../../../jobs/consumer-groups/group-runner.ts';
import type { CallContext } from '../../calls/call-context.ts';
import { ConsumingCall } from '../../native/consumer-groups/consuming-call.ts';
import type { CallFactory } from '../../calls/unary-call.ts';
import {
  ReadReq,
  ReadReq_Nack_Action as Action,
  ReadResp,
} from '../../../wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import type {
  ReadReq_Nack as Nack,
  ReadReq_Options as Options,
} from '../../../wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import type { UUID } from '../../../wire/gen/bigint/kurrent/v1/shared.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';
import { positionsOf } from '../parts.ts';
import type { StoreParts } from '../parts.ts';
import { warnOfUnsupportedStream, warnOfViewAsSource } from '../compatibility-warnings.ts';
import { derivedFilter } from '../../../domain/query/derived-stream.ts';
import type { EventForm } from '../read/event-copier.ts';
import { EventMessages } from '../read/event-messages.ts';
import { readUuid } from '../../../wire/kurrent/uuid.ts';
import { groupName } from './find-group.ts';
import { subscriptionDropped, tooManySubscribers } from './group-failures.ts';
import { givenSettings } from './group-settings.ts';
import { ALL, nameOf, readTarget } from '../../../wire/kurrent/group-target.ts';
import type { GroupTarget } from '../../../wire/kurrent/group-target.ts';
import { HeldEvents } from './held-events.ts';
import type { Call } from '../../calls/call.ts';

const CONNECTION_NAME = 'connection-name';
const NAME_LENGTH_MAX = 256;
/** The most events that a client may ask for at once; a consumer group may give it fewer. */
const BUFFER_MAX = 100_000;
const REASON_LENGTH_MAX = 1_024;
const SWEEP_MILLIS = 1_000;
/** The extra statistics of a connection cover this many events, as in KurrentDB. */
const MEASURED_MAX = 1_000;

/** Creates the calls of Read. */
export function consumerMethod(parts: StoreParts, groupsOf: GroupsOf): CallFactory {
  return (base, context, name) => new ConsumerCall(base, context, name, parts, groupsOf);
}

/** The state of the call once it has joined. */
interface Joined {
  readonly consumer: GuardedConsumer;
  readonly target: GroupTarget;
  readonly form: EventForm;
}

class ConsumerCall extends ConsumingCall {
  readonly #parts: StoreParts;
  readonly #held = new HeldEvents();
  #joined: Joined | null = null;
  #sweeping = false;
  #isMeasured = false;

  constructor(base: Call, context: CallContext, method: string, parts: StoreParts, groupsOf: GroupsOf) {
    super(base, context, method, groupsOf);
    this.#parts = parts;
  }

  onReceiveMessage(message: Uint8Array): void {
    this.requests.hold(message);
    if (this.ended) return;
    try {
      const { content } = decodeRequest(ReadReq, message);
      this.requests.letGo(message.length);
      if (content?.$case === 'options' && !this.hasRequest) {
        this.hasRequest = true;
        void this.#join(content.options);
        return;
      }
      const joined = this.#joined;
      if (joined === null)
        throw invalidArgument(
          'content',
          'arrived before the consumer joined a subscription',
          'options in the first message, and only there',
        );
      if (content?.$case === 'ack') this.#acknowledge(joined.consumer, content.ack.ids);
      else if (content?.$case === 'nack') this.#refuse(joined, content.nack);
      this.readOn();
    } catch (error) {
      this.fail(error);
    }
  }

  /** The retry count of the held events rises even if the client ends its call cleanly. */
  override onReceiveHalfClose(): void {
    // If the client is gone, the consumer leaves when the call is cancelled, which follows.
    if (!this.isCallerGone) this.consumer?.leave(false);
    super.onReceiveHalfClose();
  }

  /** Never rejects. */
  async #join(options: Options): Promise<void> {
    try {
      const target = readTarget(options.streamOption, options.groupName);
      const name = await groupName(this.groupsOf(this), target);
      const positions = await positionsOf(this.#parts, this.signal);
      const consumer = await this.#joinGroup(name, target);
      warnOfUnsupportedStream(this.#parts, target.stream);
      warnOfViewAsSource(this.#parts, target.stream);
      consumer.isSubscriber = true;
      const { definition } = consumer;
      const structured = options.uuidOption?.content?.$case === 'structured';
      const derived = definition.source.kind === 'all' && derivedFilter(target.stream) !== null ? target.stream : null;
      const { resolveLinks, extraStatistics } = givenSettings(definition);
      this.#isMeasured = extraStatistics;
      const joined = { consumer, target, form: { structured, derived, resolveLinks, positions } };
      this.#joined = joined;
      if (!this.attach(consumer, () => this.#deliver(joined))) return;
      consumer.request(Math.min(BUFFER_MAX, Math.max(1, options.bufferSize)));
      this.readOn();
    } catch (error) {
      this.fail(error);
    }
  }

  async #joinGroup(name: string, target: GroupTarget): Promise<GuardedConsumer> {
    try {
      return await this.join(name, (this.header(CONNECTION_NAME) ?? '').slice(0, NAME_LENGTH_MAX));
    } catch (error) {
      const isFull = isStoreError(error) && error.is('OVERLOADED') && error.details.queue === CONSUMERS_QUEUE;
      if (isFull) this.countFailure(error);
      throw isFull ? tooManySubscribers(target) : error;
    }
  }

  /** Sends what the consumer gets. Never rejects. */
  async #deliver(joined: Joined): Promise<void> {
    const { target } = joined;
    try {
      await this.sendFlushed(confirmation(nameOf(target)));
      while (!this.ended) await this.#deliverNext(joined);
    } catch (error) {
      // A consumer that has left gets nothing more.
      if (this.ended) return;
      const isDropped = isStoreError(error) && error.is('NOT_SERVING');
      this.fail(isDropped ? subscriptionDropped(target, error.message) : error);
    }
  }

  /** A separate function, so that sent events are not retained while waiting for the next ones. */
  async #deliverNext({ consumer, target, form }: Joined): Promise<void> {
    const out = new EventMessages({ pipeline: this.#parts.pipelineOf(this), form, signal: this.signal });
    const deliveries = await this.groupsOf(this).next(consumer);
    // Otherwise the acknowledgement of a retry would settle the overdue delivery instead.
    this.#expire(consumer);
    for (const dispatched of deliveries) {
      const event = messageEvent(dispatched.content);
      if (target.stream === ALL && form.positions.hides(event)) {
        consumer.acknowledge([dispatched.delivery]);
        consumer.request(1);
        continue;
      }
      const { id } = event;
      await out.addStored(dispatched.content, 0, dispatched.content.length, dispatched.attempt - 1);
      if (this.#held.has(id)) {
        const fields = { group: nameOf(target), id };
        this.#parts.warn(
          'a consumer has two events with the same id in flight; its first ack or nack for that id applies to the older event',
          fields,
        );
      }
      this.#held.add(id, dispatched.delivery, dispatched.dueAt);
      if (out.isFull) await this.sendFlushed(out.take(), true);
    }
    if (out.length > 0) await this.sendFlushed(out.take(), true);
    this.#sweepLater(consumer);
  }

  /** Ids of events that the client does not hold are ignored: they are late. */
  #take({ settleMillis, acknowledgeMillis }: GuardedConsumer, ids: readonly UUID[]): readonly number[] {
    const taken = ids.flatMap((id) => this.#held.take(readUuid(id, 'ids').toLowerCase()) ?? []);
    if (this.#isMeasured) {
      const now = this.context.clock.monotonicMillis();
      for (const { dueAt } of taken) settleMillis.push(Math.ceil(now - (dueAt - acknowledgeMillis)));
      settleMillis.splice(0, settleMillis.length - MEASURED_MAX);
    }
    return taken.map(({ delivery }) => delivery);
  }

  #acknowledge(consumer: GuardedConsumer, ids: readonly UUID[]): void {
    const deliveries = this.#take(consumer, ids);
    consumer.acknowledge(deliveries);
    if (deliveries.length > 0) consumer.request(deliveries.length);
  }

  #refuse({ consumer, target }: Joined, { ids, action, reason }: Nack): void {
    if (action === Action.Stop) {
      // Others get everything that it holds.
      consumer.leave(true);
      this.fail(subscriptionDropped(target, 'the client has stopped it'));
      return;
    }
    const deliveries = this.#take(consumer, ids);
    const text = reason.slice(0, REASON_LENGTH_MAX).toWellFormed();
    for (const delivery of deliveries) consumer.refuse(delivery, refusalOfNack(action), text);
    if (deliveries.length > 0) consumer.request(deliveries.length);
  }

  /** The client need not settle events that it has held for too long, and gets others instead. */
  #sweepLater(consumer: GuardedConsumer): void {
    if (this.#sweeping || this.#held.size === 0) return;
    this.#sweeping = true;
    this.context.clock.setTimer(SWEEP_MILLIS, () => {
      this.#sweeping = false;
      if (this.ended) return;
      this.#expire(consumer);
      this.#sweepLater(consumer);
    });
  }

  /** Gives overdue events back before it asks for more, so that they come first. */
  #expire(consumer: GuardedConsumer): void {
    const expired = this.#held.expire(this.context.clock.monotonicMillis());
    for (const delivery of expired)
      consumer.refuse(delivery, refusalOfNack(Action.Retry), 'the consumer did not settle it in time');
    if (expired.length > 0) consumer.request(expired.length);
  }
}

/** The first message says that the client has joined. */
function confirmation(subscriptionId: string): Uint8Array {
  const content = { $case: 'subscriptionConfirmation', subscriptionConfirmation: { subscriptionId } } as const;
  return ReadResp.encode({ content }).finish();
}

function refusalOfNack(action: Nack['action']): DeliveryRefusal {
  switch (action) {
    case Action.Park:
      return { kind: 'park' };
    case Action.Skip:
      return { kind: 'skip' };
    default:
      return { kind: 'retry', delayMillis: null };
  }
}
