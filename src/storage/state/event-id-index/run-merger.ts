/**
 * Merges runs of the event id index, a bounded share with each write of the state. A step merges
 * one bucket of several runs; a step's price makes all levels together keep up with the appends.
 *
 * Empty runs have no buckets, because all their events are forgotten. Any number of them is merged
 * at once, without a read.
 */
import { corruption } from '../../record/corruption.ts';
import type { KeyValueReader } from '../../key-value/key-value.ts';
import { eventIdBucketKey } from '../keys.ts';
import { checkedBucket, mergeBuckets } from './id-bucket.ts';
import { bucketBits, LEVELS, runEvents } from './index-shape.ts';
import type { IndexProgress, IndexShape } from './index-shape.ts';
import { addRuns, dropRunsBelow, rangeWith } from './run-ranges.ts';
import type { RunRange } from './run-ranges.ts';

/** Buckets merged in one write, at most. */
const STEPS_MAX = 256;
const NOTHING = new Uint8Array(0);

export interface BucketPut {
  readonly level: number;
  readonly run: number;
  readonly bucket: number;
  readonly value: Uint8Array;
}

/** The same buckets of some runs of a level. The upper ends are exclusive. */
export interface BucketRange {
  readonly level: number;
  readonly fromRun: number;
  readonly toRun: number;
  readonly fromBucket: number;
  readonly toBucket: number;
}

/** Changes that a write is going to make. */
export interface IndexDraft {
  readonly puts: BucketPut[];
  readonly deletes: Uint8Array[];
  /** The buckets that the write deletes. Nothing else may change them. */
  readonly taken: BucketRange[];
  readonly made: number[];
  readonly merged: number[];
  readonly empty: (readonly RunRange[])[];
}

/** Whether no bucket is in both. */
export function areDisjoint(a: BucketRange, b: BucketRange): boolean {
  if (a.level !== b.level || a.toRun <= b.fromRun || b.toRun <= a.fromRun) return true;
  return a.toBucket <= b.fromBucket || b.toBucket <= a.fromBucket;
}

export class RunMerger {
  readonly #reader: KeyValueReader;
  readonly #shape: IndexShape;
  /** Merging work owed for added events: {@link LEVELS} units per event. */
  #credit = 0;

  constructor(reader: KeyValueReader, shape: IndexShape) {
    this.#reader = reader;
    this.#shape = shape;
  }

  /**
   * Adds to the draft the merging that is due after `added` more events. Only runs in `written` can
   * be read; those that the draft completes are merged by a later write. So are buckets that are
   * not `free`.
   */
  async merge(
    draft: IndexDraft,
    added: number,
    written: IndexProgress,
    free: (buckets: BucketRange) => boolean,
  ): Promise<void> {
    this.#credit += added * LEVELS;
    do mergeEmptyRuns(this.#shape, draft);
    while (await this.#mergeSome(draft, written, free));
  }

  /** Merges buckets of one level. Returns whether there may be more to do. */
  async #mergeSome(
    draft: IndexDraft,
    written: IndexProgress,
    free: (buckets: BucketRange) => boolean,
  ): Promise<boolean> {
    const { made, merged } = draft;
    const parts = 2 ** this.#shape.mergeBits;
    const level = made.findIndex(
      (_, one) => one < LEVELS - 1 && (written.made[one] ?? 0) - (made[one + 1] ?? 0) * parts >= parts,
    );
    if (level === -1) {
      this.#credit = 0;
      return false;
    }
    const price = 2 ** (this.#shape.runBits + this.#shape.mergeBits - this.#shape.bucketBits);
    const buckets = 2 ** bucketBits(this.#shape, level);
    const from = merged[level] ?? 0;
    const steps = Math.min(Math.floor(this.#credit / price), STEPS_MAX, buckets - from);
    const target = made[level + 1] ?? 0;
    const fromRun = target * parts;
    const taken = { level, fromRun, toRun: fromRun + parts, fromBucket: from, toBucket: from + steps };
    if (steps === 0 || !free(taken)) return false;
    this.#credit -= steps * price;
    draft.taken.push(taken);
    await this.#mergeBuckets(draft, taken);
    merged[level] = from + steps;
    if (merged[level] < buckets) return false;
    merged[level] = 0;
    made[level + 1] = target + 1;
    draft.empty[level] = dropRunsBelow(draft.empty[level] ?? [], fromRun + parts);
    return true;
  }

  async #mergeBuckets({ puts, deletes, empty }: IndexDraft, taken: BucketRange): Promise<void> {
    const { level, fromRun, toRun, fromBucket, toBucket } = taken;
    const { mergeBits } = this.#shape;
    const parts = toRun - fromRun;
    const runs = Array.from({ length: parts }, (_, part) => fromRun + part).filter(
      (run) => rangeWith(empty[level] ?? [], run) === undefined,
    );
    const keys: Uint8Array[] = [];
    for (let bucket = fromBucket; bucket < toBucket; bucket += 1) {
      for (const run of runs) keys.push(eventIdBucketKey(level, run, bucket));
    }
    const values = await this.#reader.getMany(keys);
    for (let bucket = fromBucket; bucket < toBucket; bucket += 1) {
      const inputs = Array<Uint8Array>(parts).fill(NOTHING);
      for (const [i, run] of runs.entries()) {
        const value = values[(bucket - fromBucket) * runs.length + i] ?? null;
        if (value === null) throw missingBucket(level, run, bucket);
        inputs[run - fromRun] = checkedBucket(value);
      }
      const outputs = mergeBuckets(inputs, runEvents(this.#shape, level), bucketBits(this.#shape, level), mergeBits);
      for (const [i, value] of outputs.entries()) {
        puts.push({ level: level + 1, run: fromRun / parts, bucket: bucket * parts + i, value });
      }
    }
    for (const key of keys) deletes.push(key);
  }
}

/** The error when a bucket that must exist does not. */
export function missingBucket(level: number, run: number, bucket: number): Error {
  return corruption('event id index', `bucket ${bucket} of run ${run} of level ${level} is missing`);
}

/** On each level, merges the runs that are next in line, as long as they are empty. */
export function mergeEmptyRuns(
  shape: IndexShape,
  { made, merged, empty }: Pick<IndexDraft, 'made' | 'merged' | 'empty'>,
): void {
  const parts = 2 ** shape.mergeBits;
  for (let level = 0; level < LEVELS - 1; level += 1) {
    const target = made[level + 1] ?? 0;
    const [, to = 0] = rangeWith(empty[level] ?? [], target * parts) ?? [];
    const end = Math.floor(to / parts);
    if ((merged[level] ?? 0) > 0 || end <= target) continue;
    made[level + 1] = end;
    empty[level + 1] = addRuns(empty[level + 1] ?? [], target, end);
    empty[level] = dropRunsBelow(empty[level] ?? [], end * parts);
  }
}
