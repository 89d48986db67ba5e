/**
 * A subscription that a test reads message by message. Checks each message against the protocol's
 * order of messages and against the log: no duplicates, no gaps, and no position is reported as
 * examined before all matching events up to it were delivered.
 */
import { expect } from 'vitest';
import { compileFilter, matchesFilter } from '../../../src/domain/query/compiled-filter.ts';
import type { CompiledFilter } from '../../../src/domain/query/compiled-filter.ts';
import type { EventFacts } from '../../../src/domain/event.ts';
import { defined } from '../../../src/lib/assert.ts';
import type { EventPipeline, SubscriptionMessage, SubscriptionTarget } from '../../../src/pipeline/event-pipeline.ts';
import { decodeBatch } from './decoded-batch.ts';
import { nth } from '../nth.ts';

/** The fields of a logged event that the checks need. */
export interface LoggedEvent extends EventFacts {
  readonly revision: number;
  readonly position: number;
}

export class Subscriber {
  readonly target: SubscriptionTarget;
  readonly abort = new AbortController();
  readonly positions: number[] = [];
  readonly kinds: SubscriptionMessage['kind'][] = [];
  /** The latest message. */
  last: SubscriptionMessage | null = null;
  /** Why the subscription ended; null while it is open. */
  failure: Error | null = null;
  asking = false;
  readonly #log: readonly LoggedEvent[];
  readonly #messages: AsyncIterator<SubscriptionMessage>;
  readonly #filter: CompiledFilter | null;
  readonly #endAt: () => number;
  /** The end of the store at the first request; null before it. */
  #asked: number | null = null;
  /**
   * Where a subscription from the end begins: at the latest at the end of the store when it was
   * confirmed, earlier if its first event shows that. Null before the confirmation.
   */
  #begins: number | null = null;
  readonly #wanted: number[] = [];
  #logged = 0;
  #live = false;
  #looked = -1;

  /**
   * `endAt` returns the number of visible events. It is called when a subscription starts from the
   * end.
   */
  constructor(
    pipeline: Pick<EventPipeline, 'subscribe'>,
    target: SubscriptionTarget,
    log: readonly LoggedEvent[],
    endAt: () => number,
  ) {
    this.target = target;
    this.#log = log;
    this.#endAt = endAt;
    const filter = target.kind === 'all' ? target.filter : null;
    if (filter?.kind === 'search') throw new Error('this subscriber cannot check a search');
    this.#filter = filter === null ? null : compileFilter(filter);
    this.#messages = pipeline.subscribe(target, this.abort.signal)[Symbol.asyncIterator]();
  }

  /**
   * Requests one message and checks it. Resolves when it has arrived, or when the subscription has
   * ended.
   */
  async pull(): Promise<SubscriptionMessage | null> {
    this.asking = true;
    this.#asked ??= this.#endAt();
    try {
      const next = await this.#messages.next();
      if (next.done === true) return null;
      this.#check(next.value);
      this.last = next.value;
      return next.value;
    } catch (error) {
      if (error instanceof Error && error.name === 'AssertionError') throw error;
      this.failure = error as Error;
      return null;
    } finally {
      this.asking = false;
    }
  }

  /** Reads until a message of this kind arrives. */
  async pullUntil(kind: SubscriptionMessage['kind']): Promise<SubscriptionMessage> {
    for (;;) {
      const message = await this.pull();
      if (message === null) throw this.failure ?? new Error('ended');
      if (message.kind === kind) return message;
    }
  }

  /** Reads until all matching events in the log were delivered. */
  async pullAll(): Promise<void> {
    while (!this.complete) {
      if ((await this.pull()) === null) throw this.failure ?? new Error('ended');
    }
  }

  /** Whether all matching events in the log were delivered. */
  get complete(): boolean {
    return this.#begins !== null && this.positions.length === this.wanted.length;
  }

  /** All positions in the log that this subscription must deliver. */
  get wanted(): readonly number[] {
    for (; this.#logged < this.#log.length; this.#logged++) {
      const event = nth(this.#log, this.#logged);
      if (this.#wants(event)) this.#wanted.push(event.position);
    }
    return this.#wanted;
  }

  /** Ends the iteration. */
  async leave(): Promise<void> {
    await this.#messages.return?.();
  }

  #wants(event: LoggedEvent): boolean {
    const { target } = this;
    if (target.start.kind === 'end' && event.position < defined(this.#begins, 'a beginning')) return false;
    if (target.kind === 'stream') {
      if (event.streamId !== target.streamId) return false;
      return target.start.kind !== 'after' || event.revision > target.start.value;
    }
    if (target.start.kind === 'after' && event.position <= target.start.value) return false;
    return this.#filter === null || matchesFilter(this.#filter, event);
  }

  /**
   * Events that were appended between the call and its confirmation may be delivered, from any of
   * them on.
   */
  #beginBy(first: number): void {
    const earliest = Math.max(defined(this.#asked, 'a call'), this.#looked + 1);
    if (first < earliest || first >= defined(this.#begins, 'a beginning')) return;
    this.#begins = first;
    this.#wanted.length = 0;
    this.#logged = 0;
  }

  #check(message: SubscriptionMessage): void {
    expect(message.kind === 'confirmed').toBe(this.kinds.length === 0);
    this.kinds.push(message.kind);
    switch (message.kind) {
      case 'confirmed':
        expect(message.subscriptionId).not.toBe('');
        this.#begins = this.#endAt();
        return;
      case 'events':
        for (const { position } of decodeBatch(message.batch)) {
          if (this.positions.length === 0) this.#beginBy(position);
          // The next matching event: no duplicate, no gap, and in order.
          if (this.wanted[this.positions.length] !== position)
            expect(position).toBe(this.wanted[this.positions.length]);
          this.positions.push(position);
        }
        return;
      case 'caught-up':
        expect(this.#live).toBe(false);
        this.#live = true;
        break;
      case 'fell-behind':
        expect(this.#live).toBe(true);
        this.#live = false;
        break;
      case 'checkpoint':
        expect(message.position).toBeGreaterThan(Math.max(this.#looked, this.positions.at(-1) ?? -1));
        break;
    }
    // All matching events up to this position were delivered.
    const looked = message.position ?? -1;
    expect(looked).toBeGreaterThanOrEqual(this.#looked);
    expect(this.wanted[this.positions.length] ?? Number.POSITIVE_INFINITY).toBeGreaterThan(looked);
    this.#looked = looked;
  }
}
