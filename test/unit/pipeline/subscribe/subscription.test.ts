// Subscriptions message by message: when each kind is sent, and where a subscription begins.
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Filter } from '../../../../src/domain/query/filter.ts';
import { metadataStreamOf } from '../../../../src/domain/removal/stream-metadata.ts';
import { AppendPipeline } from '../../../../src/pipeline/append/append-pipeline.ts';
import type { SubscriptionMessage, SubscriptionStart } from '../../../../src/pipeline/event-pipeline.ts';
import { proposed } from '../../../support/events.ts';
import { storeWith } from '../../../support/store/store-with.ts';
import {
  BEGINNING,
  oneByOne,
  SubscriptionScene,
  turnOfEventLoop,
  waiting,
} from '../../../support/pipeline/subscription-scene.ts';

const end: SubscriptionStart = { kind: 'end' };
const after = (value: number): SubscriptionStart => ({ kind: 'after', value });
const nothing: Filter = { kind: 'type-prefix', prefix: 'none' };

let scene: SubscriptionScene;

beforeEach(async () => {
  scene = await SubscriptionScene.create();
});

afterEach(() => scene.stop());

describe('the order of messages', () => {
  it('is confirmed, caught-up, events on an empty store', async () => {
    const one = scene.toAll();
    expect(await one.pull()).toMatchObject({ kind: 'confirmed' });
    expect(await one.pull()).toEqual({ kind: 'caught-up', position: null });
    const pull = one.pull();
    await scene.write('a', 2);
    expect(await pull).toMatchObject({ kind: 'events', batch: { count: 2, lastRevision: 1, lastPosition: 1 } });
  });

  it('is confirmed, events, caught-up when there is something', async () => {
    await scene.write('a', 3);
    await scene.write('b', 1);
    for (const one of [
      scene.toAll(),
      scene.toStream('a'),
      scene.toAll(after(0), { kind: 'stream-prefix', prefix: 'a' }),
    ]) {
      await one.pullUntil('caught-up');
      expect(one.kinds).toEqual(['confirmed', 'events', 'caught-up']);
      expect(one.last).toEqual({ kind: 'caught-up', position: 3 });
      expect(one.positions).toEqual(one.wanted);
    }
  });

  it('has a distinct id for each subscription', async () => {
    const names = await Promise.all([scene.toAll().pull(), scene.toAll().pull()]);
    expect(new Set(names.map((message) => (message?.kind === 'confirmed' ? message.subscriptionId : ''))).size).toBe(2);
  });
});

