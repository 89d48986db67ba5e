// A rate is never exceeded for long, and a large request is possible.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { TokenBucket } from '../../../../src/lib/flow/token-bucket.ts';
import { runs } from '../../../support/runs.ts';

it('gives the tokens of one second at once, and then the rate', () => {
  const bucket = new TokenBucket(10, 0);
  const takeAt = (now: number): number => {
    const wait = bucket.wait(now);
    if (wait === 0) bucket.take(1);
    return wait;
  };
  for (let i = 0; i < 10; i++) expect(takeAt(0)).toBe(0);
  expect(takeAt(0)).toBeGreaterThan(0);
  const wait = takeAt(0);
  expect(takeAt(wait)).toBe(0);
  expect(takeAt(wait)).toBeGreaterThan(0);
});

it('lets a request through that is larger than the bucket, and makes the next ones wait for it', () => {
  const bucket = new TokenBucket(100, 0);
  expect(bucket.wait(0)).toBe(0);
  bucket.take(1_000);
  const wait = bucket.wait(0);
  expect(wait).toBe(9_001);
  expect(bucket.wait(wait - 2)).toBeGreaterThan(0);
  expect(bucket.wait(wait)).toBe(0);
});

it('never gives more than the rate, one second and one request, and its hint is never too short', async () => {
  const steps = fc.array(fc.tuple(fc.nat(3_000), fc.integer({ min: 1, max: 50 })), { maxLength: 100 });
  const rounded: [number, number][] = [
    [0, 4],
    [264, 7],
    [0, 39],
    [2666, 43],
    [1185, 1],
  ];
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 40 }), steps, (rate, all) => {
      const bucket = new TokenBucket(rate, 0);
      let [now, taken] = [0, 0];
      for (const [pause, tokens] of all) {
        now += pause;
        now += bucket.wait(now);
        expect(bucket.wait(now)).toBe(0);
        bucket.take(tokens);
        taken += tokens;
        expect(taken - tokens).toBeLessThanOrEqual(rate + (now * rate) / 1000 + 1e-6);
      }
    }),
    { numRuns: runs(200), examples: [[15, rounded]] },
  );
});
