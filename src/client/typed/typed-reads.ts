/**
 * Reads and subscriptions that decode their events. The untyped ones do all the rest.
 */
import type { StoreIdentity } from '../../domain/store-identity.ts';
import type { EventStream } from '../read/event-stream.ts';
import type { SubscriptionCheckpoint, SubscriptionMessage } from '../read/subscription-requests.ts';
import type { Subscription } from '../read/subscription.ts';
import type { EventCodec } from './event-codec.ts';
import type { DomainEvent, TypedEvent } from './typed-event.ts';

/** Like {@link EventStream}, with typed events. */
export class TypedEventStream<E extends DomainEvent> implements AsyncIterable<TypedEvent<E>> {
  readonly #events: EventStream;
  readonly #codec: EventCodec<E>;

  constructor(events: EventStream, codec: EventCodec<E>) {
    this.#events = events;
    this.#codec = codec;
  }

  /** The store that the events belong to; null before the first event. */
  get store(): StoreIdentity | null {
    return this.#events.store;
  }

  /** See {@link EventStream.examinedPosition}. */
  get examinedPosition(): number | null {
    return this.#events.examinedPosition;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<TypedEvent<E>, void, undefined> {
    for await (const batch of this.#events.batches()) for (const event of batch) yield this.#codec.decode(event);
  }

  /**
   * Yields the events in the batches in which they arrive. An unreadable event fails its whole
   * batch.
   */
  async *batches(): AsyncGenerator<readonly TypedEvent<E>[], void, undefined> {
    for await (const batch of this.#events.batches()) yield batch.map((event) => this.#codec.decode(event));
  }

  /** Collects all events in memory. Only for small reads. */
  async toArray(): Promise<TypedEvent<E>[]> {
    return (await this.#events.toArray()).map((event) => this.#codec.decode(event));
  }
}

/** Like {@link SubscriptionMessage}, with typed events. */
export type TypedMessage<E extends DomainEvent> =
  | Exclude<SubscriptionMessage, { kind: 'events' }>
  | { readonly kind: 'events'; readonly events: readonly TypedEvent<E>[] };

/** Like {@link Subscription}, with typed events. */
export class TypedSubscription<E extends DomainEvent> implements AsyncIterable<TypedEvent<E>> {
  readonly #subscription: Subscription;
  readonly #codec: EventCodec<E>;

  constructor(subscription: Subscription, codec: EventCodec<E>) {
    this.#subscription = subscription;
    this.#codec = codec;
  }

  /** The store that the events belong to; null before the first answer. */
  get store(): StoreIdentity | null {
    return this.#subscription.store;
  }

  /** See {@link Subscription.checkpoint}. */
  checkpoint(): SubscriptionCheckpoint | null {
    return this.#subscription.checkpoint();
  }

  /** Yields events only. */
  async *[Symbol.asyncIterator](): AsyncGenerator<TypedEvent<E>, void, undefined> {
    for await (const event of this.#subscription) yield this.#codec.decode(event);
  }

  /** Yields every message. An unreadable event fails its whole message. */
  async *messages(): AsyncGenerator<TypedMessage<E>, void, undefined> {
    for await (const message of this.#subscription.messages()) {
      if (message.kind !== 'events') yield message;
      else yield { kind: 'events', events: message.events.map((event) => this.#codec.decode(event)) };
    }
  }
}
