// Subscriptions whose consumers are slow, leave, or are too many.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { SubscriptionStart } from '../../../../src/pipeline/event-pipeline.ts';
import type { Filter } from '../../../../src/domain/query/filter.ts';
import { nth } from '../../../support/nth.ts';
import type { Subscriber } from '../../../support/pipeline/subscriber.ts';
import { storeWith } from '../../../support/store/store-with.ts';
import {
  BEGINNING,
  oneByOne,
  SubscriptionScene,
  turnOfEventLoop,
  untilTurn,
  waiting,
} from '../../../support/pipeline/subscription-scene.ts';

const end: SubscriptionStart = { kind: 'end' };

let scene: SubscriptionScene;

beforeEach(async () => {
  scene = await SubscriptionScene.create();
});

afterEach(() => scene.stop());

describe('a slow consumer', () => {
  it('falls behind when its queue is full, gets one message about it, and continues from the store', async () => {
    scene.open({ queueAppendsMax: 3 });
    const one = scene.toAll();
    await one.pullUntil('caught-up');
    for (let n = 0; n < 3; n++) await scene.write('a', 2);
    expect(scene.subscriptions.gauges()).toMatchObject({ attached: 1, deepestAppends: 3 });
    expect(scene.seen.fellBehind).toBe(0);
    await scene.write('a', 2);
    expect(scene.seen.fellBehind).toBe(1);
    expect(scene.subscriptions.gauges()).toMatchObject({
      attached: 0,
      deepestAppends: 0,
      deepestBytes: 0,
      windowBytesMax: 0,
    });
    for (let n = 0; n < 10; n++) await scene.write('a', 2);
    expect(await one.pull()).toEqual({ kind: 'fell-behind', position: null });
    await one.pullUntil('caught-up');
    expect(one.positions).toHaveLength(28);
    expect(one.kinds.slice(2)).toEqual(['fell-behind', 'events', 'caught-up']);
    expect(scene.seen.fellBehind).toBe(1);
  });

  it('gets its last delivered position, even inside an append', async () => {
    scene.open({ queueAppendsMax: 1, batchBytesMax: 300 });
    const one = scene.toAll();
    await one.pullUntil('caught-up');
    await scene.write('a', 10);
    await one.pull();
    const given = one.positions.length;
    expect(given).toBeLessThan(10);
    await scene.write('a', 1);
    expect(await one.pull()).toEqual({ kind: 'fell-behind', position: given - 1 });
    await one.pullAll();
    expect(one.positions).toHaveLength(11);
  });

  it('drops events that are older than the window, which limits all queues together', async () => {
    scene.open({ windowBytesMax: 20_000, queueAppendsMax: 1000 });
    const ones = [scene.toAll(), scene.toAll(BEGINNING, { kind: 'stream-prefix', prefix: 'a' })];
    for (const one of ones) await one.pullUntil('caught-up');
    await scene.write('a', 1);
    // No event for the second subscriber, but its queued events grow older.
    for (let n = 0; scene.seen.fellBehind < 2; n++) {
      expect(n).toBeLessThan(100);
      await scene.writer.write({ streamId: 'b', events: [{ data: new Uint8Array(2000) }] });
    }
    expect(scene.subscriptions.gauges()).toMatchObject({ attached: 0, deepestAppends: 0 });
    for (const one of ones) {
      expect(await one.pull()).toMatchObject({ kind: 'fell-behind' });
      await one.pullUntil('caught-up');
      expect(one.positions).toEqual(one.wanted);
    }
  });

  it('that stops asking during a catch-up releases its snapshot, and can continue later', async () => {
    for (let n = 0; n < 20; n++) await scene.write('a', 1);
    let held = 0;
    const counting = storeWith(scene.store, {
      readAll: async function* (from) {
        held += 1;
        try {
          for await (const chunk of oneByOne(scene.store, from)) yield chunk;
        } finally {
          held -= 1;
        }
      },
    });
    scene.open({ checkpointMillis: 1600, attachWithin: 1 }, counting);
    const one = scene.toAll();
    await one.pull();
    await one.pull();
    expect(held).toBe(1);
    scene.clock.advance(1600);
    expect(held).toBe(1);
    scene.clock.advance(1600);
    await untilTurn(() => held === 0);
    await one.pullAll();
    expect(one.positions).toHaveLength(20);
  });

  it('shows in the queue metrics', async () => {
    scene.open({ checkpointMillis: 1600 });
    const one = scene.toAll();
    await one.pullUntil('caught-up');
    for (let n = 0; n < 7; n++) await scene.write('a', 1);
    scene.clock.advance(1600);
    expect(Math.max(...scene.seen.depths)).toBe(7);
  });
});

