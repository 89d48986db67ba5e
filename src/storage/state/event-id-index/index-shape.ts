/**
 * The shape of an event id index and its progress: which runs exist and how far they are merged.
 * Stored in one entry of the state; layout in src/storage/FORMAT.md.
 *
 * A run of level 0 holds the events of 2^runBits consecutive positions, starting at a multiple of
 * 2^runBits. A run of level n + 1 is merged from 2^mergeBits runs of level n. The first bits of the
 * hash divide a run into buckets: 2^bucketBits at level 0, and 2^mergeBits times as many at each
 * further level. A bucket of a merged run therefore comes from one bucket of each of its parts.
 */
import { assert } from '../../../lib/assert.ts';
import { readU64, writeU64 } from '../../../lib/big-endian.ts';
import { corruption } from '../../record/corruption.ts';
import type { RunRange } from './run-ranges.ts';

export interface IndexShape {
  readonly runBits: number;
  readonly bucketBits: number;
  readonly mergeBits: number;
}

/** 65,536 events per run, 256 per bucket; 4 runs are merged into one. */
export const DEFAULT_SHAPE: IndexShape = { runBits: 16, bucketBits: 8, mergeBits: 2 };
/**
 * With so many levels, the places of a run's events and the numbers of its buckets fit into 32
 * bits: the largest runs have 2^32 events.
 */
export const LEVELS = 9;

/** How far an index is built. */
export interface IndexProgress {
  /**
   * For each level, the number of runs ever completed. The first of them are already merged into
   * the next level.
   */
  readonly made: readonly number[];
  /**
   * For each level except the last, the number of buckets already merged from the runs being
   * merged. These buckets are deleted.
   */
  readonly merged: readonly number[];
  /**
   * For each level, the empty runs that are not merged yet. They have no buckets, because all their
   * events are forgotten.
   */
  readonly empty: readonly (readonly RunRange[])[];
}

export const NOTHING_INDEXED: IndexProgress = {
  made: Array<number>(LEVELS).fill(0),
  merged: Array<number>(LEVELS).fill(0),
  empty: Array<readonly RunRange[]>(LEVELS).fill([]),
};

/** Number of events in a run. */
export function runEvents(shape: IndexShape, level: number): number {
  return 2 ** (shape.runBits + level * shape.mergeBits);
}

/** How many of the first bits of a hash select the bucket. */
export function bucketBits(shape: IndexShape, level: number): number {
  return shape.bucketBits + level * shape.mergeBits;
}

/** The number of the first run of a level that is not completely merged. */
export function firstRun(shape: IndexShape, progress: IndexProgress, level: number): number {
  return (progress.made[level + 1] ?? 0) * 2 ** shape.mergeBits;
}

/** Whether the level has enough unmerged runs for a run of the next level. */
function canMerge(shape: IndexShape, progress: IndexProgress, level: number): boolean {
  const waiting = (progress.made[level] ?? 0) - firstRun(shape, progress, level);
  return level < LEVELS - 1 && waiting >= 2 ** shape.mergeBits;
}

const HEADER = 3;
const COUNTS_END = HEADER + 16 * LEVELS;
/** Level (1), first run, and the run after the last (8 each). */
const RANGE_BYTES = 17;

/** Encodes the value of the entry. */
export function encodeProgress(shape: IndexShape, { made, merged, empty }: IndexProgress): Uint8Array {
  const ranges = empty.flatMap((ofLevel, level) => ofLevel.map(([from, to]) => ({ level, from, to })));
  const value = new Uint8Array(COUNTS_END + RANGE_BYTES * ranges.length);
  value.set([shape.runBits, shape.bucketBits, shape.mergeBits]);
  for (let level = 0; level < LEVELS; level += 1) {
    writeU64(value, HEADER + 16 * level, made[level] ?? 0);
    writeU64(value, HEADER + 16 * level + 8, merged[level] ?? 0);
  }
  for (const [i, { level, from, to }] of ranges.entries()) {
    const at = COUNTS_END + RANGE_BYTES * i;
    value[at] = level;
    writeU64(value, at + 1, from);
    writeU64(value, at + 9, to);
  }
  return value;
}

/** Decodes the value of the entry. Throws STORAGE_CORRUPT. */
export function decodeProgress(value: Uint8Array): { readonly shape: IndexShape; readonly progress: IndexProgress } {
  if (value.length < COUNTS_END || (value.length - COUNTS_END) % RANGE_BYTES !== 0)
    throw corrupt(`its progress entry has ${value.length} bytes`);
  const [runs = 0, buckets = 0, merges = 0] = value;
  const shape = { runBits: runs, bucketBits: buckets, mergeBits: merges };
  if (!isPossible(shape)) throw corrupt(`its shape (${runs}, ${buckets}, ${merges}) is impossible`);
  const made: number[] = [];
  const merged: number[] = [];
  for (let at = HEADER; at < COUNTS_END; at += 16) {
    made.push(readU64(value, at));
    merged.push(readU64(value, at + 8));
  }
  const progress = { made, merged, empty: decodeEmptyRuns(value) };
  checkProgress(shape, progress);
  return { shape, progress };
}

function checkProgress(shape: IndexShape, progress: IndexProgress): void {
  const { made, merged } = progress;
  for (let level = 0; level < LEVELS; level += 1) {
    const waiting = (made[level] ?? 0) - firstRun(shape, progress, level);
    const buckets = merged[level] ?? 0;
    const fits = buckets === 0 || (canMerge(shape, progress, level) && buckets < 2 ** bucketBits(shape, level));
    // `!(waiting >= 0)` also catches NaN.
    if (!(waiting >= 0) || !fits) throw corrupt(`the run counts of level ${level} contradict each other`);
    let end = firstRun(shape, progress, level);
    for (const [from, to] of progress.empty[level] ?? []) {
      const isNext = from >= end && from < to && to <= (made[level] ?? 0);
      if (!isNext) throw corrupt(`the runs ${from} to ${to - 1} of level ${level} cannot be empty`);
      end = to;
    }
  }
}

function decodeEmptyRuns(value: Uint8Array): readonly (readonly RunRange[])[] {
  const empty = Array.from({ length: LEVELS }, (): RunRange[] => []);
  for (let at = COUNTS_END; at < value.length; at += RANGE_BYTES) {
    const ofLevel = empty[value[at] ?? LEVELS];
    if (ofLevel === undefined) throw corrupt(`it has no level ${value[at] ?? LEVELS}`);
    ofLevel.push([readU64(value, at + 1), readU64(value, at + 9)]);
  }
  return empty;
}

/** Ends the process if the shape of a new index is impossible. */
export function assertPossible(shape: IndexShape): void {
  assert(isPossible(shape), () => `the index shape ${JSON.stringify(shape)} is impossible`);
}

function isPossible({ runBits, bucketBits, mergeBits }: IndexShape): boolean {
  const most = (LEVELS - 1) * mergeBits;
  return bucketBits >= 1 && mergeBits >= 1 && runBits >= bucketBits && runBits + most <= 32;
}

function corrupt(reason: string): Error {
  return corruption('event id index', reason);
}
