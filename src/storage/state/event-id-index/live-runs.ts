/**
 * Lists the runs that a lookup must search, given the progress of the index. While runs are being
 * merged, finished buckets are in the new run and the others still in the old runs.
 */
import { bucketBits, firstRun, LEVELS, runEvents } from './index-shape.ts';
import type { IndexProgress, IndexShape } from './index-shape.ts';
import { rangeWith } from './run-ranges.ts';

export interface LiveRun {
  readonly level: number;
  /** Its number within the level. */
  readonly run: number;
  /** Unique among the runs of all levels. */
  readonly id: number;
  /** Its first position, and the position after its last. */
  readonly first: number;
  readonly end: number;
  /** Shifting a hash's high half right by this many bits gives the bucket. */
  readonly shift: number;
  /** The buckets that the run has: fromBucket <= bucket < toBucket. */
  readonly fromBucket: number;
  readonly toBucket: number;
}

/**
 * All live runs that are not empty. For each event whose id is not forgotten, exactly one of them
 * has its bucket.
 */
export function liveRuns(shape: IndexShape, progress: IndexProgress): LiveRun[] {
  const runs: LiveRun[] = [];
  for (let level = 0; level < LEVELS; level += 1) {
    const merged = progress.merged[level] ?? 0;
    const first = firstRun(shape, progress, level);
    const buckets = 2 ** bucketBits(shape, level);
    for (let run = first; run < (progress.made[level] ?? 0); run += 1) {
      const empty = rangeWith(progress.empty[level] ?? [], run);
      if (empty !== undefined) {
        run = empty[1] - 1;
        continue;
      }
      const beingMerged = run < first + 2 ** shape.mergeBits;
      runs.push(liveRun(shape, level, run, beingMerged ? merged : 0, buckets));
    }
    if (merged > 0) {
      runs.push(liveRun(shape, level + 1, progress.made[level + 1] ?? 0, 0, merged * 2 ** shape.mergeBits));
    }
  }
  return runs;
}

/** A number that is unique among all runs. */
export function runId(level: number, run: number): number {
  return run * LEVELS + level;
}

function liveRun(shape: IndexShape, level: number, run: number, fromBucket: number, toBucket: number): LiveRun {
  const events = runEvents(shape, level);
  return {
    level,
    run,
    id: runId(level, run),
    first: run * events,
    end: (run + 1) * events,
    shift: 32 - bucketBits(shape, level),
    fromBucket,
    toBucket,
  };
}
