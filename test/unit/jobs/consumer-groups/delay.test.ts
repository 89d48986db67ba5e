// Consumer groups with a delay, on a clock that only the test advances.
import { expect, it, onTestFinished, vi } from 'vitest';
import type { GroupSource } from '../../../../src/domain/consumer-group.ts';
import { ConsumerGroups } from '../../../../src/jobs/consumer-groups/consumer-groups.ts';
import { messageEvent } from '../../../../src/storage/record/wire-events.ts';
import { deletion } from '../../../../src/jobs/consumer-groups/state/records.ts';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { openGroups } from '../../../support/consumer-groups/groups-in-memory.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const { signal } = new AbortController();
const MINUTE = 60_000;
const DAY = 86_400_000;
const SOURCES = {
  stream: { kind: 'stream', streamId: 'orders' },
  prefix: { kind: 'all', filter: { kind: 'stream-prefix', prefix: 'orders' }, includeSystem: false },
  types: { kind: 'all', filter: { kind: 'type-regex', pattern: '.' }, includeSystem: false },
} as const satisfies Record<string, GroupSource>;

/** Nothing here waits for I/O or for real time, so all work ends within these turns. */
async function quiet(): Promise<void> {
  for (let turn = 0; turn < 200; turn++) await yieldToEventLoop();
}

/** Acknowledges all events, and collects their revisions. */
async function consume(groups: ConsumerGroups) {
  const consumer = await groups.join('g', '');
  const revisions: number[] = [];
  const take = async (): Promise<never> => {
    for (;;) {
      const part = await consumer.next();
      revisions.push(...part.map(({ content }) => messageEvent(content).revision));
      consumer.acknowledge(part.map(({ delivery }) => delivery));
    }
  };
  consumer.request(1000);
  const ended = Promise.allSettled([take()]);
  await quiet();
  const leave = async (): Promise<void> => {
    consumer.leave(true);
    await ended;
    await quiet();
  };
  return { revisions, leave };
}

async function scene(source: keyof typeof SOURCES, delayMillis = 30 * MINUTE) {
  const clock = new ManualClock();
  const subject = await openGroups(clock, clock);
  await subject.create('g', { delayMillis }, SOURCES[source]);
  const wait = (millis: number): Promise<void> => {
    clock.jump(millis);
    return quiet();
  };
  return { ...subject, clock, wait, status: () => subject.groups.status('g', signal) };
}

it.each([
  ['stream', MINUTE],
  ['prefix', MINUTE],
  ['types', 2 ** 32 + 1],
] as const)('delivers in the millisecond in which an event is due (%s, %d ms)', async (source, delay) => {
  const { groups, appendOrder, wait, status, clock } = await scene(source, delay);
  const dueAt = clock.micros + delay * 1000;
  const { revisions } = await consume(groups);
  await appendOrder();
  await wait(1000);
  await appendOrder();
  await wait(delay - 1001);
  expect(revisions).toEqual([]);
  expect(await status()).toMatchObject({ lagEvents: 0, lagMillis: 0, nextDueAt: dueAt });
  await wait(1);
  expect(revisions).toEqual([0]);
  await wait(999);
  expect(revisions).toEqual([0]);
  await wait(1);
  expect(revisions).toEqual([0, 1]);
  expect(await status()).toMatchObject({ lagEvents: 0, nextDueAt: null, removedEvents: 0 });
});

it.each(['stream', 'prefix'] as const)('counts only due events as lag, also after a change (%s)', async (source) => {
  const { groups, appendOrder, wait, status, clock } = await scene(source);
  const at = (minutes: number): number => clock.micros + minutes * MINUTE * 1000;
  for (let n = 0; n < 3; n++) await appendOrder().then(() => wait(14 * MINUTE));
  expect(await status()).toMatchObject({ lagEvents: 1, lagMillis: 12 * MINUTE, nextDueAt: at(2) });
  await wait(2 * MINUTE);
  expect(await status()).toMatchObject({ lagEvents: 2, lagMillis: 14 * MINUTE, nextDueAt: at(14) });
  await groups.redefine('g', ({ settings }) => ({ settings: { ...settings, delayMillis: 45 * MINUTE } }));
  expect(await status()).toMatchObject({ lagEvents: 0, lagMillis: 0, nextDueAt: at(1) });
});

