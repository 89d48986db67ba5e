// Events that are erased while a reader or subscriber has not taken them yet: their content is not
// delivered any more.
import { describe, expect, it, onTestFinished } from 'vitest';
import { createPipeline } from '../../src/pipeline/create-pipeline.ts';
import type { ComposedPipeline } from '../../src/pipeline/create-pipeline.ts';
import type { SubscriptionMessage, SubscriptionTarget } from '../../src/pipeline/event-pipeline.ts';
import { MemoryStore } from '../support/store/memory-store.ts';
import type { RecordedEvent } from '../../src/wire/gen/graveyar/v1/event_store.ts';
import { ANY, eventId, proposed } from '../support/events.ts';
import { collectEvents, decodeBatch } from '../support/pipeline/decoded-batch.ts';

const SIGNAL = new AbortController().signal;

async function open(): Promise<ComposedPipeline> {
  const store = await MemoryStore.open();
  const pipeline = createPipeline(store);
  onTestFinished(async () => {
    await pipeline.stop();
    await store.close();
  });
  return pipeline;
}

async function append(pipeline: ComposedPipeline, ids: readonly number[], bytes = 8): Promise<void> {
  const events = ids.map((n) => proposed(n, { data: new Uint8Array(bytes).fill(1), tags: ['tagged'] }));
  await pipeline.append({ streams: [{ streamId: 's', events, expectedVersion: ANY }], condition: null }, SIGNAL);
}

async function eraseAll(pipeline: ComposedPipeline): Promise<void> {
  const events = [proposed(1000, { type: '$erasure' })];
  const erasure = { streamId: 's', ranges: null, reason: 'a test' };
  const part = { streamId: '$erasures', events, expectedVersion: ANY, erasure };
  await pipeline.append({ streams: [part], condition: null }, SIGNAL);
}

/** The next events of a subscription. */
async function nextEvents(messages: AsyncIterator<SubscriptionMessage>): Promise<readonly RecordedEvent[]> {
  for (;;) {
    const next = await messages.next();
    if (next.done === true) throw new Error('the subscription has ended');
    if (next.value.kind === 'events') return decodeBatch(next.value.batch);
  }
}

/** Subscribes to what is appended from now on. */
async function subscribe(
  pipeline: ComposedPipeline,
  target: SubscriptionTarget,
): Promise<AsyncIterator<SubscriptionMessage>> {
  const messages = pipeline.subscribe(target, SIGNAL)[Symbol.asyncIterator]();
  for (let kind = ''; kind !== 'caught-up';) {
    const { value } = (await messages.next()) as { value: SubscriptionMessage };
    kind = value.kind;
  }
  return messages;
}

describe('events that are erased before they are delivered', () => {
  it('reach a live subscriber without their content', async () => {
    const pipeline = await open();
    const messages = await subscribe(pipeline, { kind: 'stream', streamId: 's', start: { kind: 'end' } });
    await append(pipeline, [1, 2]);
    await eraseAll(pipeline);
    const events = await nextEvents(messages);
    expect(events.map(({ id, erased, data }) => [id, erased, data.length])).toEqual([
      [eventId(1), true, 0],
      [eventId(2), true, 0],
    ]);
  });

  it('do not reach a live subscriber that asked for their tags', async () => {
    const pipeline = await open();
    const filter = { kind: 'query', query: { items: [{ types: [], tags: ['tagged'] }] } } as const;
    const messages = await subscribe(pipeline, { kind: 'all', filter, start: { kind: 'end' } });
    await append(pipeline, [1]);
    await eraseAll(pipeline);
    await append(pipeline, [2]);
    expect((await nextEvents(messages)).map(({ id }) => id)).toEqual([eventId(2)]);
  });

  it('reach a slow reader without their content', async () => {
    const pipeline = await open();
    await append(pipeline, [1, 2, 3, 4], 600_000);
    const read = { streamId: 's', direction: 'forwards', fromRevision: null, limit: null } as const;
    const batches = pipeline.readStream({ ...read, consistency: { kind: 'local' } }, SIGNAL)[Symbol.asyncIterator]();
    const first = await batches.next();
    await eraseAll(pipeline);
    const rest = await collectEvents({ [Symbol.asyncIterator]: () => batches });
    expect(first.done).toBe(false);
    expect(rest.length).toBeGreaterThan(0);
    expect(rest.every(({ erased, data }) => erased && data.length === 0)).toBe(true);
  });
});

it.each(['forwards', 'backwards'] as const)(
  'a read %s by an index drops content that is erased while it looks for more',
  async (direction) => {
    const pipeline = await open();
    await append(pipeline, [1, 2]);
    await append(pipeline, [3]);
    // Rights are checked after the events were read, and before the index is asked for more.
    const hidden = (): Promise<Set<string>> => eraseAll(pipeline).then(() => new Set());
    const read = {
      direction,
      from: null,
      limit: null,
      consistency: { kind: 'local' },
      visibility: { hidden },
    } as const;
    const events = await collectEvents(
      pipeline.readAll({ ...read, filter: { kind: 'stream-prefix', prefix: 's' } }, SIGNAL),
    );
    expect(events.map(({ data }) => data.length)).toEqual([0, 0, 0]);
  },
);
