/**
 * Finds the values of a chart that its line cannot show. Pure, and independent of the DOM.
 */

/**
 * Returns the indexes of the values without a neighbour, such as the latency of a single append.
 */
export function loneValues(values: ArrayLike<number | null | undefined>): number[] {
  const has = (index: number): boolean => typeof values[index] === 'number';
  return Array.from(values, (_, index) => index).filter((index) => has(index) && !has(index - 1) && !has(index + 1));
}
