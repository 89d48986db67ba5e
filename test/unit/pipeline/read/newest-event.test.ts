// A stream with a maximum count is never empty, even if it grows while it is read.
import { expect, it } from 'vitest';
import { LOCAL } from '../../../../src/pipeline/read/stream-reads.ts';
import { openGroups } from '../../../support/consumer-groups/groups-in-memory.ts';

const { signal } = new AbortController();

it('the newest event is found although another one is appended after the read was planned', async () => {
  const subject = await openGroups();
  const { store, pipeline } = subject;
  await subject.limitStream('orders', { $maxCount: 1 });
  await subject.appendOrder();
  store.loadStream = () => Promise.resolve(null);
  const readStream = store.readStream.bind(store);
  store.readStream = async function* (...args) {
    await subject.appendOrder();
    await store.waitForApplied(3, signal);
    yield* readStream(...args);
  };
  const read = { streamId: 'orders', direction: 'backwards', fromRevision: null, limit: 1 } as const;
  const batches = await Array.fromAsync(pipeline.readStream({ ...read, consistency: LOCAL }, signal));
  expect(batches.map(({ lastRevision }) => lastRevision)).toEqual([1]);
});
