// What a consumer group keeps when it restarts, with the same or with other settings.
import { expect, it } from 'vitest';
import type { GroupSettings } from '../../../../src/domain/consumer-group.ts';
import type { GroupConsumer } from '../../../../src/jobs/consumer-groups/group-consumer.ts';
import { streamEvents } from '../../../../src/pipeline/read/stream-reads.ts';
import { openGroups } from '../../../support/consumer-groups/groups-in-memory.ts';
import type { GroupsInMemory } from '../../../support/consumer-groups/groups-in-memory.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const { signal } = new AbortController();
const ALL = { kind: 'all', filter: null, includeSystem: false } as const;
const HOUR = 3_600_000;

async function join({ groups }: GroupsInMemory): Promise<GroupConsumer> {
  const consumer = await groups.join('g', '');
  consumer.request(1_000);
  return consumer;
}

async function nextDelivery(consumer: GroupConsumer): Promise<number> {
  return (await consumer.next())[0]?.delivery ?? 0;
}

function update({ groups }: GroupsInMemory, change: Partial<GroupSettings>): Promise<void> {
  return groups.redefine('g', ({ settings }) => ({ settings: { ...settings, ...change } }));
}

it.each(['ordered', 'round-robin', 'single'] as const)('keeps the rest of a retry delay (%s)', async (strategy) => {
  const clock = new ManualClock();
  const subject = await openGroups(clock, clock);
  await subject.create('g', { strategy });
  await subject.appendOrder();
  const first = await join(subject);
  first.refuse(await nextDelivery(first), { kind: 'retry', delayMillis: HOUR }, 'busy');
  first.leave(true);
  for (const retriesMax of [5, 6]) {
    await update(subject, { retriesMax });
    clock.jump(HOUR / 4);
  }
  let attempts: number[] = [];
  const second = await join(subject);
  void second.next().then((part) => (attempts = part.map(({ attempt }) => attempt)));
  await expect.poll(async () => (await subject.groups.status('g', signal)).delayed).toBe(1);
  clock.advance(HOUR / 2 - 1_000);
  expect(await subject.groups.status('g', signal)).toMatchObject({ delayed: 1, inFlight: 0 });
  clock.advance(1_000);
  await expect.poll(() => attempts).toEqual([2]);
  second.leave(true);
});

it('refuses a change of ordering while a stream is postponed, and accepts it afterwards', async () => {
  const clock = new ManualClock();
  const subject = await openGroups(clock);
  await subject.create('g', { bufferEvents: 10, acknowledgeMillis: HOUR }, ALL);
  for (let n = 0; n < 50; n++) await subject.appendOrder('stuck');
  await subject.appendOrder('other');
  const acknowledge = async (consumer: GroupConsumer, except: string | null): Promise<never> => {
    for (;;) {
      const part = (await consumer.next()).filter(({ streamId }) => streamId !== except);
      consumer.acknowledge(part.map(({ delivery }) => delivery));
    }
  };
  const first = await join(subject);
  acknowledge(first, 'stuck').catch(() => undefined);
  const checkpoint = async (): Promise<string> => {
    clock.advance(1_000);
    const events = await Array.fromAsync(streamEvents(subject.pipeline, '$group-g', signal));
    return new TextDecoder().decode(events.at(-1)?.data);
  };
  await expect.poll(checkpoint).toContain('postponed');
  first.leave(true);
  const refused = update(subject, { strategy: 'round-robin' });
  await expect(refused).rejects.toMatchObject({ details: { field: 'settings.strategy' } });

  acknowledge(await join(subject), null).catch(() => undefined);
  await expect.poll(checkpoint).not.toContain('postponed');
  await expect.poll(async () => (await subject.groups.status('g', signal)).lagEvents).toBe(0);
  await update(subject, { strategy: 'round-robin' });
});

it('refuses a change of ordering only while parked events hold back others', async () => {
  const subject = await openGroups();
  await subject.create('g', { strategy: 'by-tag', tagPrefix: 'a', parkedPolicy: 'hold' });
  await subject.appendOrder();
  const consumer = await join(subject);
  consumer.refuse(await nextDelivery(consumer), { kind: 'park' }, 'broken');
  await expect(update(subject, { tagPrefix: 'b' })).rejects.toMatchObject({
    details: { field: 'settings.tag_prefix' },
  });
  await update(subject, { retriesMax: 3 });
  await update(subject, { tagPrefix: 'b', parkedPolicy: 'continue' });
});
