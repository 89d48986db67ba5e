// The lag of a consumer group is the number of events that it still has to handle.
import { randomUUID } from 'node:crypto';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { GroupSource } from '../../../../src/domain/consumer-group.ts';
import { StoreError } from '../../../../src/domain/errors.ts';
import type { GroupStatus } from '../../../../src/jobs/consumer-groups/group-status.ts';
import { deletion } from '../../../../src/jobs/consumer-groups/state/records.ts';
import { ANY, proposed } from '../../../support/events.ts';
import { openGroups } from '../../../support/consumer-groups/groups-in-memory.ts';
import type { GroupsInMemory } from '../../../support/consumer-groups/groups-in-memory.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const { signal } = new AbortController();
const HOUR = 3_600_000;
const ALL = { kind: 'all', filter: null, includeSystem: false } as const;
const CATEGORY = { ...ALL, filter: { kind: 'stream-prefix', prefix: 'order' } } as const;
const SOURCES: readonly GroupSource[] = [{ kind: 'stream', streamId: 'orders' }, CATEGORY];

async function append({ pipeline }: GroupsInMemory, streamId: string, count: number, bytes = 0): Promise<void> {
  const data = new Uint8Array(bytes);
  const events = Array.from({ length: count }, () => proposed(0, { id: randomUUID(), data }));
  await pipeline.append({ streams: [{ streamId, events, expectedVersion: ANY }], condition: null }, signal);
}

const status = ({ groups }: GroupsInMemory): Promise<GroupStatus> => groups.status('g', signal);

async function lag(subject: GroupsInMemory): Promise<number | 'not exact'> {
  const { lagEvents, lagIsUpperBound } = await status(subject);
  return lagIsUpperBound ? 'not exact' : lagEvents;
}

/** A consumer that holds the first event, and takes no more. */
async function holdOne({ groups }: GroupsInMemory): Promise<void> {
  const consumer = await groups.join('g', '');
  onTestFinished(() => {
    consumer.leave(true);
  });
  consumer.request(1);
  await consumer.next();
}

describe.each(SOURCES.flatMap((source) => [0, 1].map((consumers) => ({ source, consumers }))))(
  'the lag of $source.kind with $consumers consumers',
  ({ source, consumers }) => {
    async function tenWaiting(limits: object = {}): Promise<{ subject: GroupsInMemory; clock: ManualClock }> {
      const clock = new ManualClock();
      const subject = await openGroups(clock, clock);
      await subject.limitStream('orders', limits);
      await subject.create('g', { strategy: 'round-robin', bufferEvents: 2, acknowledgeMillis: HOUR }, source);
      await append(subject, 'orders', 4);
      if (consumers > 0) await holdOne(subject);
      for (const streamId of ['sensors', 'orders', 'sensors', 'orders']) await append(subject, streamId, 3);
      expect(await lag(subject)).toBe(10);
      return { subject, clock };
    }

    it('falls with a truncation and a deletion', async () => {
      const { subject } = await tenWaiting();
      await subject.limitStream('orders', { $tb: 6 });
      expect(await lag(subject)).toBe(4);
      await subject.pipeline.append({ streams: [deletion('orders')], condition: null }, signal);
      expect(await status(subject)).toMatchObject({ lagEvents: 0, lagMillis: 0, waiting: null });
    });

    it('follows a maximum count and age, which no event announces', async () => {
      const { subject, clock } = await tenWaiting({ $maxCount: 10, $maxAge: 60 });
      clock.jump(30_000);
      await append(subject, 'orders', 7);
      expect(await lag(subject)).toBe(10);
      clock.jump(31_000);
      expect(await status(subject)).toMatchObject({ lagEvents: 7, lagMillis: 31_000 });
    });
  },
);

it("does not count the store's own records", async () => {
  const subject = await openGroups(new ManualClock());
  await subject.create('g', {}, ALL);
  await subject.appendOrder();
  await subject.create('other');
  await subject.limitStream('orders');
  expect(await lag(subject)).toBe(1);
});

