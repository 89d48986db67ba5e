// The judge of the soak, on both sides of each limit.
import { describe, expect, it } from 'vitest';
import { judge, LIMITS } from './judge.ts';
import type { Counts, Limit, Quantity, Sample, Sizes } from './judge.ts';

const QUANTITIES = Object.keys(LIMITS) as Quantity[];
const SIZE = 1e9;
const NOTHING: Counts = { events: 0, rememberedAppends: 0, deletions: 0, erasures: 0, changes: 0 };

function sample(quantity: Quantity, added: number, counts: Partial<Counts> = {}, minutes = 0): Sample {
  const sizes = Object.fromEntries(QUANTITIES.map((name) => [name, SIZE + (name === quantity ? added : 0)]));
  return { minutes, counts: { ...NOTHING, ...counts }, sizes: sizes as Sizes };
}

function grown(...samples: Sample[]): Quantity[] {
  return judge(samples).flatMap(({ quantity, ok }) => (ok ? [] : quantity));
}

describe.each(QUANTITIES)('%s', (quantity) => {
  const { noise, each = {}, rewrites = 0 }: Limit = LIMITS[quantity];

  it('may grow by its noise and by what the operations explain, however long they take', () => {
    for (const name of Object.keys(NOTHING) as (keyof Counts)[]) {
      const limit = noise + 1000 * ((each[name] ?? 0) + (name === 'erasures' ? rewrites * SIZE : 0));
      const early = sample(quantity, 0, { [name]: 500 });
      expect(grown(early, sample(quantity, limit, { [name]: 1500 }, 1))).toEqual([]);
      expect(grown(early, sample(quantity, limit + 1, { [name]: 1500 }, 1000))).toEqual([quantity]);
    }
  });

  it('is not decided by a single outlier', () => {
    const run = (...steps: number[]): Quantity[] => grown(...steps.map((step) => sample(quantity, step * noise)));
    expect(run(-9, 0, 0, 0, 0, 0, 0, 0, 9)).toEqual([]);
    expect(run(9, 0, 0, 1, 1, 1, 2, 2, 0)).toEqual([quantity]);
  });
});

it('reports the slopes', () => {
  const slopes = judge([sample('heap', 0, { events: 10 }, 1), sample('heap', 600, { events: 110 }, 4)]);
  expect(slopes.find(({ quantity }) => quantity === 'heap')).toMatchObject({
    growth: 600,
    perMinute: 200,
    perEvent: 6,
  });
});

it('does not pass a run with a single sample', () => {
  expect(() => grown(sample('heap', 0))).toThrow('at least 2 samples');
});
