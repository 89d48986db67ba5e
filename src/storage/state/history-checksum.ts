/**
 * A running checksum of the applied events, which lets members detect that their histories differ
 * without comparing events.
 *
 * It is the sum, modulo 2^32, of the CRC-32 of each group of records. Because it is a sum and not a
 * chain, two members that started at different positions can still compare what they have applied
 * since their first comparison. Every record contains its position, so equal sums over the same
 * positions mean equal records, except for one chance in 2^32.
 *
 * Invariant: all samples start from the same position.
 */
import { partitionPoint } from '../../lib/collections/partition-point.ts';
import { checksumOfFixedFrom } from '../record/checksum.ts';
import { GROUP_HEADER_BYTES } from '../record/group.ts';

/** The checksum of the groups applied from position `from` up to, not including, position `end`. */
export interface HistorySum {
  readonly from: number;
  readonly end: number;
  /** An unsigned 32-bit integer. */
  readonly sum: number;
}

/**
 * At most this many samples are kept, one per group. Members that apply at the same pace are at
 * most this many groups apart.
 */
const SAMPLES_MAX = 4096;

export class HistoryChecksum {
  #from: number;
  #end: number;
  #sum: number;
  /** The end positions and sums of the newest groups, in a ring buffer. */
  readonly #ends = new Float64Array(SAMPLES_MAX);
  readonly #sums = new Uint32Array(SAMPLES_MAX);
  /** Number of samples since the sum last restarted. */
  #samples = 0;

  /** Continues from the checksum that an earlier process stored. */
  constructor({ from, end, sum }: HistorySum) {
    this.#from = from;
    this.#end = end;
    this.#sum = sum;
    this.#sample();
  }

  /** The checksum of everything added so far. */
  get current(): HistorySum {
    return { from: this.#from, end: this.#end, sum: this.#sum };
  }

  /**
   * Adds the bytes of a group that was applied as it is in the log. `end` is the position after its
   * last event.
   */
  add(group: Uint8Array, end: number): void {
    this.#sum = (this.#sum + checksumOfFixedFrom(group, GROUP_HEADER_BYTES)) >>> 0;
    this.#end = end;
    this.#sample();
  }

  /** Starts again at `end`, because the records before it were not grouped as in the log. */
  restart(end: number): void {
    this.#from = end;
    this.#end = end;
    this.#sum = 0;
    this.#samples = 0;
    this.#sample();
  }

  /** The checksum up to `end`. Null if no group ends there or its sample was overwritten. */
  at(end: number): HistorySum | null {
    const oldest = Math.max(0, this.#samples - SAMPLES_MAX);
    const isBefore = (at: number): boolean => (this.#ends[(oldest + at) % SAMPLES_MAX] ?? 0) < end;
    const slot = (oldest + partitionPoint(this.#samples - 1 - oldest, isBefore)) % SAMPLES_MAX;
    return this.#ends[slot] === end ? { from: this.#from, end, sum: this.#sums[slot] ?? 0 } : null;
  }

  #sample(): void {
    const slot = this.#samples % SAMPLES_MAX;
    this.#ends[slot] = this.#end;
    this.#sums[slot] = this.#sum;
    this.#samples += 1;
  }
}
