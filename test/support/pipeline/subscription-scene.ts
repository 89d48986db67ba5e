/**
 * Subscriptions over a store in memory, whose time and observer the test controls.
 */
import { expect } from 'vitest';
import type { Filter } from '../../../src/domain/query/filter.ts';
import type { SubscriptionStart, SubscriptionTarget } from '../../../src/pipeline/event-pipeline.ts';
import { createSubscriptions } from '../../../src/pipeline/subscribe/create-subscriptions.ts';
import type { Subscriptions } from '../../../src/pipeline/subscribe/create-subscriptions.ts';
import type { SubscriptionSettings } from '../../../src/pipeline/subscribe/subscription-settings.ts';
import { MemoryStore } from '../store/memory-store.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import type { StoredAppend } from '../../../src/storage/record/stored-append.ts';
import { ManualClock } from '../manual-clock.ts';
import { StoreWriter } from '../store/store-writer.ts';
import { Subscriber } from './subscriber.ts';

/** The subscription begins with the first event. */
export const BEGINNING: SubscriptionStart = { kind: 'beginning' };

/** What the observer of the subscriptions was told. */
interface Seen {
  readonly subscribers: number[];
  readonly depths: number[];
  fellBehind: number;
}

/** To be stopped at the end of each test. */
export class SubscriptionScene {
  readonly store: MemoryStore;
  readonly writer: StoreWriter;
  readonly clock = new ManualClock();
  subscriptions: Subscriptions;
  seen: Seen = { subscribers: [], depths: [], fellBehind: 0 };

  private constructor(store: MemoryStore) {
    this.store = store;
    this.writer = new StoreWriter(store);
    this.subscriptions = this.open();
  }

  static async create(): Promise<SubscriptionScene> {
    return new SubscriptionScene(await MemoryStore.open());
  }

  /** Replaces the subscriptions with new ones with these settings, over this store. */
  open(settings: Partial<SubscriptionSettings> = {}, over: Store = this.store): Subscriptions {
    const seen: Seen = { subscribers: [], depths: [], fellBehind: 0 };
    const observer = {
      subscribers: (count: number) => void seen.subscribers.push(count),
      fellBehind: () => void (seen.fellBehind += 1),
      queueDepth: (appends: number) => void seen.depths.push(appends),
    };
    this.seen = seen;
    this.subscriptions = createSubscriptions(over, { settings, clock: this.clock, observer });
    return this.subscriptions;
  }

  async stop(): Promise<void> {
    this.subscriptions.stop();
    await this.store.close();
  }

  toAll(start: SubscriptionStart = BEGINNING, filter: Filter | null = null): Subscriber {
    return this.#subscriber({ kind: 'all', filter, start });
  }

  toStream(streamId: string, start: SubscriptionStart = BEGINNING): Subscriber {
    return this.#subscriber({ kind: 'stream', streamId, start });
  }

  /** One append of `count` events. */
  async write(streamId: string, count = 1, type = 't'): Promise<void> {
    await this.writer.write({ streamId, events: Array.from({ length: count }, () => ({ type })) });
  }

  #subscriber(target: SubscriptionTarget): Subscriber {
    return new Subscriber(this.subscriptions, target, this.writer.log, () => this.store.appliedEnd);
  }
}

/** Resolves in the next turn of the event loop. */
export async function turnOfEventLoop(): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
}

/** The subscriber has asked for a message. `came` resolves when the message arrives. */
export async function waiting(one: Subscriber): Promise<{ came: Promise<unknown> }> {
  const came = one.pull();
  for (let n = 0; n < 5; n++) await turnOfEventLoop();
  expect(one.asking).toBe(true);
  return { came };
}

/** Resolves at the first turn of the event loop in which `condition` holds. */
export async function untilTurn(condition: () => boolean): Promise<void> {
  const deadline = Date.now() + 10_000;
  while (!condition()) {
    if (Date.now() > deadline) throw new Error('not in time');
    await turnOfEventLoop();
  }
}

/** Returns the appends of the store one per chunk, like a store with large appends. */
export async function* oneByOne(inner: Store, from: number): AsyncGenerator<readonly StoredAppend[]> {
  for await (const chunk of inner.readAll(from, 'forwards')) for (const append of chunk) yield [append];
}
