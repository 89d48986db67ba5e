// The index of the bundles finds what a plain list finds, also once its ring has turned many times.
import { expect, it } from 'vitest';
import { BundleIndex } from '../../../../../src/storage/state/bundles/bundle-index.ts';
import { windowOf } from '../../../../../src/storage/state/bundles/bundle.ts';
import type { BundlePlace } from '../../../../../src/storage/state/bundles/bundle.ts';
import { runs, seedsFor } from '../../../../support/runs.ts';
import { SeededRandom } from '../../../../support/seeded-random.ts';

it.each(seedsFor(runs(10)))('equals a list, with seed %i', (seed) => {
  const random = new SeededRandom(seed);
  const index = new BundleIndex(random.between(1, 40));
  let list: BundlePlace[] = [];
  for (let offset = 2 ** 40; offset < 2 ** 40 + 1_000; offset += 1) {
    const [streamNumber, firstRevision] = [2 ** 33 * random.below(8), random.below(400)];
    const window = windowOf(firstRevision);
    const same = list.filter((one) => one.streamNumber === streamNumber && windowOf(one.firstRevision) === window);
    expect(index.find(streamNumber, window)).toEqual(same.at(-1) ?? null);
    if (random.chance(0.1)) {
      expect(index.remove(streamNumber, window)).toEqual(same.toReversed());
      list = list.filter((one) => !same.includes(one));
    }
    if (index.size === index.capacity) {
      const below = offset - random.below(index.capacity);
      index.dropBelow(below);
      list = list.filter((one) => one.offset >= below);
    }
    const place = { streamNumber, firstRevision, offset, count: random.between(1, 9), storedBytes: 1, bytes: 2 };
    index.add(place);
    list.push(place);
  }
  expect([...index.places()]).toEqual(list);
});
