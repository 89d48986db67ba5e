/**
 * How far the condition of one append has been checked. {@link ConditionChecks} advances it outside
 * the order of appends; the decision finishes it.
 *
 * Invariant: `checkedEnd` never goes back, because removals and erasures cannot add a match.
 */
import type { AppendCondition } from '../../../domain/append.ts';
import { CompiledQuery } from '../../../domain/query/compiled-query.ts';
import { namesFields } from '../../../domain/query/query.ts';
import type { StoredAppend } from '../../../storage/record/stored-append.ts';

/** The most hidden streams that one condition remembers. */
const HIDDEN_MAX = 64;
/**
 * A condition is overdue from this search on. It needs so many only if events keep arriving that
 * seem to match, but turn out to be hidden, removed or different.
 */
const OVERDUE_SEARCHES = 4;
/** The next group waits at most this long for the search of an overdue condition. */
export const HOLD_MILLIS = 100;
/** An append whose condition needs more searches fails with OVERLOADED. */
export const SEARCHES_MAX = 16;

/** A matching event that a search has found. */
interface Match {
  readonly position: number;
  /**
   * The event was still there when the store had applied this much, which includes all
   * that preceded the postponed decision.
   */
  readonly seenAt: number;
}

/** A decision that only lacked the result of the condition. */
interface Postponement {
  /** Identifies the in-flight state. The decisions of another one may never have become true. */
  readonly state: object | null;
  /** The position that the append would have got. */
  readonly position: number;
}

export class ConditionProgress {
  readonly query: CompiledQuery;
  /** Streams whose matches are known to be ignored. Null: all streams count. */
  readonly hidden: Set<string> | null;
  readonly #ignores: AppendCondition['ignores'];
  /** The items without fields, if the query also has items with fields. */
  readonly #terms: CompiledQuery | null;
  /** No event between the condition's position and this one (exclusive) matches. */
  checkedEnd: number;
  /** What the last search has found; null if it found nothing. */
  match: Match | null = null;
  /** The decision that asked for the last search. */
  postponed: Postponement = { state: null, position: 0 };
  /** The store must be searched up to this position before the append can be decided. */
  searchEnd = 0;
  /** How many searches have begun. After the first, only few events are left to check. */
  searches = 0;
  /** Says for people which index would spare the condition its scan. */
  advice: string | undefined;

  constructor({ query, afterPosition, ignores }: AppendCondition) {
    this.#ignores = ignores;
    this.hidden = ignores === undefined ? null : new Set();
    this.query = new CompiledQuery(query);
    const items = this.query.hasFields ? query.items.filter((item) => !namesFields(item)) : [];
    this.#terms = items.length === 0 ? null : new CompiledQuery({ items });
    this.checkedEnd = afterPosition === null ? 0 : afterPosition + 1;
  }

  /** Whether other appends should wait for the next search, so that it is the last one. */
  get isOverdue(): boolean {
    return this.searches + 1 >= OVERDUE_SEARCHES;
  }

  /**
   * The position of the match, if it fails an append that `state` would put at `nextPosition`.
   *
   * An event that was there before and after the postponed decision was there at that decision too.
   * The failure was the right answer at that moment of the call, whatever has been removed since.
   */
  provenMatch(state: object, nextPosition: number): number | null {
    const { match, postponed } = this;
    if (match === null) return null;
    const wasThere = postponed.state === state && match.position < postponed.position;
    return wasThere || match.seenAt === nextPosition ? match.position : null;
  }

  /**
   * Whether the condition ignores the match at this position. Remembers its stream if that holds
   * for all its events, so that the newer ones need no further search.
   */
  async ignores(append: StoredAppend, position: number): Promise<boolean> {
    const { streamId } = append;
    if (this.hidden?.has(streamId) === true) return true;
    const isByTerms = this.#terms?.test(append.facts(position - append.firstPosition)) ?? !this.query.hasFields;
    if ((await this.#ignores?.(streamId, !isByTerms)) !== true) return false;
    if (this.#terms !== null && !append.isSystem) return true;
    if (this.hidden?.size === HIDDEN_MAX) this.hidden.clear();
    this.hidden?.add(streamId);
    return true;
  }
}
