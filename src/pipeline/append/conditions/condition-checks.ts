/**
 * Searches the store for events that match append conditions. It does so outside the order of
 * appends, so that no other append waits for a long search. An append comes here when the newest
 * events in memory do not suffice to decide its condition. It returns to the queue when only the
 * newest events are left to check.
 *
 * Invariants: the number of searches at once and the number of appends here are bounded; a search
 * ends when its append is answered, at the latest after `waitMillisMax`. A search for fields that
 * does not fit into a load may read the whole store. Such a *scan* has slots of its own, and at
 * most half of the room for appends, so that other conditions go on.
 *
 * A search before admission would also run for duplicates and on followers. A search in order, with
 * a budget, would reject conditions that are merely slow.
 */
import type { CompiledQuery } from '../../../domain/query/compiled-query.ts';
import { EVERY_EVENT } from '../../../domain/query/query.ts';
import { isStoreError, StoreError } from '../../../domain/errors.ts';
import { SharedLimitError, sharesOf } from '../../../domain/shared-limit.ts';
import type { Clock } from '../../../lib/clock.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import type { WorkSlices } from '../../../lib/flow/work-slices.ts';
import { describeDuration } from '../../../lib/text/quantities.ts';
import type { StoreReads } from '../../../storage/ports/store-reads.ts';
import { matchesQuery } from '../../../storage/record/stored-append.ts';
import type { StoredAppend } from '../../../storage/record/stored-append.ts';
import { queryAdvice } from '../../search/index-advice.ts';
import { heldAppends } from '../abort-watch.ts';
import { SEARCHES_MAX } from './condition-progress.ts';
import type { ConditionProgress } from './condition-progress.ts';
import type { PendingAppend } from '../pending-append.ts';

export interface ConditionLimits {
  readonly searchesMax: number;
  /**
   * Appends in a search or waiting for one, and their bytes of memory. Beyond: OVERLOADED. One
   * append is always accepted.
   */
  readonly appendsMax: number;
  readonly bytesMax: number;
  /** Longest time from the admission of the append, in milliseconds. Then DEADLINE_EXCEEDED. */
  readonly waitMillisMax: number;
}

type Chunk = readonly StoredAppend[];
type Chunks = AsyncIterable<Chunk> | Iterable<Chunk>;

/** When at most this many positions are left, the newest events in memory cover them. */
const CLOSE = 1024;
/** Events tested between two readings of the clock, unless their content is tested. */
const TESTS_AT_ONCE = 64;
/** Scans share the processor, so with more of them, all would miss their deadline. */
const SCANS_MAX = 4;

/** The appends in one kind of search, or waiting for it. */
class Room {
  count = 0;
  #bytes = 0;
  readonly #limits: Pick<ConditionLimits, 'appendsMax' | 'bytesMax'>;

  constructor(appendsMax: number, bytesMax: number) {
    this.#limits = { appendsMax, bytesMax };
  }

  /** Counts the append during `work`. Rejects with OVERLOADED if there is no room. */
  async hold({ bytes, condition }: PendingAppend, work: () => Promise<unknown>): Promise<void> {
    const { appendsMax, bytesMax } = this.#limits;
    if (this.count >= appendsMax) throw overloaded('appends', appendsMax, condition?.advice);
    if (this.count > 0 && this.#bytes + bytes > bytesMax) throw overloaded('bytes', bytesMax, condition?.advice);
    this.count += 1;
    this.#bytes += bytes;
    try {
      await work();
    } finally {
      this.count -= 1;
      this.#bytes -= bytes;
    }
  }
}

export class ConditionChecks {
  readonly #store: StoreReads;
  readonly #limits: ConditionLimits;
  readonly #clock: Clock;
  readonly #slices: WorkSlices;
  readonly #searches: ConcurrencyLimit;
  readonly #searched: (pending: PendingAppend) => void;
  readonly #scans = new ConcurrencyLimit(SCANS_MAX);
  readonly #room: Room;
  readonly #scanRoom: Room;
  #count = 0;

  /** `searched` gets each append after its search, answered or not. */
  constructor(
    store: StoreReads,
    limits: ConditionLimits,
    context: { readonly clock: Clock; readonly slices: WorkSlices },
    searched: (pending: PendingAppend) => void,
  ) {
    this.#store = store;
    this.#limits = limits;
    this.#clock = context.clock;
    this.#slices = context.slices;
    this.#searches = new ConcurrencyLimit(limits.searchesMax);
    this.#searched = searched;
    this.#room = new Room(limits.appendsMax, limits.bytesMax);
    this.#scanRoom = new Room(Math.ceil(limits.appendsMax / 2), limits.bytesMax / 2);
  }

  /** Appends in a search or waiting for one. */
  get count(): number {
    return this.#count;
  }

