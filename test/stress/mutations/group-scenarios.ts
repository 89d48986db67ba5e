/**
 * Random runs of a consumer group's dispatcher, for faults that are planted in it.
 */
import { DispatcherWorld } from '../../support/consumer-groups/dispatcher-world.ts';
import { SeededRandom } from '../../support/seeded-random.ts';

const SEEDS = 150;
const STEPS = 250;

/** Throws when an event is lost, or delivered in the wrong order or to two consumers. */
export function groupsKeepPromises(): void {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const world = new DispatcherWorld(new SeededRandom(seed, 'consumer group'));
    for (let step = 0; step < STEPS; step++) world.step();
    world.finish();
  }
}
