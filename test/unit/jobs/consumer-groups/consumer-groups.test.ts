// What consumers see when others crash, and when the store refuses or delays an append.
import { expect, it, onTestFinished, vi } from 'vitest';
import { StoreError } from '../../../../src/domain/errors.ts';
import type { GroupConsumer } from '../../../../src/jobs/consumer-groups/group-consumer.ts';
import { systemClock, yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { openGroups } from '../../../support/consumer-groups/groups-in-memory.ts';
import type { GroupsInMemory } from '../../../support/consumer-groups/groups-in-memory.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { expectSubcode } from '../../../support/subcodes.ts';

/** A consumer that takes one event. Leaves when the test has finished. */
async function join({ groups }: GroupsInMemory): Promise<GroupConsumer> {
  const consumer = await groups.join('g', '');
  consumer.request(1);
  onTestFinished(() => {
    consumer.leave(true);
  });
  return consumer;
}

/** Takes the next event, and acknowledges it. */
async function handleNext(consumer: GroupConsumer): Promise<void> {
  consumer.acknowledge((await consumer.next()).map(({ delivery }) => delivery));
}

it('parks an event that crashes its only consumer each time', async () => {
  const subject = await openGroups();
  await subject.create('g', { retriesMax: 2 });
  await subject.appendOrder();
  for (const attempt of [1, 2, 3]) {
    const consumer = await join(subject);
    expect(await consumer.next()).toMatchObject([{ attempt }]);
    consumer.leave(false);
  }
  const { signal } = new AbortController();
  await expect.poll(() => subject.groups.status('g', signal)).toMatchObject({ parked: 1 });
});

it('refuses large definitions that do not fit into memory, but not small ones', async () => {
  const subject = await openGroups();
  const words = Array.from({ length: 32 }, (_, at) => String(at).padEnd(256, 'x'));
  const query = { items: Array.from({ length: 32 }, () => ({ types: words, tags: words })) };
  const create = (name: string): Promise<void> =>
    subject.create(name, {}, { kind: 'all', filter: { kind: 'query', query }, includeSystem: false });
  // Each takes a little more than 1 MiB, and definitions may have half of 64 MiB.
  for (let at = 0; at < 31; at++) await create(`g${at}`);
  await expect(create('more')).rejects.toMatchObject({ code: 'OVERLOADED' });
  await subject.create('small');
  await subject.groups.delete('g0');
  await create('more');
});

it('reads once for listings at the same time', async () => {
  const subject = await openGroups(new ManualClock());
  await subject.create('g', {}, { kind: 'all', filter: null, includeSystem: false });
  await subject.appendOrder();
  const reads = [vi.spyOn(subject.pipeline, 'readStream'), vi.spyOn(subject.pipeline, 'subscribe')];
  await Promise.all(Array.from({ length: 20 }, () => subject.groups.list(null, 10, new AbortController().signal)));
  expect(reads.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
});

it('shows the age of an event that crashed its only consumer', async () => {
  const minuteLater = { ...systemClock, nowMicros: () => systemClock.nowMicros() + 60_000_000 };
  const subject = await openGroups(minuteLater);
  await subject.create('g');
  await subject.appendOrder();
  const consumer = await join(subject);
  await consumer.next();
  consumer.leave(false);
  // Waits until the consumer group no longer runs.
  await subject.groups.redefine('g', ({ settings }) => ({ settings: { ...settings, retriesMax: 1 } }));
  const { lagEvents, lagMillis } = await subject.groups.status('g', new AbortController().signal);
  expect(lagEvents).toBe(1);
  expect(lagMillis).toBeGreaterThan(50_000);
});

it('counts an event that is being parked as parked, and no longer as waiting', async () => {
  const minuteLater = { ...systemClock, nowMicros: () => systemClock.nowMicros() + 60_000_000 };
  const subject = await openGroups(minuteLater);
  await subject.create('g');
  await subject.appendOrder();
  const { promise: isWritten, resolve } = Promise.withResolvers<undefined>();
  subject.beforeAppend = () => isWritten;
  const consumer = await join(subject);
  const [first] = await consumer.next();
  consumer.refuse(first?.delivery ?? 0, { kind: 'park' }, 'broken');
  const status = await subject.groups.status('g', new AbortController().signal);
  resolve(undefined);
  expect(status).toMatchObject({ parked: 1, lagEvents: 0, lagMillis: 0, settledUntil: 0 });
});

it('lets its consumers connect again when another leader has written a checkpoint', async () => {
  const subject = await openGroups();
  await subject.create('g', { checkpointEvents: 1 });
  await subject.appendOrder();
  const consumer = await join(subject);
  subject.beforeAppend = () => {
    const details = { streamId: '$group-g', expected: 'revision 0', actualRevision: 1 };
    throw new StoreError('WRONG_EXPECTED_VERSION', 'the stream is at revision 1', details);
  };
  await handleNext(consumer);
  await expect(consumer.next()).rejects.toMatchObject({ code: 'NOT_SERVING' });
});

it('sets no timer for the next checkpoint while one is being written', async () => {
  const clock = new ManualClock();
  const subject = await openGroups(clock);
  await subject.create('g', { checkpointMillis: 100 });
  await subject.appendOrder();
  const consumer = await join(subject);
  const writing = Promise.withResolvers<undefined>();
  const written = Promise.withResolvers<undefined>();
  subject.beforeAppend = () => {
    writing.resolve(undefined);
    return written.promise;
  };
  const deliveries = await consumer.next();
  clock.advance(100);
  const setTimer = vi.spyOn(clock, 'setTimer');
  consumer.acknowledge(deliveries.map(({ delivery }) => delivery));
  await writing.promise;
  expect(setTimer).not.toHaveBeenCalled();
  written.resolve(undefined);
});

const outcomeUnknown = new StoreError('OUTCOME_UNKNOWN', 'the append may be durable', { reason: 'a test' });
const deadlineExceeded = new StoreError('DEADLINE_EXCEEDED', 'nothing was done', { reason: 'a test' });

it('goes on when another consumer group could not be created', async () => {
  const subject = await openGroups();
  await subject.create('g');
  const consumer = await join(subject);
  const next = consumer.next();
  subject.beforeAppend = () => {
    throw deadlineExceeded;
  };
  await expect(subject.create('other')).rejects.toBe(deadlineExceeded);
  await subject.appendOrder();
  expect(await next).toHaveLength(1);
});

it('lets its consumers connect again when the definitions may have changed', async () => {
  const subject = await openGroups();
  await subject.create('g');
  const next = (await join(subject)).next();
  subject.beforeAppend = () => {
    throw outcomeUnknown;
  };
  await Promise.all([
    expect(subject.create('other')).rejects.toBe(outcomeUnknown),
    expect(next).rejects.toMatchObject({ code: 'NOT_SERVING' }),
  ]);
});

it('lets its consumers connect again when it could not be deleted', async () => {
  const subject = await openGroups();
  await subject.create('g');
  await subject.appendOrder();
  const next = (await subject.groups.join('g', '')).next();
  subject.beforeAppend = () => {
    throw deadlineExceeded;
  };
  await Promise.all([
    expect(subject.groups.delete('g')).rejects.toBe(deadlineExceeded),
    expect(next).rejects.toMatchObject({ code: 'NOT_SERVING' }),
  ]);
  expect(await (await join(subject)).next()).toHaveLength(1);
});

it('tells clients of every release that a change, and no fault, has ended their consumers', async () => {
  const subject = await openGroups();
  await subject.create('g');
  const next = (await join(subject)).next();
  await Promise.all([expectSubcode(next, 'GROUP_CHANGED'), subject.groups.delete('g')]);
});

it('accepts no consumer while it is being deleted', async () => {
  const subject = await openGroups();
  await subject.create('g');
  await subject.appendOrder();
  const last = await join(subject);
  await handleNext(last);
  const written = Promise.withResolvers<undefined>();
  subject.beforeAppend = () => written.promise;
  last.leave(true);
  const joined = subject.groups.join('g', '');
  const deleted = subject.groups.delete('g');
  await yieldToEventLoop();
  // The last checkpoint is written, and the deletion takes longer than a join.
  subject.beforeAppend = async () => {
    for (let turn = 0; turn < 100; turn++) await yieldToEventLoop();
  };
  written.resolve(undefined);
  await Promise.all([deleted, expect(joined).rejects.toMatchObject({ code: 'GROUP_NOT_FOUND' })]);
});

it('keeps both of two concurrent changes of settings', async () => {
  const subject = await openGroups();
  await subject.create('g');
  const changes = [{ retriesMax: 7 }, { inFlightMax: 8 }];
  await Promise.all(
    changes.map((change) => subject.groups.redefine('g', ({ settings }) => ({ settings: { ...settings, ...change } }))),
  );
  const { definition } = await subject.groups.status('g', new AbortController().signal);
  expect(definition.settings).toMatchObject({ retriesMax: 7, inFlightMax: 8 });
});

it('does not run after its deletion, on the checkpoint of a new one with its name', async () => {
  const subject = await openGroups();
  await subject.create('g');
  const [deleting, created] = [Promise.withResolvers<undefined>(), Promise.withResolvers<undefined>()];
  subject.beforeAppend = () => {
    deleting.resolve(undefined);
    return yieldToEventLoop();
  };
  const readStream = subject.pipeline.readStream.bind(subject.pipeline);
  const deleted = subject.groups.delete('g');
  await deleting.promise;
  subject.pipeline.readStream = async function* (read, aborted) {
    if (read.streamId === '$group-g') await created.promise;
    yield* readStream(read, aborted);
  };
  const joined = subject.groups.join('g', '').catch((error: unknown) => error);
  await deleted;
  await subject.create('g', {}, { kind: 'stream', streamId: 'others' });
  created.resolve(undefined);
  expect(await joined).toMatchObject({ code: 'GROUP_NOT_FOUND' });
});

it('replays an event that is being parked', async () => {
  const subject = await openGroups();
  await subject.create('g');
  await subject.appendOrder();
  const consumer = await join(subject);
  for (const { delivery } of await consumer.next()) consumer.refuse(delivery, { kind: 'park' }, 'broken');
  expect(await subject.groups.unpark('g', { reason: 'replayed' })).toEqual({ replayed: 1, discarded: 0 });
});

it('lists an event that is being parked', async () => {
  const subject = await openGroups();
  await subject.create('g');
  await subject.appendOrder();
  const consumer = await join(subject);
  for (const { delivery } of await consumer.next()) consumer.refuse(delivery, { kind: 'park' }, 'broken');
  const { events } = await subject.groups.parked('g', { after: null, limit: 10 }, new AbortController().signal);
  expect(events).toMatchObject([{ reason: 'broken' }]);
});
