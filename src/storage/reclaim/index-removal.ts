/**
 * Finds the events whose entries must leave the indexes (`../indexes`). Entries are removed by
 * their positions, so the pages are rewritten first, and a repetition does not need the erased
 * values.
 */
import { ERASED } from '../../record/event-fields.ts';
import { StoredRecord } from '../../record/record.ts';
import type { PageItem } from '../../record/removed-records.ts';
import { readRecords } from '../state/read/read-records.ts';
import type { StateView } from '../state/state-view.ts';
import { ForgottenPositions } from './forgotten-positions.ts';
import type { Pace } from '../../lib/flow/pace.ts';
import { sizeOf } from './rewrite-pages.ts';

export type Positions = Pick<ForgottenPositions, 'first' | 'end' | 'has'>;

/** What the reclaimer asks of the indexes. */
export interface IndexRemoval {
  /** Returns whether any index has an entry of data or metadata. */
  hasContent(): Promise<boolean>;
  /**
   * Removes all entries of these events, or those of their content. No page may still have them.
   */
  remove(gone: Positions, what: 'events' | 'content', signal: AbortSignal): Promise<void>;
  /**
   * Takes all removed entries out of the engine's files. The erasures below `end` are then done.
   */
  finishErasures(end: number, signal: AbortSignal): Promise<void>;
}

/** Adds the reclaimed events among ascending items to the set. */
export function noteReclaimed(
  gone: ForgottenPositions,
  items: readonly Pick<PageItem, 'firstPosition' | 'count'>[],
): void {
  for (const item of items) if (!(item instanceof StoredRecord)) gone.add(item.firstPosition, item.count);
}

/** Adds the events without content among ascending items to the set. */
export function noteWithoutContent(gone: ForgottenPositions, items: Parameters<typeof noteReclaimed>[1]): void {
  for (const item of items) {
    if (!(item instanceof StoredRecord)) gone.add(item.firstPosition, item.count);
    else
      for (let i = 0; i < item.count; i += 1)
        if (item.fieldOffset(i, ERASED) !== -1) gone.add(item.firstPosition + i, 1);
  }
}

/**
 * Removes the entries of the content of all reclaimed events from a position on. A pass removes
 * them only at its end, and an erasure cannot tell which of them were its own.
 */
export async function removeReclaimedContent(
  indexes: IndexRemoval,
  view: StateView,
  from: number,
  pace: Pace,
  signal: AbortSignal,
): Promise<void> {
  if (!(await indexes.hasContent())) return;
  const gone = new ForgottenPositions();
  for await (const items of readRecords(view, from)) {
    noteReclaimed(gone, items);
    await pace.spend(sizeOf(items), signal);
    if (!gone.isFull) continue;
    await indexes.remove(gone, 'content', signal);
    gone.clear();
    pace.begin();
  }
  await indexes.remove(gone, 'content', signal);
}