describe('the start of a subscription', () => {
  it('may be in a stream that was deleted since, and its next events follow', async () => {
    const pipeline = new AppendPipeline(scene.store);
    const { signal } = new AbortController();
    const write = async (id: number, streamId: string, change?: 'delete'): Promise<void> => {
      const events = [proposed(id, change === undefined ? {} : { type: '$metadata', data: Buffer.from('{}') })];
      const part = { streamId, events, expectedVersion: { kind: 'any' }, ...(change && { change }) } as const;
      await pipeline.append({ streams: [part], condition: null }, signal);
    };
    for (const id of [1, 2]) await write(id, 'a');
    await write(3, metadataStreamOf('a'), 'delete');
    const resume = (value: number): AsyncIterator<SubscriptionMessage> =>
      scene.subscriptions
        .subscribe({ kind: 'stream', streamId: 'a', start: after(value) }, signal)
        [Symbol.asyncIterator]();
    await expect(resume(2).next()).rejects.toMatchObject({ code: 'BEYOND_END', details: { end: 2 } });
    const one = resume(1);
    expect((await one.next()).value).toMatchObject({ kind: 'confirmed' });
    expect((await one.next()).value).toMatchObject({ kind: 'caught-up' });
    await write(4, 'a');
    expect((await one.next()).value).toMatchObject({ kind: 'events', batch: { count: 1, lastRevision: 2 } });
    await pipeline.stop();
  });

  it('at the end delivers exactly the events after `confirmed`', async () => {
    await scene.write('a', 2);
    const ones = [scene.toAll(end), scene.toStream('a', end), scene.toAll(end, { kind: 'stream-prefix', prefix: 'a' })];
    for (const one of ones) expect(await one.pull()).toMatchObject({ kind: 'confirmed' });
    // The subscriber does not ask again until much has happened.
    await scene.write('a', 2);
    await scene.write('b', 1);
    await scene.write('a', 1);
    for (const one of ones) await one.pullAll();
    expect(ones.map((one) => one.positions)).toEqual([
      [2, 3, 4, 5],
      [2, 3, 5],
      [2, 3, 5],
    ]);
  });

  it('at the end excludes events that were acknowledged before, even if this member applies them later', async () => {
    scene.open({}, storeWith(scene.store, { awaitLinearizable: () => scene.write('a', 2) }));
    const { signal } = new AbortController();
    for (const target of [
      { kind: 'all', filter: null, start: end },
      { kind: 'stream', streamId: 'a', start: end },
    ] as const) {
      const messages = scene.subscriptions.subscribe(target, signal)[Symbol.asyncIterator]();
      const first = messages.next();
      expect((await first).value).toMatchObject({ kind: 'confirmed' });
      const before = scene.store.appliedEnd;
      expect((await messages.next()).value).toEqual({ kind: 'caught-up', position: before - 1 });
      await scene.write('a', 1);
      expect((await messages.next()).value).toMatchObject({
        kind: 'events',
        batch: { count: 1, lastPosition: before },
      });
      await messages.return?.();
    }
  });

  it('that is linearizable has all acknowledged events before it has caught up', async () => {
    await scene.write('a', 1);
    scene.open({}, storeWith(scene.store, { awaitLinearizable: () => scene.write('a', 2) }));
    for (const start of [BEGINNING, after(0)]) {
      const position = scene.store.appliedEnd + 1;
      const target = { kind: 'stream', streamId: 'a', start, linearizable: true } as const;
      for await (const message of scene.subscriptions.subscribe(target, new AbortController().signal)) {
        if (message.kind !== 'caught-up') continue;
        expect(message).toEqual({ kind: 'caught-up', position });
        break;
      }
    }
  });

  it('at the end fails when this member cannot determine in time what was acknowledged', async () => {
    const asked: AbortSignal[] = [];
    const awaitLinearizable = (signal: AbortSignal): Promise<void> => {
      asked.push(signal);
      return new Promise(() => undefined);
    };
    scene.open({ endWaitMillis: 3000 }, storeWith(scene.store, { awaitLinearizable }));
    const one = scene.toAll(end);
    const { came } = await waiting(one);
    scene.clock.advance(3000);
    await came;
    expect(one.failure).toMatchObject({ code: 'DEADLINE_EXCEEDED' });
    const two = scene.toAll(end);
    const gone = await waiting(two);
    two.abort.abort(new Error('gone'));
    await gone.came;
    expect(two.failure?.message).toBe('gone');
    expect(asked.map(({ aborted }) => aborted)).toEqual([true, true]);
    expect(scene.subscriptions.gauges().subscribers).toBe(0);
    // A subscription with an explicit start does not depend on it.
    await scene.write('a', 1);
    for (const start of [BEGINNING, after(0)])
      expect(await scene.toAll(start).pull()).toMatchObject({ kind: 'confirmed' });
  });

  it('may be the end of a stream that does not exist yet', async () => {
    await scene.write('b', 1);
    const one = scene.toStream('a', end);
    await one.pullUntil('caught-up');
    await scene.write('a', 2);
    await one.pullAll();
    expect(one.positions).toEqual([1, 2]);
  });

  it('may be inside an append, or after the last event', async () => {
    await scene.write('a', 5);
    const ones = [
      scene.toAll(after(2)),
      scene.toStream('a', after(2)),
      scene.toAll(after(4)),
      scene.toStream('a', after(4)),
    ];
    for (const one of ones) await one.pullUntil('caught-up');
    await scene.write('a', 4);
    for (const one of ones) await one.pullAll();
    expect(ones.map((one) => one.positions)).toEqual([
      [3, 4, 5, 6, 7, 8],
      [3, 4, 5, 6, 7, 8],
      [5, 6, 7, 8],
      [5, 6, 7, 8],
    ]);
  });

  it('may be a position that this member has not applied yet', async () => {
    await scene.write('a', 1);
    // The events that the others have acknowledged arrive while this member catches up.
    scene.open({}, storeWith(scene.store, { awaitLinearizable: () => scene.write('a', 5) }));
    const ones = [scene.toAll(after(3)), scene.toStream('a', after(8))];
    for (const one of ones) await one.pullUntil('caught-up');
    await scene.write('a', 1);
    for (const one of ones) await one.pullAll();
    expect(ones.map((one) => one.positions)).toEqual([
      [4, 5, 6, 7, 8, 9, 10, 11],
      [9, 10, 11],
    ]);
  });

  const never = new AbortController().signal;

  it('is rejected when its position belongs to another store', async () => {
    await scene.write('a', 1);
    const { identity } = scene.store;
    const start = after(0);
    const others = [
      { ...identity, clusterId: 'other' },
      { ...identity, lineage: 'restored' },
    ];
    for (const other of others) {
      const one = scene.subscriptions.subscribe({ kind: 'all', filter: null, start, store: other }, never);
      await expect(one[Symbol.asyncIterator]().next()).rejects.toMatchObject({
        code: 'STORE_CHANGED',
        details: { expected: other, actual: identity },
      });
    }
    const same = scene.subscriptions.subscribe({ kind: 'all', filter: null, start, store: identity }, never);
    expect((await same[Symbol.asyncIterator]().next()).value).toMatchObject({ kind: 'confirmed' });
  });
});

