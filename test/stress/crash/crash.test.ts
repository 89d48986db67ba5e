// A real server under load is killed or stopped at random moments. No acknowledged event may be
// lost.
import { describe, expect, it } from 'vitest';
import { runCrashRounds } from './crash-rounds.ts';
import { TEST_SEED } from '../../support/runs.ts';

const seed = TEST_SEED;

describe(`crash, TEST_SEED=${seed}`, () => {
  it('loses nothing to kill -9 under load', { timeout: 600_000 }, async () => {
    const { rounds, interrupted } = await runCrashRounds({ rounds: 8, seed, signal: 'SIGKILL' });
    expect(rounds).toHaveLength(8);
    // The test proves something only if the kills interrupted appends.
    expect(rounds.at(-1)?.acknowledged).toBeGreaterThan(0);
    expect(interrupted).toBeGreaterThan(0);
  });

  it('loses nothing to SIGTERM under load, and exits 0', { timeout: 600_000 }, async () => {
    const { rounds } = await runCrashRounds({ rounds: 2, seed, signal: 'SIGTERM' });
    expect(rounds.at(-1)?.acknowledged).toBeGreaterThan(0);
    expect(rounds.every(({ unapplied }) => unapplied === 0)).toBe(true);
  });
});
