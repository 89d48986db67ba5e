/**
 * Summarizes the rounds of a benchmark so that a disturbed round does not change the result.
 */

/** NaN without numbers. */
export function median(numbers: readonly number[] = []): number {
  return numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)] ?? NaN;
}

/** The median of the ratios within each round. */
export function medianRatio(rates: readonly number[], base: readonly number[]): number {
  return Number(median(rates.map((rate, round) => rate / (base[round] ?? NaN))).toFixed(3));
}
