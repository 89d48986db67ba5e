/**
 * Scans the appends of the store in either direction: selects the matching events within the
 * bounds, and puts them into batches. Reads and the catch-up of subscriptions use it. A scan holds
 * one chunk of the store and one batch at a time, and continues only when its caller asks. Ending
 * it early releases the store's iterator.
 */
import { isTakenOver } from '../../domain/move/record.ts';
import type { CompiledFilter } from '../../domain/query/compiled-filter.ts';
import { limits } from '../../domain/limits.ts';
import { defined } from '../../lib/assert.ts';
import { yieldToEventLoop } from '../../lib/clock.ts';
import type { WorkSlices } from '../../lib/flow/work-slices.ts';
import type { ReadDirection, StoreReads } from '../../storage/ports/store-reads.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import type { EventBatch, Visibility } from '../event-pipeline.ts';
import { BatchBuilder } from './batch-builder.ts';
import { selectRanges } from './selection.ts';
import type { Ranges } from './selection.ts';
import { endsPass, visibleChunks } from './visible-chunks.ts';

export interface ScanPlan {
  /** Begins a pass over the store, at the append that contains `from`. */
  readonly open: (from: number) => AsyncIterable<readonly StoredAppend[]>;
  /** Whether `open` leaves out appends that cannot match the filter. */
  readonly isIndexed: boolean;
  /** The last `ScanStep.lastExamined` of an earlier pass. Default: the place before `from`. */
  readonly lastExamined?: number;
  readonly store: Pick<StoreReads, 'removals' | 'appliedEnd' | 'isShortOfMemory'>;
  /** Whether to include events of system streams. */
  readonly includeSystem: boolean;
  /** See `AllRead.importedEnd`. */
  readonly importedEnd: number;
  /** Null: all streams are visible. */
  readonly visibility: Visibility | null;
  readonly direction: ReadDirection;
  /** The unit of `from`. */
  readonly by: 'position' | 'revision';
  /** The first event to return, in the direction of the scan. */
  readonly from: number;
  /** Forwards: ends before this position. Null: no end. */
  readonly untilPosition: number | null;
  /** The maximum number of events. Null: no limit. */
  readonly limit: number | null;
  readonly filter: CompiledFilter | null;
  readonly batchBytesMax: number;
  /** By default, only bytes limit a batch. */
  readonly batchEventsMax?: number | undefined;
}

/**
 * `batch` is null when a chunk of the store had no matching event. `lastExamined` is the
 * position of the last event examined, but never that of a hidden event that an index has found.
 */
export interface ScanStep {
  readonly batch: EventBatch | null;
  readonly lastExamined: number;
}

/** A forwards scan of the whole store. Other plans override some of its fields. */
export const wholeScan = {
  direction: 'forwards',
  by: 'position',
  from: 0,
  isIndexed: false,
  includeSystem: true,
  importedEnd: 0,
  visibility: null,
  untilPosition: null,
  limit: null,
  filter: null,
  batchBytesMax: limits.responseBytes,
} as const satisfies Selection;

/**
 * Runs a plan. A step is produced when the caller asks for it. With `slices`, the scan shares the
 * event loop with other work; without, it yields only after chunks that have no match. Events that
 * are removed while the caller handles a step are not in later steps.
 */
export async function* scan(
  plan: ScanPlan,
  slices: WorkSlices | null = null,
): AsyncGenerator<ScanStep, void, undefined> {
  let rest: ScanPlan | null = plan;
  while (rest !== null) rest = yield* pass(rest, slices);
}

/** What a plan selects, without the store that it reads. */
type Selection = Omit<ScanPlan, 'open' | 'store'>;

/**
 * Returns the selected events of a chunk that is known to fit into one batch. Returns null if there
 * are none.
 */
export function scanChunk(plan: Selection, chunk: readonly StoredAppend[]): EventBatch | null {
  if (plan.limit === 0) return null;
  for (const step of new ChunkScan(plan).steps(chunk, NONE)) if (step !== null) return step.batch;
  return null;
}

/**
 * One pass over the store. When events were removed during the pass, it stops and returns a plan
 * for the rest, because its chunk may contain removed events. It also stops after a large chunk,
 * and while memory is short ({@link endsPass}).
 */
