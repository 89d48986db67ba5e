/**
 * How many random cases a property is tested with. A whole run takes all of them; a run with a
 * filter only a fifth, so the unit tests finish within seconds.
 */

const isThorough = process.env['THOROUGH'] === '1';

/** `count` with THOROUGH=1, otherwise a fifth of it. */
export function runs(count: number): number {
  return isThorough ? count : Math.ceil(count / 5);
}
