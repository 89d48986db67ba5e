// The patterns of a projection's output stay few, and lose no stream.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { PATTERNS_MAX, withStreams } from '../../../../../src/jobs/projections/erasing/output-patterns.ts';

const numbered = (count: number, name: (number: number) => string) => Array.from({ length: count }, (_, n) => name(n));

it('matches every stream that was added', async () => {
  const id = fc.string({ unit: fc.constantFrom('a', 'b', '-', '😀', '😁'), minLength: 1, maxLength: 80, size: 'max' });
  const property = fc.property(fc.array(id, { maxLength: 40, size: 'max' }), (ids) => {
    const patterns = withStreams([], ids);
    expect(patterns.length).toBeLessThanOrEqual(PATTERNS_MAX);
    expect(patterns.flat().every((text) => text.isWellFormed())).toBe(true);
    expect(ids.filter((one) => !patterns.some(([start, end]) => one.startsWith(start) && one.endsWith(end)))).toEqual(
      [],
    );
  });
  await fc.assert(property);
});

it('keeps whole ids up to the limit, and merges only similar ones beyond it', () => {
  const few = numbered(PATTERNS_MAX, (n) => `card-${n}-out`);
  expect(withStreams([], few)).toEqual(few.map((id) => [id, id]));
  expect(withStreams([], ['totals', ...few])).toEqual([
    ['totals', 'totals'],
    ['card-', '-out'],
  ]);
});
