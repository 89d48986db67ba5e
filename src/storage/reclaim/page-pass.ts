/**
 * One pass over pages in the order of positions: it removes what is removed for good, and joins
 * pages of which nothing is left. Each step is one small atomic write, which includes the progress,
 * so a pass continues after a crash.
 */
import { onConsistentState } from './consistent-work.ts';
import type { ConsistencyWait } from './consistent-work.ts';
import { encodeProgress } from './progress.ts';
import type { ReclaimProgress } from './progress.ts';
import { ChunkSize } from '../state/read/chunk-size.ts';
import type { ReclaimableState } from '../state/reclaimable-state.ts';
import { keyAfter, metaKeys, pageKey, positionOfKey } from '../state/keys.ts';
import type { StoredRecord } from '../../record/record.ts';
import { recordsIn, RecordStub, RemovedRange } from '../../record/removed-records.ts';
import type { PageItem } from '../../record/removed-records.ts';
import { ForgottenPositions } from './forgotten-positions.ts';
import { planRemoval, sizeOf, upToLargeRecord, writePage, writeRewrite } from './rewrite-pages.ts';
import type { PageRewrite } from './rewrite-pages.ts';

/** Pages in one step: few, because the main thread decodes them. */
const PAGES_MAX = 16;

export class PagePass {
  /** The forgotten events among those that the pass has handled. The owner clears the set. */
  readonly forgotten = new ForgottenPositions();
  readonly #state: ReclaimableState;
  readonly #wait: ConsistencyWait;
  readonly #size = new ChunkSize();
  #progress: ReclaimProgress;
  #from: Uint8Array;
  /** The removed range that ends where the next page begins. */
  #range: RemovedRange | null = null;
  /** Bytes of pages read, and how many fewer they have now. */
  readBytes = 0;
  freedBytes = 0;
  removedEvents = 0;
  /** The records that the last step has reclaimed. */
  reclaimed: readonly StoredRecord[] = [];
  /** What the last step has left of its pages. */
  left: readonly PageItem[] = [];

  constructor(state: ReclaimableState, progress: ReclaimProgress, wait: ConsistencyWait) {
    this.#state = state;
    this.#wait = wait;
    this.#progress = progress;
    this.#from = pageKey(progress.next);
  }

  get progress(): ReclaimProgress {
    return this.#progress;
  }

  get done(): boolean {
    return this.#progress.next >= this.#progress.end;
  }

  /**
   * Handles the next pages. Returns the bytes read and written. The pass ends at the position
   * `below`, and leaves the changes of metadata from there on to the next one.
   */
  async step(below = Infinity): Promise<number> {
    const { keyValue } = this.#state;
    const { end } = this.#progress;
    const limit = Math.min(this.#size.limit, this.#state.partitioning?.pagesMax ?? PAGES_MAX);
    const found =
      this.#progress.next >= below
        ? []
        : await keyValue.scan({ gte: this.#from, lt: pageKey(Math.min(end, below)) }, { limit });
    const entries = upToLargeRecord(found);
    const pages = entries.map(({ key, value }) => ({ position: positionOfKey(key), value }));
    const plans = await onConsistentState(this.#state, this.#wait, () => planRemoval(this.#state, pages, below));
    const last = entries.at(-1);
    const isLast = last === undefined || (entries.length === found.length && found.length < limit);
    // The change that removed a record lies behind it, so the next pass finds that change again.
    const postponed = plans.find(({ isPostponed }) => isPostponed === true)?.position ?? Infinity;
    const since = Math.min(this.#progress.since, below, postponed);
    this.#progress = { next: isLast ? end : positionOfKey(last.key) + 1, end, since };
    if (last !== undefined) this.#from = keyAfter(last.key);
    const read = plans.reduce((sum, { before }) => sum + sizeOf(before), 0);
    this.#size.learn(Math.max(entries.length, 1), read);
    const written = await this.#write(plans);
    // Not before the write: until then, the events still need their ids.
    this.left = plans.flatMap(({ after }) => after);
    this.#noteForgotten(this.left);
    this.reclaimed = plans.flatMap(reclaimedBy);
    for (const { count } of this.reclaimed) this.removedEvents += count;
    this.readBytes += read;
    return read + written;
  }

  #noteForgotten(items: readonly PageItem[]): void {
    for (const item of items) {
      const isForgotten = item instanceof RemovedRange || (item instanceof RecordStub && !item.hasIds);
      if (isForgotten) this.forgotten.add(item.firstPosition, item.count);
    }
  }

  async #write(plans: readonly PageRewrite[]): Promise<number> {
    let written = 0;
    const changes: { readonly plan: PageRewrite; readonly isMerged: boolean }[] = [];
    const firstRange = this.#range;
    const ranges = new Map<number, RemovedRange>();
    for (const plan of plans) {
      const range = onlyRange(plan.after);
      const isMerged = range !== null && (await this.#continues(range));
      if (isMerged && this.#range !== null) {
        const { firstPosition, count, createdAt } = this.#range;
        this.#range = RemovedRange.of(firstPosition, count + range.count, createdAt);
        ranges.set(firstPosition, this.#range);
      } else this.#range = range;
      if (!isMerged && plan.after === plan.before) continue;
      changes.push({ plan, isMerged });
      written += isMerged ? 0 : sizeOf(plan.after);
      this.freedBytes += sizeOf(plan.before) - (isMerged ? 0 : sizeOf(plan.after));
    }
    if (changes.length === 0 && firstRange === this.#range && !this.done) return 0;
    await this.#state.keyValue.write((batch) => {
      for (const { plan, isMerged } of changes) writeRewrite(batch, plan, isMerged);
      for (const [position, range] of ranges) writePage(batch, position, [range]);
      batch.put(metaKeys.reclaim, encodeProgress(this.#progress));
    });
    return written;
  }

  /** Returns whether a page with only this range becomes part of the range before it. */
  async #continues({ firstPosition }: RemovedRange): Promise<boolean> {
    if (this.#range === null || endOf(this.#range) !== firstPosition) return false;
    return (await this.#state.partitioning?.mayJoin(this.#range.firstPosition, firstPosition)) ?? true;
  }
}

function reclaimedBy({ before, after }: PageRewrite): readonly StoredRecord[] {
  if (after === before) return [];
  const kept = new Set(after);
  return recordsIn(before).filter((record) => !kept.has(record));
}

/** The removed range that is all that is left of a page; null if there is more. */
function onlyRange(items: readonly PageItem[]): RemovedRange | null {
  const [first] = items;
  return items.length === 1 && first instanceof RemovedRange ? first : null;
}

function endOf({ firstPosition, count }: RemovedRange): number {
  return firstPosition + count;
}
