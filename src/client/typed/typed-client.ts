/**
 * A view of a client for one union of events. It encodes and decodes; the client makes the calls.
 */
import type { AppendResult } from '../../domain/append.ts';
import type { Query } from '../../domain/query/query.ts';
import type { AppendOptions, Condition } from '../append/append-options.ts';
import type { TransactionOptions, TransactionPart } from '../append/transaction.ts';
import { checkList, checkObject, invalid } from '../arguments.ts';
import { CommandHandler } from '../commands/command-handler.ts';
import type { CommandHandlerOptions } from '../commands/command-handler.ts';
import { DeciderRunner } from '../commands/decider.ts';
import type { Decider } from '../commands/decider.ts';
import type { Delivery } from '../consumer-groups/delivery.ts';
import { relationOf } from '../consumer-groups/group-messages.ts';
import type { GroupsClient } from '../consumer-groups/groups-client.ts';
import { BEFORE_JOINING } from '../consumer-groups/worker.ts';
import type { ConsumeOptions, Handler, Worker } from '../consumer-groups/worker.ts';
import type { ErasedMatches, EraseMatchingOptions, EraseSelector } from '../erase-matching.ts';
import type { EraseEventsOptions, Revisions } from '../erasure.ts';
import type { NewEvent } from '../new-event.ts';
import { defineReadModel } from '../read-models/definition.ts';
import type { AnyReadModelOptions } from '../read-models/definition.ts';
import { ReadModel } from '../read-models/read-model.ts';
import type { ReadAllOptions, ReadStreamOptions } from '../read/read-requests.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import type { SubscriptionTarget } from '../read/subscription-requests.ts';
import type { SubscribeOptions } from '../read/subscription.ts';
import type { EventCodec } from './event-codec.ts';
import type { DomainEvent, NewTypedEvent, TypedEvent } from './typed-event.ts';
import { eraseEvents, eraseMatching } from './typed-erasure.ts';
import { TypedEventStream, TypedSubscription } from './typed-reads.ts';
import type { ClientParts } from './untyped-client.ts';

/** One stream's part of a typed transaction. */
export interface TypedPart<E extends DomainEvent> extends Omit<TransactionPart, 'events'> {
  readonly events: readonly NewTypedEvent<E>[];
}

/**
 * Made by `GraveyarClient.typed`. The methods are those of the client, with events of the union
 * `E`. Appends also reject with InvalidArgumentError for data that fails its schema or that JSON
 * would change, and reads with UnreadableEventError. `Input` are the events as they are appended.
 */
export class TypedClient<E extends DomainEvent, Input extends DomainEvent = E> {
  /** Sets up consumer groups whose filters also find the former names of types. */
  readonly groups: Pick<GroupsClient, 'create' | 'ensure'>;
  readonly #parts: ClientParts;
  readonly #codec: EventCodec<E>;

  constructor(parts: ClientParts, codec: EventCodec<E>) {
    this.#parts = parts;
    this.#codec = codec;
    const { groups } = parts.client;
    this.groups = {
      create: async (name, group = {}, options) => groups.create(name, codec.queries.inFilterOf(group), options),
      ensure: async (name, group = {}, options) => groups.ensure(name, codec.queries.inFilterOf(group), options),
    };
  }

  /**
   * Appends events to one stream, atomically and durably.
   * @example
   * const added = { type: 'item-added', data: { sku: 'tea' } } as const;
   * await carts.append('cart-1', [added], { expectedVersion: 'no-stream' });
   */
  async append(
    streamId: string,
    events: readonly NewTypedEvent<Input>[],
    options: AppendOptions = {},
  ): Promise<AppendResult> {
    const [widened, query] = this.#withCondition(options);
    return this.#parts.client.append(streamId, this.#encodeAll(events, 'events', query), widened);
  }

