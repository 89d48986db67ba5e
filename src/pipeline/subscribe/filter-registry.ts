/**
 * The filters of all subscriptions. Equal filters are shared. All regular expressions together have
 * a budget, because each new event type or stream id is matched against them.
 */
import { compileFilter } from '../../domain/query/compiled-filter.ts';
import type { CompiledFilter } from '../../domain/query/compiled-filter.ts';
import type { Filter } from '../../domain/query/filter.ts';
import { SharedLimitError, signalOwners } from '../../domain/shared-limit.ts';

interface Use {
  readonly filter: CompiledFilter;
  /** The first subscription with this filter counts as the holder of its cost. */
  readonly first: AbortSignal;
  users: number;
}

export class FilterRegistry {
  readonly #costMax: number;
  readonly #uses = new Map<string, Use>();
  #cost = 0;

  /** `costMax` in instructions of regular expressions. */
  constructor(costMax: number) {
    this.#costMax = costMax;
  }

  /** Distinct filters in use. */
  get size(): number {
    return this.#uses.size;
  }

  /**
   * Compiles the filter, or returns an equal one. Throws INVALID_ARGUMENT when it cannot be
   * compiled, and OVERLOADED when it would exceed the budget.
   */
  acquire(filter: Filter, signal: AbortSignal): CompiledFilter {
    const compiled = compileFilter(filter);
    const use = this.#uses.get(compiled.key);
    if (use !== undefined) {
      use.users += 1;
      return use.filter;
    }
    if (this.#cost + compiled.cost > this.#costMax) {
      const message = `the regular expressions of all subscriptions may have at most ${this.#costMax} instructions`;
      const shares = () => [...this.#uses].map(([, one]) => [signalOwners.get(one.first), one.filter.cost] as const);
      throw new SharedLimitError(message, { queue: 'regular expressions', limit: this.#costMax }, shares);
    }
    this.#cost += compiled.cost;
    this.#uses.set(compiled.key, { filter: compiled, first: signal, users: 1 });
    return compiled;
  }

  /** Releases a filter. To be called once for each `acquire`. */
  release(filter: CompiledFilter): void {
    const use = this.#uses.get(filter.key);
    if (use === undefined) return;
    use.users -= 1;
    if (use.users > 0) return;
    this.#uses.delete(filter.key);
    this.#cost -= filter.cost;
  }
}
