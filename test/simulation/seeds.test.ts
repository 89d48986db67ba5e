// Runs the first seeds for a bounded time. `npm run simulate -- --seeds A..B` runs more. A failure
// names the command that repeats it.
import { describe, expect, it } from 'vitest';

import { runCampaign } from './campaign/campaign.ts';
import { runSeed } from './core/simulation.ts';

/** No seed starts after `budgetMillis`, so a slow machine runs fewer seeds. */
const CAMPAIGNS = [
  { nodes: 'core', seeds: 400, chunk: 20, budgetMillis: 75_000, committedPerSeed: 10 },
  { nodes: 'whole', seeds: 120, chunk: 10, budgetMillis: 30_000, committedPerSeed: 5 },
] as const;

describe('simulated clusters', () => {
  it.each(CAMPAIGNS)(
    'of $nodes nodes violate no invariant',
    { timeout: 300_000 },
    async ({ nodes, seeds: last, chunk, budgetMillis, committedPerSeed }) => {
      const started = performance.now();
      let seeds = 0;
      let committed = 0;
      for (let from = 1; from <= last && performance.now() - started < budgetMillis; from += chunk) {
        const to = Math.min(from + chunk - 1, last);
        const report = await runCampaign({ nodes, from, to, eventsMax: null, twice: chunk, failures: 1 });
        const [failure] = report.failures;
        const replay =
          failure && `npm run simulate -- --nodes ${nodes} --seeds ${failure.seed} --events ${failure.events}`;
        expect(failure?.message, replay ?? '').toBeUndefined();
        seeds += report.seeds;
        committed += report.committed;
      }
      console.log(`${seeds} seeds of ${nodes} nodes, ${committed} commits`);
      expect(seeds).toBeGreaterThanOrEqual(chunk);
      // The clusters elect leaders and commit under faults.
      expect(committed).toBeGreaterThan(committedPerSeed * seeds);
    },
  );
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

  it('stops after the given number of events', async () => {
    const { events } = await runSeed({ seed: 11, eventsMax: 300 });
    expect(events).toBe(300);
  });
});
