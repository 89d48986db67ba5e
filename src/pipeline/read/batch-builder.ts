/**
 * Assembles messages from the stored bytes of events, without decoding them. A batch has at most
 * `bytesMax` bytes, unless a single event is larger. A batch that is one contiguous range of an
 * append is passed on without a copy.
 */
import { defined } from '../../lib/assert.ts';
import { TurnMemo } from '../../lib/collections/turn-memo.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import type { EventBatch } from '../event-pipeline.ts';

/** The events of an append with ordinals from <= n < to. */
interface Piece {
  readonly append: StoredAppend;
  readonly from: number;
  readonly to: number;
}

/** Lets builders that take the same events in the same turn of the event loop share their bytes. */
export type SharedBatches = TurnMemo<readonly Piece[], Uint8Array>;

/** Creates what builders need to share batches. */
export function sharedBatches(): SharedBatches {
  return new TurnMemo(joined, areSame);
}

export class BatchBuilder {
  readonly #bytesMax: number;
  readonly #countMax: number;
  readonly #shared: SharedBatches | null;
  #pieces: Piece[] = [];
  #bytes = 0;
  #count = 0;
  #lastRevision = 0;
  #lastPosition = 0;
  #full = false;

  constructor(bytesMax: number, shared: SharedBatches | null = null, countMax = 2 ** 30) {
    this.#countMax = countMax;
    this.#shared = shared;
    this.#bytesMax = bytesMax;
  }

  /** Whether the batch must be taken before more events can be added. */
  isFull(): boolean {
    return this.#full;
  }

  /** Events in the batch so far. */
  get count(): number {
    return this.#count;
  }

  /**
   * Adds the events with ordinals from <= n < to while there is room. An empty batch accepts the
   * first event whatever its size. Returns the first ordinal that was not added; `to` when all
   * were. Requires from < to, and a batch that is not full.
   */
  add(append: StoredAppend, from: number, to: number): number {
    const end = this.#fitting(append, from, Math.min(to, from + this.#countMax - this.#count));
    if (end > from) {
      this.#pieces.push({ append, from, to: end });
      this.#bytes += append.wireLength(from, end);
      this.#count += end - from;
      this.#lastRevision = append.firstRevision + end - 1;
      this.#lastPosition = append.firstPosition + end - 1;
    }
    this.#full = end < to || this.#bytes >= this.#bytesMax || this.#count === this.#countMax;
    return end;
  }

  /** Adds all events of the append, unless they would fill the batch. Returns whether it did. */
  addWhole(append: StoredAppend): boolean {
    if (this.#count + append.count >= this.#countMax) return false;
    if (this.#bytes + append.wireLength(0, append.count) >= this.#bytesMax) return false;
    this.add(append, 0, append.count);
    return true;
  }

  /**
   * Like {@link add}, newest first: adds the ordinals to-1, to-2, and so on. Returns the `to` of
   * the remaining range; `from` when all were added.
   */
  addReversed(append: StoredAppend, from: number, to: number): number {
    let end = to;
    while (end > from && !this.#full) {
      const added = this.add(append, end - 1, end);
      if (added === end) end -= 1;
    }
    return end;
  }

  /** Returns the batch and begins another; null when the batch is empty. */
  take(): EventBatch | null {
    if (this.#count === 0) return null;
    const batch: EventBatch = {
      wire: this.#shared?.get(this.#pieces) ?? joined(this.#pieces),
      count: this.#count,
      lastRevision: this.#lastRevision,
      lastPosition: this.#lastPosition,
    };
    this.#pieces = [];
    this.#bytes = 0;
    this.#count = 0;
    this.#full = false;
    return batch;
  }

  #fitting(append: StoredAppend, from: number, to: number): number {
    const room = this.#bytesMax - this.#bytes;
    if (append.wireLength(from, to) <= room) return to;
    let fits = from;
    let tooMany = to;
    while (tooMany - fits > 1) {
      const middle = (fits + tooMany) >>> 1;
      if (append.wireLength(from, middle) <= room) fits = middle;
      else tooMany = middle;
    }
    return fits === from && this.#count === 0 ? from + 1 : fits;
  }
}

function joined(pieces: readonly Piece[]): Uint8Array {
  const views = pieces.map(({ append, from, to }) => append.wire(from, to));
  if (views.length === 1) return defined(views[0], 'the piece');
  const whole = Buffer.allocUnsafeSlow(views.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const view of views) {
    whole.set(view, at);
    at += view.length;
  }
  return whole;
}

function areSame(pieces: readonly Piece[], others: readonly Piece[]): boolean {
  return (
    pieces.length === others.length &&
    pieces.every(({ append, from, to }, i) => {
      const other = others[i];
      return other?.append === append && other.from === from && other.to === to;
    })
  );
}
