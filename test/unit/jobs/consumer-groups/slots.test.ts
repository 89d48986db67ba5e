// Streams are spread evenly over consumers, and only as many move as are needed.
import { describe, expect, it } from 'vitest';
import { slotOf, HashSlots } from '../../../../src/jobs/consumer-groups/dispatch/slots.ts';

const SLOTS = 4096;
const owners = (slots: HashSlots): (number | null)[] => Array.from({ length: SLOTS }, (_, slot) => slots.ownerOf(slot));

function countsOf(list: readonly (number | null)[]): number[] {
  const counts = new Map<number | null, number>();
  for (const owner of list) counts.set(owner, (counts.get(owner) ?? 0) + 1);
  return [...counts.values()];
}

describe('slots', () => {
  it('are spread evenly, and move only as consumers come and go', () => {
    const slots = new HashSlots();
    let before = owners(slots);
    expect(new Set(before)).toEqual(new Set([null]));
    for (const consumers of [[1], [1, 2], [1, 2, 3], [1, 2, 3, 4, 5, 6, 7], [1, 3, 4, 5, 6, 7], [3, 7], [9]]) {
      slots.assign(consumers);
      const after = owners(slots);
      const counts = countsOf(after);
      expect(counts.length).toBe(consumers.length);
      expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
      // A slot moves only from a consumer that is gone, or to one that is new.
      const known = new Set(before);
      const moved = after.filter((owner, slot) => owner !== before[slot]);
      const needed = before.filter((owner) => owner === null || !consumers.includes(owner)).length;
      const isNew = consumers.some((consumer) => !known.has(consumer));
      if (!isNew) expect(moved.length).toBe(needed);
      before = after;
    }
  });

  it('get similar names with equal probability', () => {
    const counts = new Array<number>(16).fill(0);
    for (let n = 0; n < 16_000; n++) {
      const at = slotOf(`order-${n}`) % 16;
      counts[at] = (counts[at] ?? 0) + 1;
    }
    expect(Math.min(...counts)).toBeGreaterThan(800);
  });
});
