/**
 * How far the condition of one append has been checked. {@link ConditionChecks} advances it outside
 * the order of appends; the decision finishes it.
 */
import type { AppendCondition } from '../../../domain/append.ts';
import { CompiledQuery } from '../../../domain/query/compiled-query.ts';

/** The most hidden streams that one condition remembers. */
const HIDDEN_MAX = 64;

export class ConditionProgress {
  readonly query: CompiledQuery;
  /** Streams that are known to be hidden from the caller. Null: all streams count. */
  readonly hidden: Set<string> | null;
  readonly #hides: AppendCondition['hides'];
  /** No event between the condition's position and this one (exclusive) matches. */
  checkedEnd: number;
  /** The position of a matching event; null while none is known. */
  match: number | null = null;
  /** `Store.removals` when `match` was found. */
  removals = 0;
  /** The store must be searched up to this position before the append can be decided. */
  searchEnd = 0;
  /** Whether the store was searched. Then only few events are left to check. */
  searched = false;
  /** Says for people which index would spare the condition its scan. */
  advice: string | undefined;

  constructor({ query, afterPosition, hides }: AppendCondition) {
    this.#hides = hides;
    this.hidden = hides === undefined ? null : new Set();
    this.query = new CompiledQuery(query);
    this.checkedEnd = afterPosition === null ? 0 : afterPosition + 1;
  }

  /**
   * Whether the condition ignores the stream's events. Remembers such streams, so that their newer
   * events need no further search.
   */
  async ignores(streamId: string): Promise<boolean> {
    if (this.hidden?.has(streamId) === true) return true;
    if ((await this.#hides?.(streamId)) !== true) return false;
    if (this.hidden?.size === HIDDEN_MAX) this.hidden.clear();
    this.hidden?.add(streamId);
    return true;
  }
}
