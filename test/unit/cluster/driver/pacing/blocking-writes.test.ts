// Only small writes to a disk that was lately fast block the main thread, and only without peers.
import { expect, it } from 'vitest';
import {
  AFTER_SLOW_MILLIS,
  BLOCKING_BYTES_MAX,
  BlockingWrites,
  FAST_MILLIS,
  SLOW_MILLIS,
} from '../../../../../src/cluster/driver/pacing/blocking-writes.ts';
import { yieldToEventLoop } from '../../../../../src/lib/clock.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

function afterWrites(count: number, millis: number, isSoleMember = true) {
  const clock = new ManualClock();
  const writes = new BlockingWrites(clock, () => isSoleMember, yieldToEventLoop);
  for (let i = 0; i < count; i++) writes.recordWrite(millis);
  return { clock, writes };
}

it.each<[string, boolean, number, number, number]>([
  ['the largest small write', true, 100, 0.9 * FAST_MILLIS, BLOCKING_BYTES_MAX],
  ['a larger write', false, 100, 0, BLOCKING_BYTES_MAX + 1],
  ['a write to a slow disk', false, 100, FAST_MILLIS, 1],
  ['a write to a disk with too few samples', false, 5, 0, 1],
])('%s blocks: %s', (_, blocks, count, millis, bytes) => {
  expect(afterWrites(count, millis).writes.tryAcquire(bytes)).toBe(blocks);
});

it('never blocks a member with peers', () => {
  expect(afterWrites(100, 0, false).writes.tryAcquire(1)).toBe(false);
});

it('blocks once in each turn of the event loop', async () => {
  const { writes } = afterWrites(100, 0);
  expect([writes.tryAcquire(1), writes.tryAcquire(1)]).toEqual([true, false]);
  await yieldToEventLoop();
  expect(writes.tryAcquire(1)).toBe(true);
});

it('does not block for a while after one very slow write, however fast the next ones are', () => {
  const { clock, writes } = afterWrites(1, SLOW_MILLIS);
  for (let i = 0; i < 100; i++) writes.recordWrite(0);
  clock.advance(AFTER_SLOW_MILLIS - 1);
  expect(writes.tryAcquire(1)).toBe(false);
  clock.advance(1);
  expect(writes.tryAcquire(1)).toBe(true);
});