it('holds no events and reads nothing while it waits', async () => {
  const { groups, appendOrder, wait, memory, store, pipeline } = await scene('prefix');
  await consume(groups);
  const { used } = memory;
  for (let n = 0; n < 50; n++) await appendOrder('orders', new Uint8Array(10_000));
  await wait(MINUTE);
  const reads = [vi.spyOn(store, 'records'), vi.spyOn(store, 'readAll'), vi.spyOn(pipeline, 'subscribe')];
  for (let n = 0; n < 5; n++) await wait(MINUTE);
  for (const read of reads) expect(read).not.toHaveBeenCalled();
  expect(memory.used).toBe(used);
});

it('follows a corrected clock, but no jump that the store distrusts', async () => {
  const { groups, appendOrder, wait, clock } = await scene('stream', DAY);
  await appendOrder();
  const { revisions } = await consume(groups);
  clock.micros += 365 * DAY * 1000;
  await wait(MINUTE);
  expect(revisions).toEqual([]);
  clock.micros -= 364 * DAY * 1000;
  await wait(MINUTE);
  expect(revisions).toEqual([0]);
});

it('goes by the newest event on a new leader whose clock is behind', async () => {
  const { groups, store, appendOrder, wait, clock } = await scene('stream');
  await appendOrder();
  await wait(30 * MINUTE);
  await appendOrder();
  await groups.stop();
  clock.micros -= DAY * 1000;
  const warn = vi.fn<(message: string) => void>();
  const pipeline = createPipeline(store, { clock, append: { logger: { ...silentLogger, warn } } });
  const next = new ConsumerGroups({ pipeline, store, clock });
  onTestFinished(() => next.stop().then(() => pipeline.stop()));
  const { revisions } = await consume(next);
  expect(warn.mock.lastCall?.[0]).toContain('delays end that much later');
  await wait(DAY + 30 * MINUTE - 1);
  expect(revisions).toEqual([0]);
  await wait(1);
  expect(revisions).toEqual([0, 1]);
});

it.each([
  ['stream', 'delete', true, 3, 0],
  ['stream', { $maxCount: 1 }, true, 2, 0],
  ['stream', { $maxAge: 60 }, false, 3, 0],
  ['types', 'delete', false, 3, 0],
  ['types', { $maxAge: 60 }, false, 3, 0],
  ['types', { $maxCount: 1 }, true, 0, 2],
  ['prefix', { $maxCount: 1 }, true, 2, 0],
  ['prefix', 'delete', true, 1, 2],
  ['prefix', 'tombstone', true, 0, 3],
] as const)('counts removed events once (%s, %j, reclaimed: %s)', async (source, how, reclaims, certain, possible) => {
  const { groups, pipeline, appendOrder, limitStream, reclaim, wait, status, logged } = await scene(source);
  const first = await consume(groups);
  await appendOrder();
  await wait(30 * MINUTE);
  expect(first.revisions).toEqual([0]);
  for (let n = 0; n < 3; n++) await appendOrder();
  await (typeof how === 'string'
    ? pipeline.append({ streams: [{ ...deletion('orders'), change: how }], condition: null }, signal)
    : limitStream('orders', how));
  if (reclaims) await reclaim();
  await wait(30 * MINUTE);
  const counts = { lagEvents: 0, removedEvents: certain, possiblyRemovedEvents: possible };
  expect(await status()).toMatchObject(counts);
  await first.leave();
  expect(await status()).toMatchObject(counts);
  await consume(groups);
  expect(await status()).toMatchObject(counts);
  expect(logged).toEqual([{ level: 'warn', group: 'g', removed: certain, possiblyRemoved: possible }]);
});

it.each(['stream', 'prefix'] as const)('has missed no old events, and none of other streams (%s)', async (source) => {
  const { groups, create, appendOrder, limitStream, wait, status } = await scene(source);
  await groups.delete('g');
  for (const stream of ['orders', 'other']) await limitStream(stream, { $maxAge: 3600 });
  await appendOrder();
  await wait(DAY);
  await create('g', { delayMillis: MINUTE }, SOURCES[source]);
  await appendOrder('other');
  await wait(DAY);
  await consume(groups);
  expect(await status()).toMatchObject({ removedEvents: 0, possiblyRemovedEvents: 0 });
});