describe('the end of a subscription', () => {
  it('may be an abort: during a wait, between messages, or before the start', async () => {
    await scene.write('a', 1);
    const [waits, idles, unborn, reads] = [scene.toAll(), scene.toAll(), scene.toAll(), scene.toStream('a')];
    await waits.pullUntil('caught-up');
    await idles.pullUntil('caught-up');
    await reads.pull();
    await scene.write('a', 1);
    await waits.pullAll();
    const { came } = await waiting(waits);
    expect(scene.subscriptions.gauges()).toMatchObject({ subscribers: 3, attached: 2, deepestAppends: 1 });
    for (const one of [waits, idles, unborn, reads]) one.abort.abort(new Error('gone'));
    expect(scene.subscriptions.gauges()).toMatchObject({
      subscribers: 0,
      attached: 0,
      deepestBytes: 0,
      windowBytesMax: 0,
    });
    await came;
    for (const one of [idles, unborn, reads]) expect(await one.pull()).toBeNull();
    for (const one of [waits, idles, unborn, reads]) expect(one.failure?.message).toBe('gone');
    expect(scene.seen.subscribers).toEqual([1, 2, 3, 2, 1, 0]);
  });

  it('may be the end of the iteration', async () => {
    const one = scene.toAll(BEGINNING, { kind: 'type-regex', pattern: 'a' });
    await one.pullUntil('caught-up');
    await one.leave();
    expect(scene.subscriptions.gauges()).toMatchObject({ subscribers: 0, attached: 0 });
  });

  it('is NOT_SERVING when the server stops, for current and later subscriptions', async () => {
    const [waits, idles] = [scene.toAll(), scene.toAll()];
    for (const one of [waits, idles]) await one.pullUntil('caught-up');
    await scene.write('a', 1);
    await waits.pullAll();
    const { came } = await waiting(waits);
    scene.subscriptions.stop();
    await came;
    const late = scene.toAll();
    for (const one of [idles, late]) expect(await one.pull()).toBeNull();
    for (const one of [waits, idles, late]) expect(one.failure).toMatchObject({ code: 'NOT_SERVING' });
    expect(scene.subscriptions.gauges()).toMatchObject({
      subscribers: 0,
      attached: 0,
      deepestBytes: 0,
      windowBytesMax: 0,
    });
  });

  it("is the store's error when the store cannot be read", async () => {
    await scene.write('a', 1);
    const failing = storeWith(scene.store, {
      readAll: async function* () {
        await turnOfEventLoop();
        throw new Error('disk gone');
      },
    });
    scene.open({}, failing);
    const one = scene.toAll();
    await one.pull();
    expect(await one.pull()).toBeNull();
    expect(one.failure?.message).toBe('disk gone');
    expect(scene.subscriptions.gauges()).toMatchObject({ subscribers: 0 });
  });
});

describe('the server rejects', () => {
  it('subscriptions exactly above the maximum, until one ends', async () => {
    scene.open({ subscriptionsMax: 2 });
    const [first, second, third, fourth] = [scene.toAll(), scene.toAll(), scene.toAll(), scene.toAll()];
    await first.pull();
    await second.pull();
    expect(await third.pull()).toBeNull();
    expect(third.failure).toMatchObject({ code: 'OVERLOADED', details: { queue: 'subscriptions', limit: 2 } });
    first.abort.abort(new Error('gone'));
    expect(await fourth.pull()).toMatchObject({ kind: 'confirmed' });
  });

  it('a filter that cannot be compiled', async () => {
    // Subscriber compiles the filter too, so the test subscribes directly.
    const filter: Filter = { kind: 'type-regex', pattern: '(' };
    const messages = scene.subscriptions.subscribe({ kind: 'all', filter, start: end }, new AbortController().signal);
    await expect(messages[Symbol.asyncIterator]().next()).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      details: { field: 'filter.type_regex' },
    });
    expect(scene.subscriptions.gauges().subscribers).toBe(0);
  });

  it('regular expressions exactly above their shared budget; a repeated one costs nothing', async () => {
    scene.open({ regexInstructionsMax: 12 });
    const regex = (pattern: string): Subscriber => scene.toAll(BEGINNING, { kind: 'type-regex', pattern });
    const ones = [regex('abc'), regex('abc'), regex('abd')];
    for (const one of ones) expect(await one.pull()).toMatchObject({ kind: 'confirmed' });
    const more = regex('abe');
    expect(await more.pull()).toBeNull();
    expect(more.failure).toMatchObject({ code: 'OVERLOADED', details: { queue: 'regular expressions' } });
    nth(ones, 2).abort.abort(new Error('gone'));
    expect(await regex('abe').pull()).toMatchObject({ kind: 'confirmed' });
  });
});
