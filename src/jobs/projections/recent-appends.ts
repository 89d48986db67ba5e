/**
 * The newest appends in memory, which all projections share. A projection that keeps up then needs
 * no read of the store, and does not pass its own states there.
 *
 * Invariant: it keeps the events that are deleted, truncated or expired, but returns no erased
 * content.
 */
import { lossAt } from '../../domain/removal/erasure.ts';
import type { Erasure } from '../../domain/removal/erasure.ts';
import { isSystemStream, subjectOf } from '../../domain/removal/stream-metadata.ts';
import { defined } from '../../lib/assert.ts';
import { eraseEvents } from '../../storage/record/erase-events.ts';
import { StoredRecord } from '../../storage/record/record.ts';
import { isPlaceholder } from '../../storage/record/stored-append.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import { erasuresAmong } from './store-events.ts';

/** The appends that were applied together: those of ordinary streams, and their metadata. */
interface Batch {
  readonly end: number;
  appends: readonly StoredAppend[];
  readonly bytes: number;
}

/** The estimated memory of an append, besides its bytes. */
const APPEND_BYTES = 400;

export class RecentAppends {
  readonly #limit: number;
  #batches: Batch[] = [];
  #bytes = 0;
  #from = 0;
  #end = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Takes what the store has just applied. */
  add(applied: readonly StoredAppend[]): void {
    const [first, last] = [applied[0], applied.at(-1)];
    if (first === undefined || last === undefined) return;
    if (first.firstPosition !== this.#end) this.clear(first.firstPosition);
    this.#end = last.firstPosition + last.count;
    const appends = applied.filter((append, i) =>
      append.isSystem ? isKept(append.streamId) : i === 0 || !isPlaceholder(append, applied[i - 1]),
    );
    if (appends.length > 0) {
      // A record is a view, which keeps its whole buffer alive.
      const buffers = new Set(appends.map((append) => append.bytes.buffer));
      const bytes = buffers.values().reduce((sum, { byteLength }) => sum + byteLength, appends.length * APPEND_BYTES);
      this.#batches.push({ end: this.#end, appends, bytes });
      this.#bytes += bytes;
    }
    while (this.#bytes > this.#limit) {
      const oldest = defined(this.#batches.shift(), 'a batch');
      this.#bytes -= oldest.bytes;
      this.#from = oldest.end;
    }
    this.#erase(erasuresAmong(applied).flatMap(([, erasure]) => (erasure && isKept(erasure.streamId) ? erasure : [])));
  }

  /** Forgets all appends, and begins anew at a position. */
  clear(position = this.#end): void {
    this.#batches = [];
    this.#bytes = 0;
    this.#from = position;
  }

  /** Returns the position from which all appends up to `end` are in memory. */
  firstHeld(end: number): number {
    return this.#end < end ? end : Math.min(this.#from, end);
  }

  /** Returns the appends in memory that have events at `from` or later. */
  since(from: number): readonly StoredAppend[] {
    return this.#batches
      .slice(this.#batches.findLastIndex(({ end }) => end <= from) + 1)
      .flatMap((batch) => batch.appends)
      .filter(({ firstPosition, count }) => firstPosition + count > from);
  }

  #erase(erasures: readonly Erasure[]): void {
    if (erasures.length === 0) return;
    const byStream = Map.groupBy(erasures, ({ streamId }) => streamId);
    for (const batch of this.#batches) {
      batch.appends = batch.appends.map((append) => {
        const own = byStream.get(append.streamId);
        if (own === undefined) return append;
        return eraseEvents(new StoredRecord(append.bytes), (revision) => lossAt(own, revision));
      });
    }
  }
}

function isKept(streamId: string): boolean {
  return !isSystemStream(subjectOf(streamId) ?? streamId);
}
