/**
 * Which random cases a run takes, and how many. CI takes all of them, and derives its seed from the
 * commit. Other runs take a fifth, so that they finish quickly.
 */
import { randomInt } from 'node:crypto';

const isThorough = process.env['THOROUGH'] === '1';

/** `count` with THOROUGH=1, otherwise a fifth of it. */
export function runs(count: number): number {
  return isThorough ? count : Math.ceil(count / 5);
}

/** The value of TEST_SEED. Null: it is not set. */
export function givenSeed(): number | null {
  const text = process.env['TEST_SEED'] ?? '';
  if (!/^\d{0,9}$/.test(text)) throw new Error(`TEST_SEED is "${text}", but must be a number of at most 9 digits`);
  return text === '' ? null : Number(text);
}

/** The seed of a test that tries new cases in each run, unless TEST_SEED repeats one. */
export function drawSeed(): number {
  return givenSeed() ?? randomInt(1, 2 ** 28);
}

/** Selects the sample of planted faults, and is the first seed of the simulations. */
export const SAMPLE_SEED = givenSeed() ?? 1;
