// A stream without progress does not stop the others.
import { expect, it, onTestFinished } from 'vitest';
import type { Dispatched } from '../../../../src/jobs/consumer-groups/dispatch/delivery.ts';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { readEvent } from '../../../../src/storage/record/read-event.ts';
import { openGroups } from '../../../support/consumer-groups/groups-in-memory.ts';
import type { GroupsInMemory } from '../../../support/consumer-groups/groups-in-memory.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const ALL = { kind: 'all', filter: null, includeSystem: false } as const;

/**
 * Collects the revisions that a consumer gets, by stream. It settles all events, but those of the
 * stream `stuck` only when `release` is called.
 */
async function consume({
  groups,
}: GroupsInMemory): Promise<{ received: Record<string, number[]>; release: () => void }> {
  const consumer = await groups.join('g', '');
  const received: Record<string, number[]> = {};
  const held: number[] = [];
  let isReleased = false;
  const take = ({ delivery, content }: Dispatched): void => {
    const { streamId, revision } = readEvent(content, 0, content.length);
    (received[streamId] ??= []).push(revision);
    if (streamId !== 'stuck' || isReleased) consumer.acknowledge([delivery]);
    else held.push(delivery);
  };
  consumer.request(1_000);
  void (async () => {
    for (;;) (await consumer.next()).forEach(take);
  })().catch(() => undefined);
  onTestFinished(() => {
    consumer.leave(true);
  });
  const release = (): void => {
    isReleased = true;
    consumer.acknowledge(held);
  };
  return { received, release };
}

it.each(['ordered', 'by-tag'] as const)(
  'one event that is never settled stops only its stream (%s)',
  async (strategy) => {
    const clock = new ManualClock();
    const subject = await openGroups(clock);
    await subject.create('g', { strategy, tagPrefix: 'none', bufferEvents: 10, acknowledgeMillis: 3_600_000 }, ALL);
    for (let n = 0; n < 50; n++) await subject.appendOrder('stuck');
    for (let n = 0; n < 5; n++) await subject.appendOrder('others');
    const { received, release } = await consume(subject);
    const passing = (stream: string) => () => {
      clock.advance(1_000);
      return received[stream];
    };
    await expect.poll(passing('others')).toEqual([0, 1, 2, 3, 4]);
    expect(received['stuck']).toEqual([0]);
    const status = await subject.groups.status('g', new AbortController().signal);
    expect(status).toMatchObject({ settledUntil: 2, lagEvents: 50 });
    // When it is settled, the stream goes on where it stopped.
    release();
    await expect.poll(passing('stuck')).toEqual(Array.from({ length: 50 }, (_, n) => n));
  },
);

it('slow streams go on side by side', async () => {
  const clock = new ManualClock();
  const subject = await openGroups(clock);
  await subject.create('g', { bufferEvents: 10, acknowledgeMillis: 3_600_000 }, ALL);
  const streams = ['a', 'b', 'c', 'd'];
  for (let n = 0; n < 60; n++) for (const stream of streams) await subject.appendOrder(stream);
  const consumer = await subject.groups.join('g', '');
  const counts = new Map<string, number>();
  const held: number[] = [];
  consumer.request(1_000);
  void (async () => {
    for (;;) {
      for (const { delivery, content } of await consumer.next()) {
        const { streamId } = readEvent(content, 0, content.length);
        counts.set(streamId, (counts.get(streamId) ?? 0) + 1);
        held.push(delivery);
      }
    }
  })().catch(() => undefined);
  for (let step = 0; step < 50; step++) {
    // At first, no stream makes progress.
    if (step >= 10) consumer.acknowledge(held.splice(0));
    clock.advance(500);
    for (let turn = 0; turn < 40; turn++) await yieldToEventLoop();
  }
  consumer.leave(true);
  expect(Math.min(...streams.map((stream) => counts.get(stream) ?? 0))).toBeGreaterThan(30);
});
