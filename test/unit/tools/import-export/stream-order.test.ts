// The check of revisions gives the same answers from memory and from its temporary file.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { StreamOrder } from '../../../../src/tools/import-export/stream-order.ts';
import { runs, TEST_SEED } from '../../../support/runs.ts';

it('finds the same revisions out of order however few streams fit into memory', async () => {
  const lines = fc.array(fc.tuple(fc.constantFrom('a', 'a\0b', 'b', 'c'), fc.nat(12)), { maxLength: 60, size: 'max' });
  const property = fc.property(lines, fc.integer({ min: 1, max: 5 }), (given, streamsMax) => {
    const order = new StreamOrder(true, streamsMax);
    const taken = new Map<string, number[]>();
    for (const [stream, revision] of given) {
      const earlier = taken.get(stream) ?? [];
      const last = earlier.at(-1) ?? -1;
      const take = (): unknown => order.take(stream, revision);
      if (revision <= last) {
        const step = earlier.includes(revision) ? 'repeats revision' : `goes back from revision ${last} to`;
        expect(take).toThrow(`${step} ${revision};`);
      } else {
        expect(take()).toBeNull();
        taken.set(stream, [...earlier, revision]);
      }
    }
    order.database.close();
  });
  console.log(`TEST_SEED=${TEST_SEED}`);
  await fc.assert(property, { seed: TEST_SEED, numRuns: runs(200) });
});