describe('batches', () => {
  it('split large appends, both from the store and live', async () => {
    scene.open({ batchBytesMax: 250 });
    await scene.write('a', 40);
    const one = scene.toAll();
    await one.pullUntil('caught-up');
    const fromStore = one.kinds.length;
    expect(fromStore).toBeGreaterThan(10);
    await scene.write('a', 40);
    await one.pullAll();
    expect(one.kinds.length).toBeGreaterThan(fromStore + 8);
    expect(one.positions).toHaveLength(80);
  });

  it('join small appends that waited', async () => {
    const one = scene.toAll();
    await one.pullUntil('caught-up');
    for (let n = 0; n < 10; n++) await scene.write('a', 1);
    expect(await one.pull()).toMatchObject({ kind: 'events', batch: { count: 10 } });
  });
});

describe('checkpoints', () => {
  it('are sent once per interval when the position has advanced without a match', async () => {
    scene.open({ checkpointMillis: 1600 });
    const ones = [scene.toAll(BEGINNING, nothing), scene.toStream('idle')];
    for (const one of ones) await one.pullUntil('caught-up');
    const pulls = ones.map((one) => one.pull());
    await turnOfEventLoop();
    scene.clock.advance(5000);
    await turnOfEventLoop();
    expect(ones.map((one) => one.asking)).toEqual([true, true]);
    await scene.write('a', 3);
    scene.clock.advance(1600);
    for (const pull of pulls) expect(await pull).toEqual({ kind: 'checkpoint', position: 2 });
    const again = ones.map((one) => one.pull());
    scene.clock.advance(5000);
    await turnOfEventLoop();
    expect(ones.map((one) => one.asking)).toEqual([true, true]);
    await scene.write('a', 1);
    scene.clock.advance(1600);
    for (const pull of again) expect(await pull).toEqual({ kind: 'checkpoint', position: 3 });
  });

  it('are sent after a number of positions without a match, even if no time passes', async () => {
    scene.open({ checkpointPositions: 32 });
    const one = scene.toAll(BEGINNING, nothing);
    await one.pullUntil('caught-up');
    const pull = one.pull();
    for (let n = 0; n < 8; n++) await scene.write('a', 4);
    const message = await pull;
    expect(message?.kind).toBe('checkpoint');
    // The subscriber asks late, so a due checkpoint is sent at once.
    for (let n = 0; n < 8; n++) await scene.write('a', 4);
    expect(await one.pull()).toEqual({ kind: 'checkpoint', position: 63 });
  });

  it('are sent while the store is read without a match', async () => {
    for (let n = 0; n < 50; n++) await scene.write('a', 10);
    scene.open(
      { checkpointPositions: 100 },
      storeWith(scene.store, { readAll: (from) => oneByOne(scene.store, from) }),
    );
    const one = scene.toAll(BEGINNING, nothing);
    await one.pullUntil('caught-up');
    const checkpoints = one.kinds.filter((kind) => kind === 'checkpoint');
    expect(checkpoints).toHaveLength(5);
    expect(one.kinds.at(-1)).toBe('caught-up');
  });

  it('are not sent to a consumer that knows the latest position', async () => {
    scene.open({ checkpointMillis: 1600, checkpointPositions: 1 });
    const one = scene.toAll();
    await one.pullUntil('caught-up');
    await scene.write('a', 3);
    await one.pullAll();
    const { came } = await waiting(one);
    scene.clock.advance(10_000);
    await turnOfEventLoop();
    expect(one.asking).toBe(true);
    await scene.write('a', 1);
    await came;
    expect(one.kinds).not.toContain('checkpoint');
  });
});
