/**
 * What the consumers of the group were given, and what they settled. Judges each delivery when it
 * happens.
 *
 * A *run* is the time in which one leader serves the consumer group without interruption.
 */
import type { GroupSettings } from '../../../../../src/domain/consumer-group.ts';
import { isKeyed } from '../../../../../src/domain/consumer-group.ts';
import type { RecordedEvent } from '../../../../../src/domain/event.ts';
import { decodeObject } from '../../../../../src/lib/text/raw-members.ts';
import { ensure } from '../../virtual/violation.ts';
import { isPlain } from '../life/record.ts';
import { DUE_AT } from './profile.ts';

/** A delivery that its consumer has not settled. */
export interface HeldDelivery {
  readonly event: RecordedEvent;
  readonly run: object;
  /** Milliseconds of the monotonic clock of the leader. */
  readonly dueAt: number;
}

export class DeliveryRecord {
  readonly #isOrdered: boolean;
  readonly #hasDueTimes: boolean;
  readonly #latestMicros: () => number;
  /** The due time of the last first delivery, by stream, and the positions that were delivered. */
  readonly #lastDue = new Map<string, number>();
  readonly #seen = new Set<number>();
  /** The next revision that was never delivered, by stream. */
  readonly #next = new Map<string, number>();
  /** Positions of events that a consumer has handled, with the run that knows it. */
  readonly #handled = new Map<number, object>();
  readonly #held = new Set<HeldDelivery>();
  deliveries = 0;

  /** `latestMicros` returns a time that no clock of a leader has passed. */
  constructor(settings: GroupSettings, latestMicros: () => number) {
    this.#hasDueTimes = settings.dueAt !== undefined;
    this.#latestMicros = latestMicros;
    this.#isOrdered = isKeyed(settings);
  }

  hasHandled(position: number): boolean {
    return this.#handled.has(position);
  }

  /** Throws a {@link Violation} if the event must not be delivered now. */
  deliver(event: RecordedEvent, run: object, dueAt: number, now: number): HeldDelivery {
    const { streamId, revision, position } = event;
    this.deliveries += 1;
    const what = `${streamId} ${revision}, position ${position}`;
    ensure(this.#handled.get(position) !== run, 'redeliveries have a reason', () => {
      return `${what} was delivered again by the leader that knows it to be settled`;
    });
    for (const held of this.#held) {
      if (held.run !== run || held.dueAt <= now) continue;
      ensure(held.event.position !== position, 'one consumer holds an event', () => `${what} is held`);
      ensure(!this.#isOrdered || held.event.streamId !== streamId, 'a stream is delivered one event at a time', () => {
        return `${what} was delivered while revision ${held.event.revision} was held`;
      });
    }
    const next = this.#next.get(streamId) ?? 0;
    if (this.#hasDueTimes) this.#checkDue(event, what);
    else if (isPlain(streamId) && this.#isOrdered) {
      ensure(revision <= next, 'first deliveries are in order', () => `${what} was delivered before revision ${next}`);
    }
    this.#next.set(streamId, Math.max(next, revision + 1));
    const held = { event, run, dueAt };
    this.#held.add(held);
    return held;
  }

  #checkDue({ streamId, position, metadata, createdAt }: RecordedEvent, what: string): void {
    const dueAt = Math.max(createdAt, 1000 * Date.parse(String(decodeObject(metadata)?.[DUE_AT])));
    ensure(dueAt <= this.#latestMicros(), 'no event is early', () => `${what} is due at ${dueAt}`);
    // If a clock jumps back, a new event may be due before one that was delivered.
    if (this.#seen.has(position) || !this.#isOrdered || this.#latestMicros() === Infinity) return;
    this.#seen.add(position);
    const last = this.#lastDue.get(streamId) ?? 0;
    ensure(last <= dueAt, 'first deliveries are in order', () => `${what} was due ${last - dueAt} µs before the last`);
    this.#lastDue.set(streamId, dueAt);
  }

  /** The consumer has handled the event, and its leader learns of it now. */
  settle(held: HeldDelivery, now: number): void {
    // After the timeout, the leader ignores it.
    if (this.#held.delete(held) && now < held.dueAt) this.#handled.set(held.event.position, held.run);
    else if (!this.#handled.has(held.event.position)) this.#handled.set(held.event.position, NO_RUN);
  }

  /** The consumer no longer holds the event. */
  release(held: HeldDelivery): void {
    this.#held.delete(held);
  }
}

/** For events that were handled too late. */
const NO_RUN = {};
