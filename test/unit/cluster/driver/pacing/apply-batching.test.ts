// A follower gathers entries for long only while nobody reads from it.
import { expect, it } from 'vitest';
import {
  AFTER_READER_MILLIS,
  ApplyBatching,
  READ_FOLLOWER_MILLIS,
} from '../../../../../src/cluster/driver/pacing/apply-batching.ts';
import { StateType } from '../../../../../src/raft/ready.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

it('a read ends the long wait of a follower, and shortens its waits for a while', () => {
  const clock = new ManualClock();
  const batching = new ApplyBatching(clock, 50, () => StateType.Follower);
  const lengthOfWait = (): number => {
    const start = clock.monotonicMillis();
    void batching.wait();
    while (batching.isWaiting) clock.advance(1);
    return clock.monotonicMillis() - start;
  };
  expect(lengthOfWait()).toBe(50);
  void batching.wait();
  batching.recordRead();
  expect(batching.isWaiting).toBe(false);
  clock.advance(AFTER_READER_MILLIS - 1);
  expect(lengthOfWait()).toBe(READ_FOLLOWER_MILLIS);
  expect(lengthOfWait()).toBe(50);
});