it('does not count postponed events that were removed', async () => {
  const clock = new ManualClock();
  const subject = await openGroups(clock);
  await subject.create('g', { bufferEvents: 10, acknowledgeMillis: HOUR }, ALL);
  await append(subject, 'orders', 50);
  const consumer = await subject.groups.join('g', '');
  consumer.request(10);
  await consumer.next();
  const next = consumer.next();
  await subject.appendOrder('others');
  let isThrough = false;
  void next.then(() => (isThrough = true));
  const passed = (): boolean => {
    clock.advance(1_000);
    return isThrough;
  };
  await expect.poll(passed).toBe(true);
  expect(await lag(subject)).toBe(51);
  await subject.limitStream('orders', { $tb: 30 });
  expect(await lag(subject)).toBe(21);
  consumer.leave(true);
});

it('is an upper bound until all is counted, and then reads only new events', async () => {
  const clock = new ManualClock();
  const subject = await openGroups(clock);
  await subject.create('g', {}, CATEGORY);
  for (let n = 0; n < 4; n++) for (const streamId of ['orders', 'sensors']) await append(subject, streamId, 2, 400_000);
  const subscribe = subject.pipeline.subscribe.bind(subject.pipeline);
  const spy = vi.spyOn(subject.pipeline, 'subscribe').mockImplementation(async function* (target, aborted) {
    for await (const message of subscribe(target, aborted)) {
      clock.jump(1_000);
      yield message;
    }
  });
  const bounds: number[] = [];
  for (let now = await status(subject); now.lagIsUpperBound; now = await status(subject)) bounds.push(now.lagEvents);
  expect(bounds.length).toBeGreaterThan(1);
  expect(bounds).toEqual(bounds.toSorted((a, b) => b - a));
  expect(bounds.at(-1)).toBeGreaterThanOrEqual(8);
  spy.mockClear();
  expect(await lag(subject)).toBe(8);
  const end = subject.store.appliedEnd;
  await subject.appendOrder();
  expect(await lag(subject)).toBe(9);
  expect(spy.mock.calls.map(([{ start }]) => start)).toEqual([{ kind: 'after', value: end - 1 }]);
});

it('the status is an upper bound while the server takes no more subscriptions', async () => {
  const subject = await openGroups();
  await subject.create('g', {}, CATEGORY);
  await append(subject, 'orders', 3);
  const { pipeline } = subject;
  const subscribe = pipeline.subscribe.bind(pipeline);
  pipeline.subscribe = () => {
    throw new StoreError('OVERLOADED', 'too many', { queue: 'subscriptions', limit: 1 });
  };
  expect(await lag(subject)).toBe('not exact');
  pipeline.subscribe = subscribe;
  expect(await lag(subject)).toBe(3);
});

it('has an age although there is no time to count any event', async () => {
  const clock = new ManualClock();
  const subject = await openGroups(clock, clock);
  await subject.create('g', {}, CATEGORY);
  await append(subject, 'orders', 3);
  clock.jump(HOUR);
  let now = clock.monotonicMillis();
  vi.spyOn(clock, 'monotonicMillis').mockImplementation(() => (now += 1_000));
  const { lagIsUpperBound, lagMillis } = await status(subject);
  expect(lagIsUpperBound).toBe(true);
  expect(lagMillis).toBeGreaterThanOrEqual(HOUR);
});

it('goes on ageing in the metrics while it cannot be measured', async () => {
  const clock = new ManualClock();
  const subject = await openGroups(clock, clock);
  const { groups } = subject;
  await subject.create('g', {}, CATEGORY);
  await subject.create('idle', {}, { kind: 'stream', streamId: 'none' });
  await append(subject, 'orders', 3);
  await groups.measure();
  const list = vi
    .spyOn(groups, 'list')
    .mockRejectedValue(new StoreError('OVERLOADED', 'busy', { queue: 'reads', limit: 1 }));
  await groups.measure();
  clock.jump(HOUR);
  const expected = [
    { lagEvents: 3, lagMillis: HOUR },
    { lagEvents: 0, lagMillis: 0 },
  ];
  expect(await groups.measure()).toMatchObject(expected);
  list.mockRestore();
  expect(await groups.measure()).toMatchObject(expected);
});

it.each(SOURCES)('is 0 for $kind when a deletion has already removed the checkpoint', async (source) => {
  const subject = await openGroups();
  await append(subject, 'orders', 3);
  await subject.create('g', {}, source);
  await subject.pipeline.append({ streams: [deletion('$group-g')], condition: null }, signal);
  expect(await status(subject)).toMatchObject({ lagEvents: 0, lagMillis: 0 });
});
