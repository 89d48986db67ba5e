/**
 * Limits how many searches run at once, and throttles them in favour of appends. An ordinary read
 * waits for its client after each batch. A search that finds nothing never does, so it would take
 * its whole time slice in every turn of the event loop.
 *
 * Invariant: searches are throttled only while events are appended and no read waits for memory.
 * Each search gets a step in every second.
 */
import { limits } from '../../domain/limits.ts';
import { lookupsOf } from '../../domain/query/lookup.ts';
import type { Search } from '../../domain/query/search.ts';
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import type { WorkSlices } from '../../lib/flow/work-slices.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import { Operations } from '../read/operation.ts';
import { BatchFilter } from './batch-filter.ts';

/**
 * Each appended event justifies a pause of `millisPerEvent`, up to `factor` times as long as the
 * search's steps take. So a few appends hardly slow a search. The rule with the longer pause wins.
 */
const THROTTLE_RULES = [
  // An append takes several turns of the event loop, and may wait for a time slice in each. If the
  // pause is as long as these waits, a writer keeps most of its rate, however slow its disk is.
  { millisPerEvent: 30, factor: 6 },
  // A busy server also needs the processor time that the engine and the collector spend on a
  // search between its steps.
  { millisPerEvent: 3, factor: 24 },
] as const;
const PAUSE_MILLIS_MAX = 1000;
/** A paused search checks this often whether other reads wait for the memory of its chunk. */
const CHECK_MILLIS = 10;
/** An index lookup ends within this many steps, so these first steps are not throttled. */
const LOOKUP_STEPS = 5;

type WatchedStore = Pick<StoreReads, 'appliedEnd' | 'isShortOfMemory'>;

/** One search in progress. */
export interface RunningSearch {
  readonly filter: BatchFilter;
  /** Runs a step over stored events, after the pause that is due. */
  paced<T>(step: () => Promise<T>): Promise<T>;
  /** Frees the place of the search, as the abort of its signal does. */
  end(): void;
}

/** The searches of all reads, or those of all subscriptions. */
export class Searches {
  readonly #store: WatchedStore;
  readonly #clock: Clock;
  readonly #slices: WorkSlices;
  readonly #operations = new Operations('searches', limits.searches);
  readonly #rules = THROTTLE_RULES.map((rule) => ({ ...rule, justifiedMillis: 0 }));
  /** The events below this position have been counted in `justifiedMillis`. */
  #countedEnd = 0;
  #throttledUntil = 0;

  constructor(store: WatchedStore, clock: Clock, slices: WorkSlices) {
    this.#store = store;
    this.#clock = clock;
    this.#slices = slices;
  }

  /** Throws OVERLOADED beyond the limit, and INVALID_ARGUMENT for an invalid regular expression. */
  begin(search: Search, signal: AbortSignal): RunningSearch {
    const filter = new BatchFilter(search, async () => {
      if (this.#slices.over) await this.#slices.next();
      signal.throwIfAborted();
    });
    const operation = this.#operations.begin(signal);
    this.#countedEnd = this.#store.appliedEnd;
    let promptSteps = lookupsOf(search).some(({ source }) => source !== 'category') ? LOOKUP_STEPS : 0;
    return {
      filter,
      paced: (step) => this.#paced(step, promptSteps-- > 0 ? 0 : this.#throttledUntil, signal),
      end: () => operation.end(),
    };
  }

  async #paced<T>(step: () => Promise<T>, until: number, signal: AbortSignal): Promise<T> {
    const due = (): number => (this.#store.isShortOfMemory?.() === true ? 0 : until - this.#clock.monotonicMillis());
    for (let left = due(); left >= 1; left = due()) await delay(this.#clock, Math.min(left, CHECK_MILLIS), signal);
    const began = this.#clock.monotonicMillis();
    const result = await step();
    const now = this.#clock.monotonicMillis();
    const { appliedEnd } = this.#store;
    let pause = 0;
    for (const rule of this.#rules) {
      const earned = (appliedEnd - this.#countedEnd) * rule.millisPerEvent;
      const justified = Math.min(rule.justifiedMillis + earned, PAUSE_MILLIS_MAX);
      const asked = Math.min(justified, (now - began) * rule.factor);
      rule.justifiedMillis = justified - asked;
      pause = Math.max(pause, asked);
    }
    this.#countedEnd = appliedEnd;
    this.#throttledUntil = Math.min(Math.max(this.#throttledUntil, now) + pause, now + PAUSE_MILLIS_MAX);
    return result;
  }
}
