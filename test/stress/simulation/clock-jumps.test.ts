// Runs whole members whose clocks jump. The first thousand seeds have no jumps.
import { expect, it } from 'vitest';
import { runs, TEST_SEED } from '../../support/runs.ts';
import { wholeProfileOf } from './whole/profile.ts';
import { runWholeSeed } from './whole/simulation.ts';

async function runFrom(first: number, count: number): Promise<void> {
  for (let [seed, left] = [first, count]; left > 0; seed += 1) {
    if (!wholeProfileOf(seed).hasClockJumps) continue;
    const { violation } = await runWholeSeed({ seed });
    expect(violation, `npm run simulate -- --nodes whole --seeds ${seed}`).toBeNull();
    left -= 1;
  }
}

it('one wrong clock does no lasting harm in the first seeds', () => runFrom(1, 6));

it(`one wrong clock does no harm from seed ${2000 + TEST_SEED} on`, () => runFrom(2000 + TEST_SEED, runs(10)));
