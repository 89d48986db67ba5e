// Large appends wait for RocksDB's compaction, but not for ever.
import { expect, it } from 'vitest';
import { LEVEL_0_FILES_MAX, untilCompacted, WAIT_MILLIS } from '../../../../src/server/resources/compaction-wait.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const STEP_MILLIS = 100;

/** How long the wait takes if level 0 has `filesAt(millis)` files. */
async function waited(filesAt: (millis: number) => number): Promise<number> {
  const clock = new ManualClock();
  let millis = 0;
  const gauges = () => Promise.resolve(new Map([['rocksdb_level0_files', filesAt(millis)]]));
  const ended = untilCompacted({ gauges }, clock).then(() => true);
  while (!(await Promise.race([ended, new Promise<boolean>((resolve) => setImmediate(resolve, false))]))) {
    millis += STEP_MILLIS;
    clock.advance(STEP_MILLIS);
  }
  return millis;
}

it('does not wait while level 0 has room', async () => {
  expect(await waited(() => LEVEL_0_FILES_MAX - 1)).toBe(0);
});

it('waits until a compaction has made room', async () => {
  expect(await waited((millis) => (millis < 500 ? LEVEL_0_FILES_MAX : 0))).toBe(500);
});

it('gives up when no compaction ends', async () => {
  expect(await waited(() => LEVEL_0_FILES_MAX)).toBe(WAIT_MILLIS);
});
