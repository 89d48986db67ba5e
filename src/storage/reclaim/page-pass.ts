/**
 * One pass over pages: it removes what is removed for good, and joins pages of which nothing is
 * left. A full pass takes all pages in order, and any other pass is given its pages. Each step is
 * one small atomic write, which includes the progress, so a full pass continues after a crash.
 */
import { onConsistentState } from './consistent-work.ts';
import type { ConsistencyWait } from './consistent-work.ts';
import { encodeProgress } from './progress.ts';
import type { ReclaimProgress } from './progress.ts';
import type { ReclaimableState } from '../state/reclaimable-state.ts';
import { metaKeys, pageKey, positionOfKey } from '../state/keys.ts';
import { itemsAt } from '../state/state-view.ts';
import type { FetchedPage } from '../state/state-view.ts';
import type { StoredRecord } from '../record/record.ts';
import { RecordStub, RemovedRange } from '../record/removed-records.ts';
import type { PageItem } from '../record/removed-records.ts';
import { ForgottenPositions } from './forgotten-positions.ts';
import { noteReclaimed } from './index-removal.ts';
import {
  changedBy,
  planRemoval,
  positionsOf,
  sizeOf,
  upToLargeRecord,
  writePage,
  writePlans,
  writeRewrite,
} from './rewrite-pages.ts';
import type { PageRewrite } from './rewrite-pages.ts';

/** Pages in one step: few, because the main thread decodes them. */
const PAGES_MAX = 16;

export class PagePass {
  /** The reclaimed events in the pages that the pass has handled. The owner clears the set. */
  readonly gone = new ForgottenPositions();
  /** Those of them whose ids are forgotten. */
  readonly forgotten = new ForgottenPositions();
  readonly #state: ReclaimableState;
  readonly #wait: ConsistencyWait;
  readonly #onFreed: ((position: number, bytes: number) => void) | undefined;
  #progress: ReclaimProgress;
  /** The removed range that is all that is left of the last page. */
  #range: RemovedRange | null = null;
  /** Bytes of pages read, and how many fewer they have now. */
  readBytes = 0;
  freedBytes = 0;
  removedEvents = 0;
  /** The records that the last step has reclaimed. */
  reclaimed: readonly StoredRecord[] = [];

  /** `onFreed` receives each page that becomes smaller. */
  constructor(
    state: ReclaimableState,
    progress: ReclaimProgress,
    wait: ConsistencyWait,
    onFreed?: (position: number, bytes: number) => void,
  ) {
    this.#state = state;
    this.#wait = wait;
    this.#progress = progress;
    this.#onFreed = onFreed;
  }

  get progress(): ReclaimProgress {
    return this.#progress;
  }

  get done(): boolean {
    return this.#progress.next >= this.#progress.end;
  }

  get #pagesMax(): number {
    return this.#state.partitioning?.pagesMax ?? PAGES_MAX;
  }

  /**
   * Handles the next pages of a full pass. Returns the bytes read and written. The pass ends at the
   * position `below`, and leaves what was removed from there on to the next one.
   */
  async step(below = Infinity): Promise<number> {
    const { next, end, since, expiredAt = 0 } = this.#progress;
    const range = { gte: pageKey(next), lt: pageKey(Math.min(end, below)) };
    const found = next >= below ? [] : await this.#state.keyValue.scan(range, { limit: this.#pagesMax });
    const pages = upToLargeRecord(found).map(({ key, value }) => ({ position: positionOfKey(key), value }));
    const plans = await this.#plan(pages, below);
    const last = pages.at(-1);
    const isLast = last === undefined || (pages.length === found.length && found.length < this.#pagesMax);
    const covered = { since: Math.min(since, below), expiredAt: Math.min(expiredAt, below) };
    this.#progress = { next: isLast ? end : last.position + 1, end, ...covered };
    return this.#rewrite(plans, []);
  }

  /** Handles the first of these ascending pages, like {@link step}, and takes them off the list. */
  async visit(positions: number[], below: number): Promise<number> {
    const some = positions.slice(0, this.#pagesMax);
    const values = await this.#state.keyValue.getMany(some.map(pageKey));
    const pages = upToLargeRecord(some.map((position, i) => ({ position, value: values[i] ?? null })));
    positions.splice(0, pages.length);
    const plans = await this.#plan(pages, below);
    this.#range = null;
    return this.#rewrite(plans, await this.#neighbours(plans));
  }

  #plan(pages: readonly FetchedPage[], below: number): Promise<readonly PageRewrite[]> {
    return onConsistentState(this.#state, this.#wait, () => planRemoval(this.#state, pages, below));
  }

  /** Returns the pages next to those of which nothing is left, because they may be empty too. */
  async #neighbours(plans: readonly PageRewrite[]): Promise<readonly PageRewrite[]> {
    const known = plans.map(positionsOf);
    const { end } = this.#state.view();
    const found: PageRewrite[] = [];
    for (const [from, to] of plans.filter(({ after }) => onlyRange(after) !== null).map(positionsOf)) {
      for (const beside of [from - 1, to]) {
        if (beside < 0 || beside >= end || known.some((page) => page[0] <= beside && beside < page[1])) continue;
        const range = { gte: pageKey(0), lt: pageKey(beside + 1) };
        const [page] = await this.#state.keyValue.scan(range, { limit: 1, reverse: true });
        if (page === undefined || page.value.length === 0) continue;
        const position = positionOfKey(page.key);
        const before = itemsAt(position, page.value);
        known.push(positionsOf({ position, before }));
        found.push({ position, before, after: before, endedStreams: [] });
      }
    }
    return found;
  }

  async #rewrite(plans: readonly PageRewrite[], neighbours: readonly PageRewrite[]): Promise<number> {
    const pages = [...plans, ...neighbours].sort((a, b) => a.position - b.position);
    this.reclaimed = plans.flatMap(changedBy);
    const events = this.reclaimed.reduce((sum, { count }) => sum + count, 0);
    const written = await this.#write(pages, events);
    // Not before the write: until then, the events still need their ids.
    const left = plans.flatMap(({ after }) => after);
    noteReclaimed(this.gone, left);
    noteReclaimed(
      this.forgotten,
      left.filter((item) => !(item instanceof RecordStub && item.hasIds)),
    );
    const read = sizeOf(pages.flatMap(({ before }) => before));
    this.removedEvents += events;
    this.readBytes += read;
    return read + written;
  }

  async #write(plans: readonly PageRewrite[], events: number): Promise<number> {
    let written = 0;
    const changes: { readonly plan: PageRewrite; readonly isMerged: boolean }[] = [];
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
      const size = isMerged ? 0 : sizeOf(plan.after);
      const freed = sizeOf(plan.before) - size;
      written += size;
      this.freedBytes += freed;
      this.#onFreed?.(plan.position, freed);
    }
    if (changes.length === 0) return 0;
    const emptied = plans.filter((plan) => changedBy(plan).length > 0);
    await writePlans(this.#state, emptied, (batch) => {
      for (const { plan, isMerged } of changes) writeRewrite(batch, plan, isMerged);
      for (const [position, range] of ranges) writePage(batch, position, [range]);
      this.#state.garbage.add(batch, emptied.map(positionsOf), events);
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

/** The removed range that is all that is left of a page; null if there is more. */
function onlyRange(items: readonly PageItem[]): RemovedRange | null {
  const [first] = items;
  return items.length === 1 && first instanceof RemovedRange ? first : null;
}

function endOf({ firstPosition, count }: RemovedRange): number {
  return firstPosition + count;
}
