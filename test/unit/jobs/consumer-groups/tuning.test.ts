// The settings that only persistent subscriptions have take effect.
import { randomUUID } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import { DEFAULT_GROUP_SETTINGS, groupStreams } from '../../../../src/domain/consumer-group.ts';
import type { GroupSettings } from '../../../../src/domain/consumer-group.ts';
import { lastEvent } from '../../../../src/pipeline/read/stream-reads.ts';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { openGroups } from '../../../support/consumer-groups/groups-in-memory.ts';
import { ANY, proposed } from '../../../support/events.ts';
import { eventually } from '../../../support/eventually.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const { signal } = new AbortController();

async function scene(tuning: object, given: Partial<GroupSettings> = {}) {
  const clock = new ManualClock();
  const { groups, pipeline } = await openGroups(clock);
  const settings = { ...DEFAULT_GROUP_SETTINGS, strategy: 'round-robin', ...given } as const;
  const source = { kind: 'stream', streamId: 'orders' } as const;
  const definition = { name: 'g', id: randomUUID(), source, settings, annotation: JSON.stringify(tuning) };
  await groups.create({ ...definition, start: { kind: 'beginning' } }, signal);
  // What the consumer group has asked its subscription for.
  const taken = { batches: [] as number[], isLive: false };
  const subscribe = pipeline.subscribe.bind(pipeline);
  pipeline.subscribe = async function* (target, aborted) {
    for await (const message of subscribe(target, aborted)) {
      if (message.kind === 'events') taken.batches.push(message.batch.count);
      taken.isLive ||= message.kind === 'caught-up';
      yield message;
    }
    throw new Error('a subscription never ends');
  };
  return {
    clock,
    taken,
    append: async (count: number, metadata = '') => {
      const events = Array.from({ length: count }, () =>
        proposed(0, { id: randomUUID(), metadata: Buffer.from(metadata) }),
      );
      await pipeline.append(
        { streams: [{ streamId: 'orders', events, expectedVersion: ANY }], condition: null },
        signal,
      );
    },
    join: async () => {
      const consumer = await groups.join('g', '');
      onTestFinished(() => {
        consumer.leave(true);
      });
      return consumer;
    },
    status: () => groups.status('g', signal),
    checkpoints: async () => (await lastEvent(pipeline, groupStreams('g').checkpoint, signal))?.revision,
  };
}

async function someTurns(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await yieldToEventLoop();
}

it('stored events are read in batches of the given size, until the buffer is full', async () => {
  const { append, join, taken } = await scene({ readBatchSize: 3 }, { bufferEvents: 7 });
  for (const count of [1, 1, 1, 1, 20]) await append(count);
  await join();
  await eventually('a batch', () => taken.batches.length > 0);
  await someTurns();
  expect(taken.batches).toEqual([3, 3, 3]);
});

it('new events are read until the live buffer is full', async () => {
  const { append, join, taken } = await scene({ liveBufferSize: 2 });
  await join();
  await eventually('the end of the stream', () => taken.isLive);
  for (let count = 0; count < 4; count++) await append(1).then(someTurns);
  expect(taken.batches).toEqual([1, 1]);
});

it('time causes a checkpoint only after the minimum number of events', async () => {
  const { append, join, clock, checkpoints } = await scene({ minCheckpointCount: 2 });
  await append(2);
  const consumer = await join();
  for (const expected of [0, 1]) {
    consumer.request(1);
    for (const { delivery } of await consumer.next()) consumer.acknowledge([delivery]);
    await someTurns();
    clock.advance(DEFAULT_GROUP_SETTINGS.checkpointMillis);
    await someTurns();
    await eventually('the checkpoints', async () => (await checkpoints()) === expected);
  }
});

it('correlation ids are spread over the consumers, each with one event at a time', async () => {
  const { append, join, status } = await scene({}, { strategy: 'by-tag', tagPrefix: '$correlationId' });
  const ids = Array.from({ length: 20 }, (_, id) => JSON.stringify({ $correlationId: `id-${id}` }));
  // The others share the key of their stream.
  for (const metadata of [...ids, '', '{}', 'no JSON']) await append(2, metadata);
  const both = [await join(), await join()];
  await someTurns();
  for (const consumer of both) consumer.request(100);
  await Promise.all(both.map((consumer) => consumer.next()));
  const { consumers, inFlight } = await status();
  expect(inFlight).toBe(21);
  expect(consumers.map((consumer) => consumer.inFlight > 0)).toEqual([true, true]);
});
