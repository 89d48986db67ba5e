// What an index reads when it catches up with appends that are too large for a page.
import { expect, it } from 'vitest';
import { KiB, MiB } from '../../../src/lib/sizes.ts';
import { pagesFrom } from '../../../src/storage/indexes/page-feed.ts';
import { ANY, proposed, transaction } from '../../support/events.ts';
import { openIndexedNode } from '../../support/indexes/indexed-node.ts';
import { CountingKeyValue } from '../../support/store/counting-key-value.ts';

const { signal } = new AbortController();

async function nodeWith(appends: number, bytes: number) {
  const keyValue = new CountingKeyValue();
  const node = await openIndexedNode(keyValue);
  for (let id = 1; id <= appends; id++) {
    const events = [proposed(id, { data: Buffer.alloc(bytes) })];
    await node.pipeline.append(transaction([{ streamId: 'order-1', events, expectedVersion: ANY }]), signal);
  }
  keyValue.entries = 0;
  return { ...node, keyValue };
}

it('reads a few entries for each large append', async () => {
  const { builder, keyValue, state } = await nodeWith(128, 33 * KiB);
  while (await builder.extend(signal));
  expect(state.reads.indexes.list.map(({ end }) => end)).toEqual([128, 128, 128]);
  expect(keyValue.entries / 128).toBeLessThan(6);
});

it('ends a step with the large append that brings it to 1 MiB', async () => {
  const { state } = await nodeWith(3, MiB / 2);
  const pages = await pagesFrom(state.reclaimable.view(), 0);
  expect(pages.map(({ position }) => position)).toEqual([0, 1]);
});