async function* pass(plan: ScanPlan, slices: WorkSlices | null): AsyncGenerator<ScanStep, ScanPlan | null, undefined> {
  if (plan.limit === 0) return null;
  const chunkScan = new ChunkScan(plan);
  let given = 0;
  const { isIndexed, visibility } = plan;
  const chunks = isIndexed && visibility !== null ? visibleChunks(plan, visibility) : plan.open(plan.from);
  const source = chunks[Symbol.asyncIterator]();
  try {
    for (;;) {
      if (slices?.over === true) await slices.next();
      const { removals } = plan.store;
      const chunk = await source.next();
      if (chunk.done === true) return null;
      const hidden = visibility === null ? NONE : await visibility.hidden(() => streamsOf(chunk.value));
      let matched = false;
      for (const step of chunkScan.steps(chunk.value, hidden)) {
        if (step === null) {
          if (slices?.over === true) await slices.next();
          continue;
        }
        matched ||= step.batch !== null;
        yield step;
        if (step.batch === null) continue;
        given += step.batch.count;
        if (plan.store.removals !== removals) return planAfter(plan, step.batch, given);
      }
      if (chunkScan.ended) return null;
      if (!matched) await yieldToEventLoop();
      if (endsPass(chunk.value, plan.store)) return chunkScan.planAfter(plan, chunk.value);
    }
  } finally {
    await source.return?.();
  }
}

const NONE: ReadonlySet<string> = new Set();

function streamsOf(appends: readonly StoredAppend[]): ReadonlySet<string> {
  return new Set(appends.map(({ streamId }) => streamId));
}

/**
 * The plan for the events after the batch; null when there are none. `given` counts the events read
 * so far, including the batch.
 */
function planAfter(plan: ScanPlan, { lastPosition, lastRevision }: EventBatch, given: number): ScanPlan | null {
  const last = plan.by === 'position' ? lastPosition : lastRevision;
  const from = plan.direction === 'forwards' ? last + 1 : last - 1;
  const limit = plan.limit === null ? null : plan.limit - given;
  return from < 0 ? null : { ...plan, from, limit, lastExamined: lastPosition };
}

/** Events that a cheap filter tests between two readings of the clock. */
const TESTS_AT_ONCE = 256;

/** Returns how many events to test between two readings of the clock; Infinity without a filter. */
function testsAtOnce(filter: CompiledFilter | null): number {
  if (filter === null) return Infinity;
  // Every 16 instructions of a regular expression cost as much as a cheap filter.
  return Math.max(1, Math.floor(TESTS_AT_ONCE / (1 + filter.cost / 16)));
}

/** The synchronous part of a scan. It yields null where the scan may pause. */
class ChunkScan {
  readonly #plan: Selection;
  readonly #builder: BatchBuilder;
  readonly #testsAtOnce: number;
  #tests = 0;
  #remaining: number;
  #lastExamined: number;
  /** The end or the limit of the plan was reached. */
  ended = false;

  constructor(plan: Selection) {
    this.#plan = plan;
    this.#builder = new BatchBuilder(plan.batchBytesMax, null, plan.batchEventsMax);
    this.#testsAtOnce = testsAtOnce(plan.filter);
    this.#remaining = plan.limit ?? Number.MAX_SAFE_INTEGER;
    this.#lastExamined = plan.lastExamined ?? (plan.direction === 'forwards' ? plan.from - 1 : plan.from + 1);
  }

