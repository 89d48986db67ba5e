/**
 * Searches the store for events that match append conditions. It does so outside the order of
 * appends, so that no other append waits for a long search. An append comes here when the newest
 * events in memory do not suffice to decide its condition. It returns to the queue when only the
 * newest events are left to check.
 *
 * Invariants: the number of searches at once and the number of appends here are bounded; a search
 * ends when its append is answered, at the latest after `waitMillisMax`.
 *
 * A search before admission would also run for duplicates and on followers. A search in order, with
 * a budget, would reject conditions that are merely slow.
 */
import type { CompiledQuery } from '../../../domain/query/compiled-query.ts';
import { EVERY_EVENT } from '../../../domain/query/query.ts';
import type { Query } from '../../../domain/query/query.ts';
import { isStoreError, StoreError } from '../../../domain/errors.ts';
import type { Clock } from '../../../lib/clock.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import type { WorkSlices } from '../../../lib/flow/work-slices.ts';
import { describeDuration } from '../../../lib/text/quantities.ts';
import type { StoreReads } from '../../../ports/store-reads.ts';
import type { StoredAppend } from '../../../record/stored-append.ts';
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

/** When at most this many positions are left, the newest events in memory cover them. */
const CLOSE = 1024;
/** Events tested between two readings of the clock. */
const TESTS_AT_ONCE = 64;

export class ConditionChecks {
  readonly #store: StoreReads;
  readonly #limits: ConditionLimits;
  readonly #clock: Clock;
  readonly #slices: WorkSlices;
  readonly #searches: ConcurrencyLimit;
  readonly #searched: (pending: PendingAppend) => void;
  #count = 0;
  #bytes = 0;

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
    const refusal = this.#overload(pending);
    this.#count += 1;
    this.#bytes += pending.bytes;
    const left = pending.admittedAt + this.#limits.waitMillisMax - this.#clock.monotonicMillis();
    const cancel = this.#clock.setTimer(Math.max(0, left), () => {
      pending.fail(expired(this.#limits.waitMillisMax));
    });
    try {
      if (refusal !== null) pending.fail(refusal);
      else await this.#searches.run(() => this.#search(pending, condition, over));
    } catch (error) {
      if (isStoreError(error)) pending.fail(error);
      else if (!over.aborted) throw error;
    } finally {
      cancel();
      this.#count -= 1;
      this.#bytes -= pending.bytes;
      this.#searched(pending);
    }
  }

  async #search(pending: PendingAppend, condition: ConditionProgress, over: AbortSignal): Promise<void> {
    if (pending.answered) return;
    const { searchEnd } = condition;
    if (this.#store.appliedEnd < searchEnd) await this.#store.waitForApplied(searchEnd, over);
    // Events that were applied in the meantime are searched too, unless they are few.
    do {
      const end = this.#store.appliedEnd;
      if (condition.checkedEnd < end && !(await this.#searchUpTo(end, pending, condition))) return;
      condition.checkedEnd = Math.max(condition.checkedEnd, end);
      condition.searched = true;
    } while (this.#store.appliedEnd - condition.checkedEnd > CLOSE);
  }

  /**
   * Resolves to true when no event below `end` matches. Resolves to false also when the append was
   * answered in the meantime.
   */
  async #searchUpTo(end: number, pending: PendingAppend, condition: ConditionProgress): Promise<boolean> {
    const { query, checkedEnd } = condition;
    condition.removals = this.#store.removals;
    for await (const chunk of await this.#candidates(query.query, checkedEnd)) {
      for (const append of chunk) {
        if (append.firstPosition >= end) return true;
        if (query.query === EVERY_EVENT && append.isSystem) continue;
        for (let at = Math.max(0, checkedEnd - append.firstPosition); at < append.count; at += TESTS_AT_ONCE) {
          const match = firstMatch(query, append, at, Math.min(at + TESTS_AT_ONCE, append.count));
          if (match !== null && (condition.hidden === null || !(await condition.ignores(append.streamId)))) {
            condition.match = match;
            return false;
          }
          if (!this.#slices.over) continue;
          await this.#slices.next();
          if (pending.answered) return false;
        }
      }
      if (pending.answered) return false;
    }
    return true;
  }

  /** The appends from this position on that may match. */
  async #candidates(query: Query, from: number): Promise<AsyncIterable<Chunk> | Iterable<Chunk>> {
    if (query === EVERY_EVENT) return this.#store.readAll(from, 'forwards', '', false);
    const loaded = await this.#store.loadQuery(query, from, 'forwards');
    return loaded === null ? this.#store.readQuery(query, from, 'forwards') : [loaded];
  }

  #overload(pending: PendingAppend): StoreError | null {
    const { appendsMax, bytesMax } = this.#limits;
    if (this.#count >= appendsMax) return overloaded('appends', appendsMax);
    if (this.#count > 0 && this.#bytes + pending.bytes > bytesMax) return overloaded('bytes', bytesMax);
    return null;
  }
}

/**
 * The position of the first event with an ordinal from <= n < to that matches; null when none does.
 */
function firstMatch(query: CompiledQuery, append: StoredAppend, from: number, to: number): number | null {
  for (let ordinal = from; ordinal < to; ordinal++) {
    if (query.test(append.facts(ordinal))) return append.firstPosition + ordinal;
  }
  return null;
}

function expired(waitMillisMax: number): StoreError<'DEADLINE_EXCEEDED'> {
  const reason = `the append's condition could not be evaluated within ${describeDuration(waitMillisMax)}`;
  const advice = 'use a rarer tag or type, or a later position';
  return new StoreError('DEADLINE_EXCEEDED', `${reason}; nothing was done: ${advice}`, { reason });
}

function overloaded(unit: string, limit: number): StoreError<'OVERLOADED'> {
  const message = `too many append conditions are being evaluated: the server takes ${limit} ${unit}; nothing was done, try again later`;
  return new StoreError('OVERLOADED', message, { queue: `appends with a condition, in ${unit}`, limit });
}
