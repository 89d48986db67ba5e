// Random lives of consumer groups: order, limits, one holder for each event, and nothing lost.
import { describe, expect, it } from 'vitest';
import { DispatcherWorld } from '../../../support/consumer-groups/dispatcher-world.ts';
import { runs } from '../../../support/runs.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';

const FIRST_SEED = Number(process.env['SEED'] ?? 1);

describe('a consumer group', () => {
  it('delivers every event in order and loses none, whatever its consumers and leaders do', () => {
    let deliveries = 0;
    let postponed = 0;
    for (let seed = FIRST_SEED; seed < FIRST_SEED + runs(300); seed++) {
      const world = new DispatcherWorld(new SeededRandom(seed, 'consumer group'));
      try {
        for (let step = 0; step < 250; step++) world.step();
        world.finish();
      } catch (error) {
        throw new Error(`SEED=${seed}: ${String(error)}`, { cause: error });
      }
      deliveries += world.deliveries;
      postponed += world.postponed;
    }
    expect(deliveries).toBeGreaterThan(1000);
    expect(postponed).toBeGreaterThan(100);
  });
});
