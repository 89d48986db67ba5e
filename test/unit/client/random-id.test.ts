// The ids that the SDK gives to events.
import { expect, it } from 'vitest';
import { randomId } from '../../../src/client/random-id.ts';

it('returns distinct UUIDs of version 4, with every digit in every random place', () => {
  const ids = Array.from({ length: 2000 }, randomId);
  const uuid = /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/u;
  expect(ids.filter((id) => !uuid.test(id))).toEqual([]);
  expect(new Set(ids).size).toBe(ids.length);
  const digitsAt = (place: number): number => new Set(ids.map((id) => id[place])).size;
  expect(Array.from({ length: 36 }, (_, place) => digitsAt(place)).filter((count) => count === 16)).toHaveLength(30);
});
