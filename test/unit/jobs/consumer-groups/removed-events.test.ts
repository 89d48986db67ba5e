// Consumer groups whose events expire, are deleted or are erased while they wait.
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import type { StreamAppend } from '../../../../src/domain/append.ts';
import { ERASURE_EVENT_TYPE, ERASURES_STREAM } from '../../../../src/domain/removal/erasure.ts';
import type { RecordedEvent } from '../../../../src/domain/event.ts';
import { jsonEvent } from '../../../../src/jobs/job-events.ts';
import { deletion } from '../../../../src/jobs/consumer-groups/state/records.ts';
import { streamEvents } from '../../../../src/pipeline/read/stream-reads.ts';
import { messageEvent } from '../../../../src/storage/record/wire-events.ts';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { ANY, proposed } from '../../../support/events.ts';
import { openGroups } from '../../../support/consumer-groups/groups-in-memory.ts';
import type { GroupsInMemory } from '../../../support/consumer-groups/groups-in-memory.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const { signal } = new AbortController();
const POLL = { interval: 1, timeout: 20_000 };
const ALL = { kind: 'all', filter: null, includeSystem: false } as const;
const BY_TAG = { strategy: 'by-tag', tagPrefix: 'person:', bufferEvents: 4, acknowledgeMillis: 3_600_000 } as const;

async function write({ pipeline }: GroupsInMemory, stream: StreamAppend): Promise<void> {
  await pipeline.append({ streams: [stream], condition: null }, signal);
}

function appendTagged(subject: GroupsInMemory, streamId: string, tag: string): Promise<void> {
  return write(subject, { streamId, events: [proposed(0, { id: randomUUID(), tags: [tag] })], expectedVersion: ANY });
}

const LIMITS = [{ $maxCount: 3 }, { $maxAge: 60 }];
const STRATEGIES = ['ordered', 'round-robin', 'single'] as const;

it.each(STRATEGIES.flatMap((strategy) => LIMITS.map((limit) => [limit, strategy] as const)))(
  'does not deliver waiting events that %j has removed (%s)',
  async (limit, strategy) => {
    const clock = new ManualClock();
    const subject = await openGroups(clock, clock);
    await subject.limitStream('orders', limit);
    await subject.create('g', { strategy, acknowledgeMillis: 3_600_000 }, ALL);
    for (let n = 0; n < 3; n++) await subject.appendOrder();
    const consumer = await subject.groups.join('g', '');
    consumer.request(1);
    const first = await consumer.next();
    clock.jump(61_000);
    for (let n = 0; n < 3; n++) await subject.appendOrder();
    consumer.acknowledge(first.map(({ delivery }) => delivery));
    consumer.request(1);
    const next = await consumer.next();
    consumer.leave(true);
    expect(next.map(({ content }) => messageEvent(content).revision)).toEqual([3]);
  },
);

it('delivers nothing after its deletion was acknowledged, even if the store applies it late', async () => {
  const subject = await openGroups();
  const { store } = subject;
  await subject.create('g', {}, ALL);
  for (const streamId of ['orders', 'orders', 'other']) await subject.appendOrder(streamId);
  const consumer = await subject.groups.join('g', '');
  consumer.request(1);
  const first = await consumer.next();
  const commit = store.commit.bind(store);
  store.commit = (group, epoch) => {
    void (async () => {
      for (let turn = 0; turn < 20; turn++) await yieldToEventLoop();
      await commit(group, epoch);
    })();
    store.commit = commit;
    return Promise.resolve('committed');
  };
  await write(subject, deletion('orders'));
  consumer.acknowledge(first.map(({ delivery }) => delivery));
  consumer.request(2);
  const next = await consumer.next();
  consumer.leave(true);
  expect(next.map(({ streamId }) => streamId)).toEqual(['other']);
});

it.each(['delete', 'tombstone'] as const)('has no lag without consumers after a %s of its stream', async (change) => {
  const subject = await openGroups(new ManualClock());
  await subject.create('looked at', {}, ALL);
  await subject.create('not looked at');
  await subject.appendOrder();
  expect(await subject.groups.status('looked at', signal)).toMatchObject({ lagEvents: 1 });
  await write(subject, { ...deletion('orders'), change });
  const { groups } = await subject.groups.list(null, 10, signal);
  expect(groups.map(({ lagEvents }) => lagEvents)).toEqual([0, 0]);
});

it('delivers postponed events once that an erasure took the tag from, and stores no tag', async () => {
  const clock = new ManualClock();
  const subject = await openGroups(clock);
  await subject.create('g', BY_TAG, ALL);
  for (let n = 0; n < 10; n++) for (const name of ['a', 'b']) await appendTagged(subject, name, `person:secret${name}`);
  const consumer = await subject.groups.join('g', '');
  const received: RecordedEvent[] = [];
  const held: number[] = [];
  consumer.request(1_000);
  void (async () => {
    for (;;) {
      for (const { delivery, content } of await consumer.next()) {
        const event = messageEvent(content);
        received.push(event);
        if (event.streamId === 'c') consumer.refuse(delivery, { kind: 'park' }, 'broken');
        else if (event.revision === 0) held.push(delivery);
        else consumer.acknowledge([delivery]);
      }
    }
  })().catch(() => undefined);
  const stored = async (streamId: string): Promise<string> => {
    clock.advance(1_000);
    let text = '';
    for await (const { data } of streamEvents(subject.pipeline, streamId, signal))
      text += new TextDecoder().decode(data);
    return text;
  };
  await expect.poll(() => held, POLL).toHaveLength(2);
  await appendTagged(subject, 'c', 'person:secret');
  await expect.poll(() => stored('$group-g'), POLL).toContain('postponed');
  expect.soft(await stored('$group-g')).not.toContain('secret');
  expect.soft(await stored('$group-g-parked')).not.toContain('secret');

  const erasure = { streamId: 'a', ranges: null, reason: 'r' };
  const events = [jsonEvent(ERASURE_EVENT_TYPE, {})];
  await write(subject, { streamId: ERASURES_STREAM, events, expectedVersion: ANY, erasure });
  consumer.acknowledge(held);
  const lag = async (): Promise<number> => {
    clock.advance(1_000);
    return (await subject.groups.status('g', signal)).lagEvents;
  };
  await expect.poll(lag, POLL).toBe(0);
  consumer.leave(true);
  const erased = received.filter((event) => event.erased === true).map(({ revision }) => revision);
  expect(erased.toSorted((a, b) => a - b)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9]);
});
