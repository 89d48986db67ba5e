/**
 * The newest appends in memory, which all projections share. A projection that keeps up then needs
 * no read of the store, and does not pass its own states there.
 *
 * Invariant: it answers as the store would. It forgets everything when events may be removed or
 * erased, and leaves the streams whose events expire to the store.
 */
import { ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import { isSystemStream, subjectOf } from '../../domain/removal/stream-metadata.ts';
import type { StoreReads } from '../../ports/store-reads.ts';
import type { StoredAppend } from '../../record/stored-append.ts';

/** The appends that were applied together, without those of system streams. */
interface Batch {
  readonly from: number;
  readonly appends: readonly StoredAppend[];
  readonly bytes: number;
}

/** The estimated memory of an append, besides its bytes. */
const APPEND_BYTES = 400;
/** The records of a small batch keep a whole slab of Node's buffer pool alive. */
const BATCH_BYTES = 8192;

export class RecentAppends {
  readonly #store: Pick<StoreReads, 'expiries'>;
  readonly #limit: number;
  #batches: Batch[] = [];
  #bytes = 0;
  #end = 0;

  constructor(store: Pick<StoreReads, 'expiries'>, limit: number) {
    this.#store = store;
    this.#limit = limit;
  }

  /** Takes what the store has just applied. */
  add(applied: readonly StoredAppend[]): void {
    const [first, last] = [applied[0], applied.at(-1)];
    if (first === undefined || last === undefined) return;
    const removes = applied.some(mayRemove);
    if (removes || first.firstPosition !== this.#end) this.clear();
    this.#end = last.firstPosition + last.count;
    if (removes) return;
    // System appends count too, because they share their buffers with the others.
    const bytes = applied.reduce((sum, append) => sum + append.bytes.length + APPEND_BYTES, BATCH_BYTES);
    this.#batches.push({ from: first.firstPosition, appends: applied.filter(({ isSystem }) => !isSystem), bytes });
    this.#bytes += bytes;
    while (this.#bytes > this.#limit) this.#bytes -= this.#batches.shift()?.bytes ?? 0;
  }

  clear(): void {
    this.#batches = [];
    this.#bytes = 0;
  }

  /**
   * Returns the appends with events at `from` or later, except those of system streams. They reach
   * at least to `end`. Returns null if the store must be read.
   */
  async since(from: number, end: number): Promise<readonly StoredAppend[] | null> {
    const first = this.#batches.findLastIndex((batch) => batch.from <= from);
    if (first < 0 || this.#end < end) return null;
    const appends = this.#batches
      .slice(first)
      .flatMap((batch) => batch.appends)
      .filter(({ firstPosition, count }) => firstPosition + count > from);
    const expiring = await this.#store.expiries(appends.map(({ streamId }) => streamId));
    return expiring.size === 0 ? appends : null;
  }
}

function mayRemove(append: StoredAppend): boolean {
  if (!append.isSystem) return false;
  const subject = subjectOf(append.streamId);
  return subject === null ? append.streamId === ERASURES_STREAM : !isSystemStream(subject);
}
