// The stream `$audit` is truncated behind the entries that have expired by the store's own time.
import { expect, it, onTestFinished } from 'vitest';
import type { UnversionedAppend } from '../../../../src/domain/append.ts';
import { jsonEvent } from '../../../../src/jobs/job-events.ts';
import { createPipeline } from '../../../../src/pipeline/create-pipeline.ts';
import { truncateAudit } from '../../../../src/server/access/truncate-audit.ts';
import { ANY } from '../../../support/events.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { MemoryStore } from '../../../support/store/memory-store.ts';

const { signal } = new AbortController();

it('removes only expired entries, also if the clock is ahead, and appends nothing in vain', async () => {
  const clock = new ManualClock();
  const store = await MemoryStore.open(clock);
  const pipeline = createPipeline(store, { clock });
  onTestFinished(() => pipeline.stop());
  const append = (part: UnversionedAppend) =>
    pipeline.append({ streams: [{ ...part, expectedVersion: ANY }], condition: null }, signal);
  await append({ streamId: '$$$audit', events: [jsonEvent('$metadata', { $maxAge: 3 })], change: 'set' });
  for (let entry = 0; entry < 10; entry += 1) {
    clock.jump(1000);
    await append({ streamId: '$audit', events: [jsonEvent('$audit', {})] });
  }
  await truncateAudit(store, pipeline, signal);
  clock.jump(60_000);
  await truncateAudit(store, pipeline, signal);
  expect(await store.metadata('$audit')).toMatchObject({ revision: 1, removedBelow: 6 });
});
