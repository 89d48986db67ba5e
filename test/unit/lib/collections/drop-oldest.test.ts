// Maps that remember only the newest entries.
import { expect, it } from 'vitest';
import { dropOldest } from '../../../../src/lib/collections/drop-oldest.ts';

it('keeps as many of the newest entries as are allowed', () => {
  const map = new Map([1, 2, 3, 4].map((key) => [key, key]));
  dropOldest(map, 4);
  expect([...map.keys()]).toEqual([1, 2, 3, 4]);
  map.delete(1);
  map.set(1, 1);
  dropOldest(map, 2);
  expect([...map.keys()]).toEqual([4, 1]);
});
