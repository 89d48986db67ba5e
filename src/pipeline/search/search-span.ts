/**
 * Finds the positions that the times of a search leave to be examined.
 *
 * Invariant: only a reader who may see all streams learns these positions. They would tell others
 * when hidden events were created, and how many.
 */
import { conditionOf } from '../../domain/query/search.ts';
import type { Search } from '../../domain/query/search.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { AllRead, SubscriptionTarget, Visibility } from '../event-pipeline.ts';

/** The positions with first <= position < end. */
export interface Span {
  readonly first: number;
  readonly end: number;
}

/** Returns the stored positions that can match, or null if the search does not narrow them. */
export async function spanOf(
  store: StoreReads,
  search: Search,
  { includeRemovals }: Pick<AllRead, 'includeRemovals'>,
): Promise<Span | null> {
  const since = conditionOf(search, 'since');
  const before = conditionOf(search, 'before');
  // Times do not apply to removal notices.
  if ((since ?? before) === undefined || includeRemovals === true) return null;
  return {
    first: since === undefined ? 0 : await store.positionAtTime(since.micros),
    end: before === undefined ? store.appliedEnd : await store.positionAtTime(before.micros),
  };
}

/** Returns whether no stream can be hidden from the reader. */
export async function seesAll(visibility: Visibility | undefined): Promise<boolean> {
  let isIndependent = true;
  await visibility?.hidden(() => {
    isIndependent = false;
    return [];
  });
  return isIndependent;
}

/** Moves the start of a subscription past the events that are too old for its search. */
export async function skipOlder(store: StoreReads, target: SubscriptionTarget): Promise<SubscriptionTarget> {
  const { start } = target;
  if (target.kind !== 'all' || target.filter?.kind !== 'search' || start.kind === 'end') return target;
  const span = (await seesAll(target.visibility)) ? await spanOf(store, target.filter, target) : null;
  const next = start.kind === 'after' ? start.value + 1 : 0;
  return span === null || span.first <= next ? target : { ...target, start: { kind: 'after', value: span.first - 1 } };
}
