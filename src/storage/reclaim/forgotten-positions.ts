/**
 * A set of positions of forgotten events. It takes one bit for each position, and next to nothing
 * for long ranges. When the set is full ({@link ForgottenPositions.isFull}), its owner must use and
 * clear it. So runs of the event id index with more than about 500 million events shrink only where
 * long ranges are forgotten.
 */
import { mergeRanges } from '../../domain/removal/erasure.ts';
import { partitionPoint } from '../../lib/collections/partition-point.ts';

/** Positions in a piece. Pieces whose events are all forgotten take no bits. */
const PIECE = 65_536;
/** 16 MiB of bits, for 134 million positions. */
const PIECES_MAX = 2048;

export class ForgottenPositions {
  readonly #bits = new Map<number, Uint8Array>();
  /** Ranges of whole pieces, ascending: from <= piece < to. */
  #whole: readonly (readonly [from: number, to: number])[] = [];
  #first = Infinity;
  #end = 0;

  /** All positions added are at or above this one. */
  get first(): number {
    return this.#first;
  }

  /** All positions added are below this one. */
  get end(): number {
    return this.#end;
  }

  get isFull(): boolean {
    return this.#bits.size + this.#whole.length >= PIECES_MAX;
  }

  add(first: number, count: number): void {
    const end = first + count;
    this.#first = Math.min(this.#first, first);
    this.#end = Math.max(this.#end, end);
    const from = Math.ceil(first / PIECE);
    const to = Math.floor(end / PIECE);
    if (from >= to) {
      this.#setBits(first, end);
      return;
    }
    this.#setBits(first, from * PIECE);
    this.#whole = mergeRanges([...this.#whole, [from, to]], 0);
    this.#setBits(to * PIECE, end);
  }

  has(position: number): boolean {
    const piece = Math.floor(position / PIECE);
    const bits = this.#bits.get(piece);
    const place = position % PIECE;
    return ((bits?.[place >>> 3] ?? 0) & (1 << (place & 7))) !== 0 || this.#isWhole(piece);
  }

  /** Counts the positions at from <= position < to, and perhaps up to 7 on either side. */
  countIn(from: number, to: number): number {
    let count = 0;
    for (const [first, end] of this.#whole) {
      count += Math.max(0, Math.min(to, end * PIECE) - Math.max(from, first * PIECE));
    }
    for (const [piece, bits] of this.#bits) {
      if (this.#isWhole(piece)) continue;
      const end = Math.min(bits.length, (to - piece * PIECE) / 8);
      for (let at = Math.max(0, Math.floor((from - piece * PIECE) / 8)); at < end; at += 1) {
        for (let byte = bits[at] ?? 0; byte !== 0; byte &= byte - 1) count += 1;
      }
    }
    return count;
  }

  clear(): void {
    this.#bits.clear();
    this.#whole = [];
    this.#first = Infinity;
    this.#end = 0;
  }

  /**
   * Sets the bits from <= position < to. The caller passes fewer positions than two pieces have.
   */
  #setBits(from: number, to: number): void {
    for (let position = from; position < to; position += 1) {
      const piece = Math.floor(position / PIECE);
      const bits = this.#bits.getOrInsertComputed(piece, () => new Uint8Array(PIECE / 8));
      const place = position % PIECE;
      bits[place >>> 3] = (bits[place >>> 3] ?? 0) | (1 << (place & 7));
    }
  }

  #isWhole(piece: number): boolean {
    if (this.#whole.length === 0) return false;
    const found = partitionPoint(this.#whole.length, (at) => (this.#whole[at]?.[1] ?? 0) <= piece);
    return (this.#whole[found]?.[0] ?? Infinity) <= piece;
  }
}