  /** The plan for what follows a chunk that was scanned completely; null when nothing does. */
  planAfter(plan: ScanPlan, chunk: readonly StoredAppend[]): ScanPlan | null {
    const { firstPosition, firstRevision, count } = defined(chunk.at(-1), 'an append in the chunk');
    const first = plan.by === 'position' ? firstPosition : firstRevision;
    const from = plan.direction === 'forwards' ? first + count : first - 1;
    // The next pass sees newer events, so a slow read would never end.
    const untilPosition = plan.untilPosition ?? plan.store.appliedEnd;
    return from < 0 ? null : { ...plan, from, untilPosition, limit: this.#remaining, lastExamined: this.#lastExamined };
  }

  /**
   * The steps over one chunk: full batches, then the rest. No event is kept for the next chunk.
   * Leaves out the `hidden` streams.
   */
  *steps(chunk: readonly StoredAppend[], hidden: ReadonlySet<string>): Generator<ScanStep | null, void, undefined> {
    // An empty chunk is a step too: the caller may want to stop.
    let hasExamined = chunk.length === 0;
    for (const append of chunk) {
      const { direction, untilPosition } = this.#plan;
      // Backwards, the first append may begin after the start, if its first events were removed.
      if (direction === 'forwards' && untilPosition !== null && append.firstPosition >= untilPosition) {
        this.ended = true;
        break;
      }
      const isHidden = hidden.size > 0 && hidden.has(append.streamId);
      if (!isHidden && !this.#takeWhole(append)) yield* this.#take(append);
      // Otherwise a checkpoint would reveal that a hidden event matches the filter, and where.
      if (!isHidden || !this.#plan.isIndexed) this.#lastExamined = this.#lastExaminedIn(append);
      hasExamined = true;
      if (this.ended) break;
    }
    if (hasExamined) yield { batch: this.#builder.take(), lastExamined: this.#lastExamined };
  }

  /**
   * Takes the append in one step, if the plan wants all of its events and they fit into the batch.
   * Most reads consist of such appends, and the general way costs several times as much.
   */
  #takeWhole(append: StoredAppend): boolean {
    const { filter, direction } = this.#plan;
    const needsReversing = direction === 'backwards' && append.count > 1;
    const needsRanges = filter !== null && (filter.cost > 0 || append.count > 1);
    if (needsRanges || needsReversing || append.count >= this.#remaining) return false;
    if (this.#leavesOut(append)) return true;
    if (filter !== null && selectRanges(append, 0, 1, filter).length === 0) return false;
    const [from, to] = this.#bounds(append);
    if (from > 0 || to < append.count || !this.#builder.addWhole(append)) return false;
    this.#remaining -= append.count;
    return true;
  }

  #leavesOut(append: StoredAppend): boolean {
    if (append.firstPosition < this.#plan.importedEnd) return append.isSystem || isTakenOver(append.streamId);
    return append.isSystem && !this.#plan.includeSystem;
  }

  *#take(append: StoredAppend): Generator<ScanStep | null, void, undefined> {
    if (this.#leavesOut(append)) return;
    const forwards = this.#plan.direction === 'forwards';
    let [from, to] = this.#bounds(append);
    while (from < to && !this.ended) {
      const piece = Math.min(to - from, this.#testsAtOnce);
      const [first, end] = forwards ? [from, from + piece] : [to - piece, to];
      yield* this.#takeRanges(append, selectRanges(append, first, end, this.#plan.filter));
      if (forwards) from = end;
      else to = first;
      this.#tests += piece;
      if (this.#tests < this.#testsAtOnce) continue;
      this.#tests = 0;
      yield null;
    }
  }

  *#takeRanges(append: StoredAppend, ranges: Ranges): Generator<ScanStep, void, undefined> {
    const forwards = this.#plan.direction === 'forwards';
    for (let pair = 0; pair < ranges.length && !this.ended; pair += 2) {
      const at = forwards ? pair : ranges.length - 2 - pair;
      let from = defined(ranges[at], 'the start of a range');
      let to = defined(ranges[at + 1], 'the end of a range');
      if (to - from > this.#remaining) {
        if (forwards) to = from + this.#remaining;
        else from = to - this.#remaining;
      }
      this.#remaining -= to - from;
      this.ended = this.#remaining === 0;
      while (from < to) {
        if (forwards) from = this.#builder.add(append, from, to);
        else to = this.#builder.addReversed(append, from, to);
        const batch = this.#builder.isFull() ? this.#builder.take() : null;
        if (batch !== null) yield { batch, lastExamined: batch.lastPosition };
      }
    }
  }

  /** The ordinals of the append within the bounds of the plan: from <= n < to. */
  #bounds(append: StoredAppend): [from: number, to: number] {
    const { direction, by, from, untilPosition } = this.#plan;
    const offset = from - (by === 'position' ? append.firstPosition : append.firstRevision);
    if (direction === 'backwards') return [0, Math.min(append.count, offset + 1)];
    const end = untilPosition === null ? append.count : Math.min(append.count, untilPosition - append.firstPosition);
    return [Math.max(0, offset), end];
  }

  #lastExaminedIn(append: StoredAppend): number {
    if (this.#plan.direction === 'backwards') return append.firstPosition;
    const last = append.firstPosition + append.count - 1;
    return this.#plan.untilPosition === null ? last : Math.min(last, this.#plan.untilPosition - 1);
  }
}
