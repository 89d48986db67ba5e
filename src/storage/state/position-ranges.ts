/**
 * Sets of positions, as ascending ranges that do not overlap. Pure.
 */
import { mergeRanges } from '../../domain/removal/erasure.ts';

/** Positions: from <= position < to. */
export type PositionRange = readonly [from: number, to: number];
export type PositionRanges = readonly PositionRange[];

export const ALL_POSITIONS: PositionRange = [0, Number.MAX_SAFE_INTEGER];

/** Returns at most `countMax` ranges that cover the given ones. It closes the smallest gaps. */
export function covering(ranges: readonly PositionRange[], countMax: number): PositionRanges {
  const merged = mergeRanges(ranges, 0);
  if (merged.length <= countMax) return merged;
  const gaps = merged.slice(1).map(([from], i): PositionRange => [merged[i]?.[1] ?? 0, from]);
  gaps.sort((a, b) => a[1] - a[0] - (b[1] - b[0]));
  return mergeRanges([...merged, ...gaps.slice(0, merged.length - countMax)], 0);
}

/** Returns the positions that are in both sets. */
export function intersection(a: PositionRanges, b: PositionRanges): PositionRanges {
  const both: PositionRange[] = [];
  for (let i = 0, j = 0; ;) {
    const [left, right] = [a[i], b[j]];
    if (left === undefined || right === undefined) return both;
    const [from, to] = [Math.max(left[0], right[0]), Math.min(left[1], right[1])];
    if (from < to) both.push([from, to]);
    if (left[1] < right[1]) i += 1;
    else j += 1;
  }
}

/** Returns the positions of `a` that `b` lacks. */
export function difference(a: PositionRanges, b: PositionRanges): PositionRanges {
  const starts = [0, ...b.map(([, to]) => to)];
  const outside = starts.map((from, i): PositionRange => [from, b[i]?.[0] ?? Infinity]);
  return intersection(a, outside);
}