  /**
   * Waits until everything below the condition's `searchEnd` is applied, then searches it. `over`
   * is aborted when decided appends may never be applied; that ends the wait.
   */
  async search(pending: PendingAppend, condition: ConditionProgress, over: AbortSignal): Promise<void> {
    this.#count += 1;
    const left = pending.admittedAt + this.#limits.waitMillisMax - this.#clock.monotonicMillis();
    const cancel = this.#clock.setTimer(Math.max(0, left), () => {
      pending.fail(expired(this.#limits.waitMillisMax, condition.advice));
    });
    try {
      condition.searches += 1;
      if (condition.searches > SEARCHES_MAX) throw overtaken();
      await this.#room.hold(pending, async () => {
        const { query, hasFields } = condition.query;
        if (await this.#searches.run(() => this.#search(pending, condition, over, !hasFields))) return;
        condition.advice = queryAdvice(query, await this.#store.indexes());
        await this.#scanRoom.hold(pending, () => this.#scans.run(() => this.#search(pending, condition, over, true)));
      });
    } catch (error) {
      if (isStoreError(error)) pending.fail(error);
      else if (!over.aborted) throw error;
    } finally {
      cancel();
      this.#count -= 1;
      this.#searched(pending);
    }
  }

  /** Resolves to false if the search must go on with more than a load, but may not. */
  async #search(
    pending: PendingAppend,
    condition: ConditionProgress,
    over: AbortSignal,
    mayStream: boolean,
  ): Promise<boolean> {
    if (pending.answered) return true;
    let { searchEnd } = condition;
    for (;;) {
      if (this.#store.appliedEnd < searchEnd) await this.#store.waitForApplied(searchEnd, over);
      const end = this.#store.appliedEnd;
      const candidates = condition.checkedEnd < end ? await this.#candidates(condition, mayStream) : [];
      if (candidates === null) return false;
      const position = await this.#searchUpTo(end, candidates, pending, condition);
      if (position === 'answered') return true;
      condition.checkedEnd = position ?? Math.max(condition.checkedEnd, end);
      if (position === null) {
        // Events that were applied in the meantime are searched too, unless they are few.
        if (this.#store.appliedEnd - condition.checkedEnd <= CLOSE) return true;
      } else if (end < condition.postponed.position) {
        // An append that was in flight may have removed the match, so look at it once more.
        searchEnd = condition.postponed.position;
      } else {
        condition.match = { position, seenAt: end };
        return true;
      }
    }
  }

  /**
   * Resolves to the position of the first match, or to null if no event below `end` matches. It
   * ends early when the append is answered.
   */
  async #searchUpTo(
    end: number,
    candidates: Chunks,
    pending: PendingAppend,
    condition: ConditionProgress,
  ): Promise<number | null | 'answered'> {
    const { query, checkedEnd } = condition;
    const step = query.hasFields ? 1 : TESTS_AT_ONCE;
    for await (const chunk of candidates) {
      for (const append of chunk) {
        if (append.firstPosition >= end) return null;
        if (query.query === EVERY_EVENT && append.isSystem) continue;
        for (let at = Math.max(0, checkedEnd - append.firstPosition); at < append.count; at += step) {
          const match = firstMatch(query, append, at, Math.min(at + step, append.count));
          if (match !== null && (condition.hidden === null || !(await condition.ignores(append, match)))) return match;
          if (!this.#slices.over) continue;
          await this.#slices.next();
          if (pending.answered) return 'answered';
        }
      }
      if (pending.answered) return 'answered';
    }
    return null;
  }

  /** The unchecked appends that may match, or null if they need a streamed read that may not be. */
  async #candidates({ query: { query }, checkedEnd }: ConditionProgress, mayStream: boolean): Promise<Chunks | null> {
    if (query === EVERY_EVENT) return this.#store.readAll(checkedEnd, 'forwards', '', false);
    const loaded = await this.#store.loadQuery(query, checkedEnd, 'forwards');
    if (loaded !== null) return [loaded];
    return mayStream ? this.#store.readQuery(query, checkedEnd, 'forwards') : null;
  }
}

/**
 * The position of the first event with an ordinal from <= n < to that matches; null when none does.
 */
function firstMatch(query: CompiledQuery, append: StoredAppend, from: number, to: number): number | null {
  for (let ordinal = from; ordinal < to; ordinal++) {
    if (matchesQuery(query, append, ordinal)) return append.firstPosition + ordinal;
  }
  return null;
}

function expired(waitMillisMax: number, advice: string | undefined): StoreError<'DEADLINE_EXCEEDED'> {
  const reason = `the append's condition could not be evaluated within ${describeDuration(waitMillisMax)}`;
  const rest = advice === undefined ? ': use a rarer tag or type, or a later position' : `. ${advice}`;
  return new StoreError('DEADLINE_EXCEEDED', `${reason}; nothing was done${rest}`, { reason });
}

function overtaken(): StoreError<'OVERLOADED'> {
  const message = `the append's condition was evaluated ${SEARCHES_MAX} times, and each time new events arrived that may match it; nothing was done: try again later, or use a narrower query`;
  return new StoreError('OVERLOADED', message, { queue: 'searches for one condition', limit: SEARCHES_MAX });
}

function overloaded(unit: string, limit: number, advice: string | undefined): StoreError<'OVERLOADED'> {
  const message = `too many append conditions are being evaluated: the limit is ${limit} ${unit}; nothing was done, try again later${advice === undefined ? '' : `. ${advice}`}`;
  const isHere = ({ condition, queue, decided }: PendingAppend) => condition !== null && queue === null && !decided;
  const shares = sharesOf(limit, (call) => heldAppends(call, unit, isHere));
  return new SharedLimitError(message, { queue: `appends with a condition, in ${unit}`, limit }, shares);
}
