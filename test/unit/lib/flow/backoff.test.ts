// Delays between retries.
import { describe, expect, it } from 'vitest';
import { Backoff, backoffMillis } from '../../../../src/lib/flow/backoff.ts';

const range = { first: 100, longest: 1_000 };

describe('a backoff', () => {
  it('doubles from the first delay to the longest, and randomizes the second half of each', () => {
    const spans = [1, 2, 3, 4, 5, 1_000_000].map((failures) => [
      backoffMillis(range, failures, 0),
      backoffMillis(range, failures, 1),
    ]);
    expect(spans).toEqual([
      [50, 100],
      [100, 200],
      [200, 400],
      [400, 800],
      [500, 1_000],
      [500, 1_000],
    ]);
  });

  it('restarts after a success', () => {
    const backoff = new Backoff(range);
    for (let failures = 0; failures < 5; failures++) backoff.next();
    expect(backoff.next()).toBeGreaterThanOrEqual(500);
    backoff.reset();
    expect(backoff.next()).toBeLessThanOrEqual(100);
  });
});
