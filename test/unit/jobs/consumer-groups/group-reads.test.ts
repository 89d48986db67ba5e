// How much consumer groups read, and which memory they count.
import { expect, it, onTestFinished, vi } from 'vitest';
import type { GroupConsumer } from '../../../../src/jobs/consumer-groups/group-consumer.ts';
import { openGroups } from '../../../support/consumer-groups/groups-in-memory.ts';
import type { GroupsInMemory } from '../../../support/consumer-groups/groups-in-memory.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const { signal } = new AbortController();

async function join({ groups }: GroupsInMemory, credits: number): Promise<GroupConsumer> {
  const consumer = await groups.join('g', '');
  consumer.request(credits);
  onTestFinished(() => {
    consumer.leave(true);
  });
  return consumer;
}

/** How often a stream is read from now on. */
function readsOf({ pipeline }: GroupsInMemory, streamId: string): () => number {
  const spy = vi.spyOn(pipeline, 'readStream');
  return () => spy.mock.calls.filter(([read]) => read.streamId === streamId).length;
}

it('keep waiting events in memory when the metadata of other streams changes', async () => {
  const subject = await openGroups();
  await subject.create('g');
  await subject.appendOrder();
  await subject.appendOrder();
  const consumer = await join(subject, 1);
  const [first] = await consumer.next();
  const reads = readsOf(subject, 'orders');
  await subject.limitStream('others');
  consumer.acknowledge([first?.delivery ?? 0]);
  consumer.request(1);
  expect(await consumer.next()).toHaveLength(1);
  expect(reads()).toBe(0);
});

it("keep nothing but its content for an event, and no slab of Node's buffer pool", async () => {
  const subject = await openGroups();
  await subject.create('g');
  await subject.appendOrder();
  const [first] = await (await join(subject, 1)).next();
  const { content } = first ?? expect.unreachable();
  expect(content.buffer.byteLength).toBe(content.length);
});

it('deliver an event again whose stream gets new metadata all the time', async () => {
  const subject = await openGroups();
  await subject.create('g');
  await subject.appendOrder();
  const readStream = subject.pipeline.readStream.bind(subject.pipeline);
  subject.pipeline.readStream = async function* (read, aborted) {
    for await (const batch of readStream(read, aborted)) {
      if (read.streamId === 'orders') await subject.limitStream('orders');
      yield batch;
    }
  };
  const consumer = await join(subject, 2);
  const [first] = await consumer.next();
  consumer.refuse(first?.delivery ?? 0, { kind: 'retry', delayMillis: 0 }, 'again');
  expect(await consumer.next()).toMatchObject([{ attempt: 2 }]);
});

it('read parked events once for all pages', async () => {
  const subject = await openGroups();
  await subject.create('g');
  for (let n = 0; n < 6; n++) await subject.appendOrder();
  const consumer = await join(subject, 6);
  for (let n = 0; n < 6; n++) {
    for (const { delivery } of await consumer.next()) consumer.refuse(delivery, { kind: 'park' }, 'broken');
  }
  const count = async (): Promise<number> =>
    (await subject.groups.parked('g', { after: null, limit: 9 }, signal)).events.length;
  await expect.poll(count).toBe(6);
  const spy = vi.spyOn(subject.pipeline, 'readStream');
  const places: number[] = [];
  for (let after: number | null = null, more = true; more;) {
    const page = await subject.groups.parked('g', { after, limit: 2 }, signal);
    places.push(...page.events.map(({ parked }) => parked.place));
    after = page.events.at(-1)?.parked.id ?? null;
    more = page.next !== null;
  }
  expect(places).toEqual([0, 1, 2, 3, 4, 5]);
  const starts = spy.mock.calls
    .filter(([read]) => read.streamId === '$group-g-parked' && read.limit === null)
    .map(([read]) => read.fromRevision);
  expect(starts).toEqual([6, 6, 6]);
});

