/**
 * One consumer of a consumer group, as the API layer uses it. It gets deliveries when it asks for
 * them, which gives back-pressure, and settles them.
 */
import type { CallOwner } from '../../domain/shared-limit.ts';
import type { Dispatched, DeliveryRefusal } from './dispatch/delivery.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import type { SourceRemovals } from './feed/removals.ts';
import type { Stalls } from './stalls.ts';
import type { GroupDefinition } from './state/records.ts';

/** The consumer group, as its consumers see it. */
export interface ConsumerHost {
  readonly definition: GroupDefinition;
  readonly dispatcher: Dispatcher;
  /** Counts contents until they are sent. */
  readonly memory: { sending: number };
  readonly removals: SourceRemovals;
  readonly stalls: Stalls;
  /** Counts the deliveries to all consumers. */
  delivered: number;
  now(): number;
  /** The dispatcher has got new input. */
  changed(): void;
  /** The consumer has left. */
  left(consumer: GroupConsumer, clean: boolean): void;
}

/** What a consumer must be told about its earlier deliveries. */
export interface Notice {
  /** The deliveries that were taken back, because their time ran out. */
  readonly revoked: number[];
  /** Whether the consumer should give back the events that it has not begun. */
  recall: boolean;
}

/** Deliveries are handed over in parts of about this size. */
const PART_BYTES = 1024 * 1024;

export class GroupConsumer {
  readonly id: number;
  /** Chosen by the client, for people. */
  readonly name: string;
  /** Whose call the consumer is. A webhook has no owner. */
  owner: CallOwner | undefined;
  /** How long it may hold an event. */
  readonly acknowledgeMillis: number;
  /** Whoever sets this must call {@link takeNotice} after each {@link next}. */
  acceptsNotices = false;
  /**
   * Whether the consumer uses KurrentDB's API. Then its leaving parks no event, a maximum count
   * spares the events that it waits for, and a restart of persistent subscriptions drops it.
   */
  isSubscriber = false;
  /** How many deliveries the consumer has got, including repeated ones. */
  delivered = 0;
  /**
   * How long the consumer took to settle its last events, in milliseconds, if its call measures
   * that.
   */
  readonly settleMillis: number[] = [];
  readonly #host: ConsumerHost;
  #notice: Notice | null = null;
  #part: Dispatched[] = [];
  /** Bytes of the last deliveries, which are being sent until {@link next} is called again. */
  #sending = 0;
  #ended: Error | null = null;
  #wake: (() => void) | null = null;

  constructor(id: number, name: string, acknowledgeMillis: number, host: ConsumerHost) {
    this.id = id;
    this.acknowledgeMillis = acknowledgeMillis;
    this.name = name;
    this.#host = host;
  }

  /** The definition does not change while the consumer is connected. */
  get definition(): GroupDefinition {
    return this.#host.definition;
  }

  /** Identifies the instance of the consumer group, within which settled events stay settled. */
  get instance(): object {
    return this.#host;
  }

