// Real servers lose their power under load. This takes over 30 s, because each power loss needs a
// new start. The long tier has many more, and also clusters, erasures and archives.
import { describe, expect, it } from 'vitest';
import { TEST_SEED } from '../../support/runs.ts';
import { LOST_EVENTS, runTrial } from './trials.ts';

const seed = TEST_SEED;

describe.runIf(process.platform === 'linux')(`power losses, TEST_SEED=${seed}`, () => {
  it('show that a log which does not sync loses events', async () => {
    await expect(runTrial({ name: 'control', rounds: 1, seed, fileSystem: 'ext4' })).rejects.toThrow(LOST_EVENTS);
  });

  it('lose nothing if only the newer of two write-ahead logs has reached the disk', async () => {
    const { holes, acknowledged } = await runTrial({ name: 'flushing', rounds: 3, seed, fileSystem: 'ext4' });
    expect(holes).toBe(2);
    expect(acknowledged).toBeGreaterThan(0);
  });

  it('lose nothing at random moments, on XFS', async () => {
    const { powerLosses, acknowledged } = await runTrial({ name: 'single', rounds: 3, seed, fileSystem: 'xfs' });
    expect(powerLosses).toBeGreaterThanOrEqual(5);
    expect(acknowledged).toBeGreaterThan(0);
  });
});
