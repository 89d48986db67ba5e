/**
 * Sets of runs of one level, as ascending ranges that do not touch. The event id index uses them
 * for its empty runs, of which there may be any number.
 */

/** Runs by number: from <= run < to. */
export type RunRange = readonly [from: number, to: number];

/** The runs together with those from `from` up to, but not including, `to`, which follow them. */
export function addRuns(ranges: readonly RunRange[], from: number, to: number): readonly RunRange[] {
  const last = ranges.at(-1);
  return last?.[1] === from ? [...ranges.slice(0, -1), [last[0], to]] : [...ranges, [from, to]];
}

/** The runs without those below `run`. */
export function dropRunsBelow(ranges: readonly RunRange[], run: number): readonly RunRange[] {
  return ranges.flatMap(([from, to]) => (to <= run ? [] : [[Math.max(from, run), to] as const]));
}

/** The range that contains the run, if any. */
export function rangeWith(ranges: readonly RunRange[], run: number): RunRange | undefined {
  return ranges.find(([from, to]) => from <= run && run < to);
}
