// Runs a range of seeds from TEST_SEED on. `npm run simulate -- --seeds A..B` runs more. A failure
// names the command that repeats it.
import { describe, expect, it } from 'vitest';

import { TEST_SEED } from '../../support/runs.ts';
import { runCampaign } from './campaign/campaign.ts';
import { runSeed } from './core/simulation.ts';
import { livenessProfileOf } from './liveness/profile.ts';

const CAMPAIGNS = [
  { nodes: 'core', count: 200, committedPerSeed: 10 },
  { nodes: 'whole', count: 30, committedPerSeed: 5 },
] as const;

describe(`simulated clusters from seed ${TEST_SEED}`, () => {
  it.each(CAMPAIGNS)('of $nodes nodes violate no invariant', async ({ nodes, count, committedPerSeed }) => {
    const to = TEST_SEED + count - 1;
    const report = await runCampaign({ nodes, from: TEST_SEED, to, eventsMax: null, twice: 10, failures: 1 });
    const [failure] = report.failures;
    const replay = failure && `npm run simulate -- --nodes ${nodes} --seeds ${failure.seed} --events ${failure.events}`;
    expect(failure?.message, replay ?? '').toBeUndefined();
    expect(report.seeds).toBe(count);
    // The clusters elect leaders and commit under faults.
    expect(report.committed).toBeGreaterThan(committedPerSeed * count);
  });
});

// The seeds are fixed, because elections are random: any bound on pauses has rare exceptions.
describe('a healthy majority', () => {
  // In the last seed, the leader reaches two of four followers, and the log of one of them hangs.
  const cases = [1, 2, 3, 4, 7, 11, 18, 19, 249_153_133].map((seed) => ({
    seed,
    trial: livenessProfileOf(seed).trial,
  }));

  it.each(cases)('keeps serving in seed $seed, $trial', async ({ seed }) => {
    const twice = seed === 2 ? 1 : 0;
    const report = await runCampaign({ nodes: 'liveness', from: seed, to: seed, eventsMax: null, twice, failures: 1 });
    expect(report.failures, `npm run simulate -- --nodes liveness --seeds ${seed}`).toEqual([]);
    expect(report.committed).toBeGreaterThan(10);
  });
});

describe('a seed', () => {
  it('determines its run', async () => {
    for (const seed of [11, 12, 13]) {
      const [first, second] = [await runSeed({ seed }), await runSeed({ seed, keepLines: 10 })];
      expect(second.hash).toBe(first.hash);
      expect(second.events).toBe(first.events);
    }
    const [one, other] = [await runSeed({ seed: 11 }), await runSeed({ seed: 12 })];
    expect(other.hash).not.toBe(one.hash);
  });

  it('keeps a leader paused that was paused just before the recovery', async () => {
    const seed = 54_536_566;
    const { failures } = await runCampaign({
      nodes: 'core',
      from: seed,
      to: seed,
      eventsMax: null,
      twice: 10,
      failures: 1,
    });
    expect(failures).toEqual([]);
  });

  it('stops after the given number of events', async () => {
    const { events } = await runSeed({ seed: 11, eventsMax: 300 });
    expect(events).toBe(300);
  });
});
