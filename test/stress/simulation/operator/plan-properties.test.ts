// The plan in a simulated world. Whatever fails, in whatever order, the plan never breaks a law
// (test/stress/simulation/operator/laws.ts). When the failures end, it brings the cluster to the
// state in the spec. TEST_SEED selects the lives, and PLAN_RUNS sets their number.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runs, TEST_SEED } from '../../../support/runs.ts';
import type { Round } from './life.ts';
import type { Story } from './story.ts';
import { KEPT_VOLUMES, live, stories } from './story.ts';

const options = { numRuns: Number(process.env['PLAN_RUNS'] ?? runs(300)), seed: TEST_SEED };
const quiet: Round = { what: 'nothing', pick: 0, mishap: 'none', deaf: 0, stale: [0, 0, 0, 0] };

describe('the plan, whatever fails,', () => {
  it.each<readonly [string, fc.Arbitrary<Story>]>([
    ['with fresh observations', stories('fresh')],
    ['with stale observations', stories('stale')],
    ['while kept volumes are hidden', KEPT_VOLUMES],
  ])('breaks no law, and the cluster converges, %s', { timeout: 2_000 * options.numRuns }, async (_, anyStory) => {
    await fc.assert(
      fc.property(anyStory, (story) => {
        expect(live(story)).toBeGreaterThan(0);
      }),
      options,
    );
  });
});

it('a scale-down keeps its majority although the cache still hides the deletion of a claim', () => {
  const rounds: Round[] = [
    ...Array.from({ length: 3 }, () => quiet),
    { ...quiet, what: 'delete-claim-by-hand', pick: 17 },
    { ...quiet, deaf: 10, stale: [0, 0, 0, 1] },
    { ...quiet, what: 'evict', pick: 23, stale: [0, 3, 0, 0] },
    ...Array.from({ length: 10 }, () => quiet),
  ];
  expect(live({ seed: 0, replicas: 1, earlier: 'all', members: 3, rounds })).toBeGreaterThan(0);
});

it('a rollout repairs broken members although the claim of an updated one is being deleted', () => {
  const rounds: Round[] = [
    { ...quiet, what: 'isolate-template' },
    ...Array.from({ length: 4 }, () => quiet),
    { ...quiet, what: 'mend-template' },
    ...Array.from({ length: 3 }, () => quiet),
    { ...quiet, what: 'delete-claim-by-hand', pick: 4 },
    quiet,
  ];
  expect(live({ seed: 0, replicas: 1, earlier: 'all', members: 5, rounds })).toBeGreaterThan(0);
});