  /**
   * Resolves with the next deliveries. The list is empty only if there is a notice. An event stays
   * with the consumer group until this is called.
   * Rejects when the consumer group ends: with the reason, for example NOT_LEADER.
   */
  async next(): Promise<readonly Dispatched[]> {
    const { dispatcher, removals } = this.#host;
    for (;;) {
      const part = await this.#nextPart();
      const expired = await removals.expired(part, this.isSubscriber);
      if (this.#ended !== null) throw this.#ended;
      if (expired.length > 0) this.acknowledge(expired);
      const left = part.filter(({ delivery }) => dispatcher.holders.holds(this.id, delivery));
      // The client cannot return the credits of events that it never sees.
      if (left.length < part.length) this.request(part.length - left.length);
      this.delivered += left.length;
      this.#host.delivered += left.length;
      if (left.length > 0 || this.#notice !== null) return left;
    }
  }

  /** Returns what the consumer has not been told yet, or null. */
  takeNotice(): Notice | null {
    const notice = this.#notice;
    this.#notice = null;
    return notice;
  }

  async #nextPart(): Promise<readonly Dispatched[]> {
    const { dispatcher } = this.#host;
    this.#sent();
    dispatcher.holders.makeRoom(this.id, PART_BYTES);
    while (this.#part.length === 0 && this.#notice === null) {
      if (this.#ended !== null) throw this.#ended;
      this.#host.changed();
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    dispatcher.holders.makeRoom(this.id, 0);
    const part = this.#part;
    this.#part = [];
    return part;
  }

  /** Records that the consumer has the right to read its last deliveries. */
  mayRead(): void {
    this.#host.stalls.set('hidden-stream', null);
  }

  /**
   * Records why the consumer may not read its last deliveries. The consumer leaves without having
   * seen the events, and other consumers get them.
   */
  mayNotRead(reason: string): void {
    this.#host.stalls.set('hidden-stream', reason);
    this.leave(true);
  }

  /** Takes this many more events. */
  request(credits: number): void {
    this.#host.dispatcher.holders.request(this.id, credits);
    this.#host.changed();
  }

  /**
   * Takes this many more events, in place of those that it has asked for before. At most `slowMax`
   * events that it has refused with `yield` are under way at once.
   */
  requestOnly(credits: number, slowMax: number): void {
    this.#host.dispatcher.slowLane.width = slowMax;
    this.request(credits - this.#host.dispatcher.holders.creditsOf(this.id));
  }

  /** Settles events. Deliveries that it no longer holds are ignored. */
  acknowledge(deliveries: readonly number[]): void {
    for (const delivery of deliveries) this.#host.dispatcher.acknowledge(this.id, delivery);
    this.#host.changed();
  }

  /** Refuses a delivery. Does nothing if this consumer no longer holds the delivery. */
  refuse(delivery: number, refusal: DeliveryRefusal, reason: string): void {
    this.#host.dispatcher.refuse(this.id, delivery, refusal, reason, this.#host.now());
    this.#host.changed();
  }

  /** Gets the full time again for these events. */
  extend(deliveries: readonly number[]): void {
    for (const delivery of deliveries) this.#host.dispatcher.extend(this.id, delivery, this.#host.now());
    this.#host.changed();
  }

  /** The consumer cannot begin its events. They are recalled if another consumer could. */
  reportStuck(): void {
    if (this.acceptsNotices && this.#host.dispatcher.canRelieve(this.id)) this.#notify().recall = true;
  }

  /** Gives back events that the consumer has not begun. It gets no more until {@link request}. */
  giveBack(deliveries: readonly number[]): void {
    this.#host.dispatcher.giveBack(this.id, deliveries);
    this.#host.changed();
  }

  /**
   * Leaves the consumer group. Others get the events that it has not settled. `clean` means that
   * the consumer has ended its call itself. Does nothing when it has left, or when the consumer
   * group has ended. From now on, {@link next} rejects with `reason`.
   */
  leave(clean: boolean, reason?: Error): void {
    if (this.#ended !== null) return;
    this.end(reason ?? new Error('the consumer has left'));
    this.#host.left(this, clean);
  }

  /** Called by the host with the deliveries for this consumer, one by one. */
  offer(dispatched: Dispatched): void {
    this.#part.push(dispatched);
    this.#sending += dispatched.content.length;
    this.#host.memory.sending += dispatched.content.length;
    this.#wakeUp();
  }

  /** Called by the host for each delivery whose time has run out. */
  revoke(delivery: number): void {
    if (this.acceptsNotices) this.#notify().revoked.push(delivery);
  }

  /** Called by the host when the consumer group ends. */
  end(reason: Error): void {
    if (this.#ended !== null) return;
    this.#ended = reason;
    this.#sent();
    this.#wakeUp();
  }

  #notify(): Notice {
    this.#wakeUp();
    return (this.#notice ??= { revoked: [], recall: false });
  }

  #sent(): void {
    this.#host.memory.sending -= this.#sending;
    this.#sending = 0;
  }

  #wakeUp(): void {
    const wake = this.#wake;
    this.#wake = null;
    wake?.();
  }
}
