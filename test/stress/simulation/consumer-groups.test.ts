// Consumer groups catch up after outages with any budget, and follow seeks and stops.
import { expect, it } from 'vitest';
import { runBadDays } from '../../support/consumer-groups/bad-days.ts';
import { runs, seedsFor } from '../../support/runs.ts';

it.each(seedsFor(runs(25)))('a consumer group gets through bad days (TEST_SEED=%i)', async (seed) => {
  await expect(runBadDays(seed)).resolves.toBeUndefined();
});
