// An index that is being built says when it will be ready.
import { expect, it } from 'vitest';
import { describeState } from '../../../src/domain/query/index-definition.ts';
import { defined } from '../../../src/lib/assert.ts';
import { STILL_MILLIS } from '../../../src/lib/flow/forecast.ts';
import { RUN_SHAPE } from '../../../src/storage/indexes/index-builder.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { ANY, proposed, transaction } from '../../support/events.ts';
import { openIndexedNode } from '../../support/indexes/indexed-node.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const { signal } = new AbortController();
const EVENTS = 10_000;

it('has a time left while its build advances', async () => {
  const clock = new ManualClock();
  const { state, pipeline, builder } = await openIndexedNode(new MemoryKeyValue(), { clock, shape: RUN_SHAPE });
  for (let first = 0; first < EVENTS; first += 100) {
    const events = Array.from({ length: 100 }, (_, n) => proposed(first + n, { data: Buffer.alloc(500) }));
    await pipeline.append(transaction([{ streamId: 's-1', events, expectedVersion: ANY }]), signal);
  }
  const status = async () => defined((await state.reads.indexes.statuses())[0], 'an index');
  await builder.extend(signal);
  const { end } = await status();
  clock.advance(50_000);
  await builder.extend(signal);
  expect((await status()).secondsLeft).toBe(Math.ceil((50 * (EVENTS - end)) / end));
  expect(describeState(await status(), EVENTS)).toMatch(/^building \(\d+ %, about \d+ minutes left\)$/);
  clock.advance(STILL_MILLIS);
  expect(describeState(await status(), EVENTS)).toMatch(/^building \(\d+ %\)$/);
});
