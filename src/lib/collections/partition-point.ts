/**
 * Binary search in anything that is sorted and has indexes.
 */

/**
 * Returns how many indexes below `length` satisfy `isBefore`. These indexes must come before all
 * others.
 */
export function partitionPoint(length: number, isBefore: (index: number) => boolean): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
