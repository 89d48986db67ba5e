// Several leaders at once append to the log of a CQL database, over a network that loses, delays
// and repeats. Runs a range of seeds from TEST_SEED on.
import { expect, it } from 'vitest';
import { TEST_SEED } from '../../support/runs.ts';
import { simulateLog } from './cql/log-simulation.ts';
import { simulateStore } from './cql/store-simulation.ts';

it.each([
  { what: 'log', simulate: simulateLog, seeds: 200 },
  { what: 'store', simulate: simulateStore, seeds: 40 },
])('a $what in a CQL database violates no invariant', async ({ what, simulate, seeds }) => {
  const totals = { committed: 0, lost: 0, unknown: 0 };
  for (let seed = TEST_SEED; seed < TEST_SEED + seeds; seed++) {
    const run = await simulate(seed).catch((error: unknown) => {
      throw new Error(`seed ${seed} of the ${what}`, { cause: error });
    });
    totals.committed += run.committed;
    totals.lost += run.lost;
    totals.unknown += run.unknown;
  }
  console.log(`${seeds} seeds from ${TEST_SEED}`, totals);
  expect(totals.committed).toBeGreaterThan(5 * seeds);
});

it('a leader takes over although pages are merged while it loads the event ids', async () => {
  expect((await simulateStore(5_116_480)).removed).toBeGreaterThan(0);
});