  /**
   * Appends to several streams atomically. Returns one result for each part, in order.
   * @example
   * await carts.transaction([
   *   { streamId: 'cart-1', events: [{ type: 'checked-out' }], expectedVersion: 0 },
   *   { streamId: 'cart-2', events: [{ type: 'item-added', data: { sku: 'tea' } }] },
   * ]);
   */
  async transaction(
    parts: readonly TypedPart<Input>[],
    options: TransactionOptions = {},
  ): Promise<readonly AppendResult[]> {
    const [widened, query] = this.#withCondition(options);
    const encoded = checkList(parts, 'parts', (given, field) => {
      checkObject(given, field);
      const part = given as TypedPart<Input>;
      return { ...part, events: this.#encodeAll(part.events, `${field}.events`, query) };
    });
    return this.#parts.client.transaction(encoded, widened);
  }

  /**
   * Reads one stream. The iteration rejects with StreamNotFoundError when it does not exist.
   * @example
   * for await (const event of carts.readStream('cart-1')) {
   *   if (event.type === 'item-added') console.log(event.revision, event.data.sku);
   * }
   */
  readStream(streamId: string, options: ReadStreamOptions = {}): TypedEventStream<E> {
    return new TypedEventStream(this.#parts.client.readStream(streamId, options), this.#codec);
  }

  /**
   * Reads the whole store. Without a filter, that includes events whose types are not in `E`.
   * @example
   * const filter = { kind: 'stream-prefix', prefix: 'cart-' } as const;
   * for await (const event of carts.readAll({ filter })) console.log(event.position, event.type);
   */
  readAll(options: ReadAllOptions = {}): TypedEventStream<E> {
    return new TypedEventStream(this.#parts.client.readAll(this.#codec.queries.inRead(options)), this.#codec);
  }

  /**
   * Yields existing events, then new ones as they are appended.
   * @example
   * for await (const event of carts.subscribe({ stream: 'cart-1', after: 'end' })) {
   *   if (event.type === 'checked-out') break;
   * }
   */
  subscribe(target: SubscriptionTarget, options: SubscribeOptions = {}): TypedSubscription<E> {
    const widened = this.#codec.queries.inFilterOf(target);
    return new TypedSubscription(this.#parts.client.subscribe(widened, options), this.#codec);
  }

  /**
   * Handles the events of a consumer group. An unreadable event counts as a handler that threw. The
   * worker fails with InvalidArgumentError if the group's filter lacks a name of a renamed type.
   * @example
   * const worker = carts.consume('mailer', (event) => {
   *   if (event.type === 'checked-out') console.log(event.streamId);
   * });
   * await worker.finished;
   */
  consume(
    group: string,
    handler: (event: TypedEvent<E>, delivery: Delivery) => unknown,
    options: ConsumeOptions = {},
  ): Worker {
    const decoding: Handler = (event, delivery) => handler(this.#codec.decode(event), delivery);
    const check = (signal: AbortSignal): Promise<void> => this.#checkGroup(group, signal);
    const checked = this.#codec.queries.changesTypes ? { ...options, [BEFORE_JOINING]: check } : options;
    // The worker reports a handler that is not a function.
    return this.#parts.client.consume(group, typeof handler === 'function' ? decoding : handler, checked);
  }

  /**
   * Erases like the client, and covers the former keys of the selector and of the fields.
   * @example await carts.eraseMatching({ data: { key: 'sku', value: 'tea' } }, { dryRun: true });
   */
  eraseMatching(selector: EraseSelector, options: EraseMatchingOptions): Promise<ErasedMatches> {
    return eraseMatching(this.#parts.client, this.#codec, selector, options);
  }

  /** Erases like the client, and covers the former keys of the fields. */
  eraseEvents(streamId: string, revisions: readonly Revisions[] | 'all', options: EraseEventsOptions): Promise<number> {
    return eraseEvents(this.#parts.client, this.#codec, [streamId, revisions], options);
  }

  /**
   * Runs the commands of a decider. Throws InvalidArgumentError for invalid arguments.
   * @example
   * const checkouts = carts.commandHandler({
   *   initialState: () => ({ isOpen: true }),
   *   evolve: (cart, event) => (event.type === 'checked-out' ? { isOpen: false } : cart),
   *   decide: (_command: 'check-out', cart) => (cart.isOpen ? [{ type: 'checked-out' }] : []),
   * });
   * await checkouts.handle('cart-1', 'check-out', { commandId: 'request-7' });
   */
  commandHandler<State, Command>(
    decider: Decider<State, Command, E, Input>,
    options: CommandHandlerOptions = {},
  ): CommandHandler<State, Command, E> {
    return new CommandHandler(this.#parts, new DeciderRunner(decider, this.#codec, this.#parts.warn), options);
  }

  /**
   * Keeps a read model up to date. Throws InvalidArgumentError for invalid options.
   * @example
   * const products = carts.readModel({
   *   name: 'products',
   *   version: 1,
   *   database: memoryDatabase(new Set<string>()),
   *   filter: { kind: 'stream-prefix', prefix: 'cart-' },
   *   reset: (skus) => skus.clear(),
   *   handle(event, skus) {
   *     if (event.type === 'item-added') skus.add(event.data.sku);
   *   },
   * });
   * await products.run({ untilCaughtUp: true });
   */
  readModel<Tx>(options: AnyReadModelOptions<E, Tx>): ReadModel {
    return new ReadModel(
      this.#parts,
      defineReadModel(this.#codec.queries.inFilterOf(options), (event) => this.#codec.decode(event)),
    );
  }

  /** Validates and encodes an event for an untyped call, such as the append of a session. */
  encode(event: NewTypedEvent<Input>): NewEvent {
    return this.#codec.encode(event, 'event');
  }

  /** Decodes an event of an untyped call, such as a delivery or a parked event. */
  decode(event: RecordedEvent): TypedEvent<E> {
    return this.#codec.decode(event);
  }

  #encodeAll(events: readonly NewTypedEvent<Input>[], field: string, query: Query | undefined): NewEvent[] {
    return checkList(events, field, (event, path) => this.#codec.encode(event as NewTypedEvent<Input>, path, query));
  }

  #withCondition<Options extends { readonly condition?: Condition }>(options: Options): [Options, Query?] {
    const condition = (options as Options | null)?.condition;
    if (condition?.query === undefined) return [options];
    const query = this.#codec.queries.query(condition.query, 'condition.query');
    return [{ ...options, condition: { ...condition, query } }, query];
  }

  /** A consumer group passes for good the events that its filter lacks, so this comes first. */
  async #checkGroup(name: string, signal: AbortSignal): Promise<void> {
    const { source } = await this.#parts.client.groups.get(name, { signal, deadlineMillis: Infinity });
    if (relationOf(source, this.#codec.queries.inFilterOf(source)) === 'same') return;
    const problem = `"${name}" has a filter that lacks the current name or a former name of a renamed event type`;
    throw invalid('group', problem, 'a consumer group that groups.ensure of this typed view has set up');
  }
}
