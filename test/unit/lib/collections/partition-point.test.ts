// Binary search finds every boundary, including both ends.
import { expect, it } from 'vitest';
import { partitionPoint } from '../../../../src/lib/collections/partition-point.ts';

it('finds each boundary of each length, and asks only for indexes that exist', () => {
  for (let length = 0; length <= 9; length++) {
    for (let boundary = 0; boundary <= length; boundary++) {
      const found = partitionPoint(length, (index) => {
        expect(index).toBeLessThan(length);
        return index < boundary;
      });
      expect(found).toBe(boundary);
    }
  }
});