it('build one list of parked events at a time', async () => {
  const subject = await openGroups();
  const names = ['a', 'b', 'c'];
  for (const name of names) await subject.create(name);
  const readStream = subject.pipeline.readStream.bind(subject.pipeline);
  let [running, most] = [0, 0];
  subject.pipeline.readStream = async function* (read, aborted) {
    most = Math.max(most, ++running);
    try {
      yield* readStream(read, aborted);
    } finally {
      running -= 1;
    }
  };
  await Promise.all(names.map((name) => subject.groups.parked(name, { after: null, limit: 1 }, signal)));
  expect(most).toBe(1);
});

it('list many idle consumer groups without a vote on each', async () => {
  const subject = await openGroups();
  for (let n = 0; n < 40; n++) await subject.create(`g${n}`);
  const votes = vi.spyOn(subject.store, 'awaitLinearizable');
  expect((await subject.groups.list(null, 100, signal)).groups).toHaveLength(40);
  expect(votes.mock.calls.length).toBeLessThan(5);
});

it('look at the events of idle consumer groups for a moment, and at all in time', async () => {
  const clock = new ManualClock();
  const subject = await openGroups(clock);
  const source = { kind: 'all', filter: { kind: 'type-prefix', prefix: 'rare' }, includeSystem: false } as const;
  for (let n = 0; n < 20; n++) await subject.create(`g${n}`, {}, source);
  const subscribe = subject.pipeline.subscribe.bind(subject.pipeline);
  let looks = 0;
  subject.pipeline.subscribe = (target, aborted) => {
    looks += 1;
    clock.advance(30);
    return subscribe(target, aborted);
  };
  await subject.groups.list(null, 100, signal);
  expect(looks).toBe(4);
  for (let calls = 0; calls < 4; calls++) await subject.groups.list(null, 100, signal);
  expect(looks).toBe(20);
  await subject.groups.list(null, 100, signal);
  expect(looks).toBe(20);
});

it('count the memory of contents until a consumer has got them', async () => {
  const subject = await openGroups();
  const without = subject.memory.used;
  await subject.create('g');
  const idle = subject.memory.used;
  expect(idle).toBeGreaterThan(without);
  const consumer = await join(subject, 2);
  const data = new Uint8Array(1_000_000);
  await subject.appendOrder('orders', data);
  const [large] = await consumer.next();
  expect(subject.memory.used).toBeGreaterThan(data.length);
  consumer.acknowledge([large?.delivery ?? 0]);
  const next = consumer.next();
  await subject.appendOrder();
  await next;
  expect(subject.memory.used).toBeLessThan(data.length);
  consumer.leave(true);
  await expect.poll(() => subject.memory.used).toBe(idle);
  await subject.groups.delete('g');
  expect(subject.memory.used).toBe(without);
});

it('report the last checkpoint after a run, although local reads do not show it yet', async () => {
  const subject = await openGroups();
  await subject.create('g');
  await subject.appendOrder();
  const readStream = subject.pipeline.readStream.bind(subject.pipeline);
  const newest = { streamId: '$group-g', direction: 'backwards', fromRevision: null, limit: 1 } as const;
  const outdated = await Array.fromAsync(readStream({ ...newest, consistency: { kind: 'linearizable' } }, signal));
  subject.pipeline.readStream = async function* (read, aborted) {
    if (read.streamId === newest.streamId && read.consistency.kind === 'local') yield* outdated;
    else yield* readStream(read, aborted);
  };
  const consumer = await join(subject, 1);
  consumer.acknowledge((await consumer.next()).map(({ delivery }) => delivery));
  consumer.leave(true);
  // A change of the settings waits for the end of the run.
  await subject.groups.redefine('g', ({ settings }) => ({ settings: { ...settings, retriesMax: 1 } }));
  expect(await subject.groups.status('g', signal)).toMatchObject({ settledUntil: 0, lagEvents: 0 });
});
