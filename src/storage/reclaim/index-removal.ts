/**
 * Finds the events whose entries must leave the indexes (`../indexes`). Entries are removed by
 * their positions, so the pages are rewritten first, and a repetition does not need the erased
 * values.
 */
import { ERASED } from '../../lib/protobuf/event-fields.ts';
import { StoredRecord } from '../../record/record.ts';
import type { PageItem } from '../../record/removed-records.ts';
import { readRecords } from '../state/read/read-records.ts';
import type { PositionRanges } from '../state/position-ranges.ts';
import type { StateView } from '../state/state-view.ts';
import { ForgottenPositions } from './forgotten-positions.ts';
import { sizeOf } from './rewrite-pages.ts';

export type Positions = Pick<ForgottenPositions, 'first' | 'end' | 'has' | 'countIn'>;

/** Which entries to remove. */
export interface EntryRemoval {
  /** All entries of the events, or only those of their data and metadata. */
  readonly what: 'events' | 'content';
  /** A run keeps its entries if it would lose a smaller share of them. The default is 0. */
  readonly shareMin?: number;
  /** Receives the bytes of runs while they are rewritten. */
  readonly onBytes?: (bytes: number) => void;
}

/** What the reclaimer asks of the indexes. */
export interface IndexRemoval {
  /** Returns the size of the runs and memtables that may have content of these events. */
  contentBytes(ranges: PositionRanges): Promise<number>;
  /** Removes entries of these events. No page may still have what the entries stand for. */
  remove(gone: Positions, removal: EntryRemoval, signal: AbortSignal): Promise<void>;
  /** Takes all removed entries out of the engine's files. */
  compact(signal: AbortSignal): Promise<void>;
  /** Notes that no run has content of the erasures below `end`. */
  finishErasures(end: number, signal: AbortSignal): Promise<void>;
}

/** Adds the reclaimed events among the items to the set. */
export function noteReclaimed(
  gone: ForgottenPositions,
  items: readonly Pick<PageItem, 'firstPosition' | 'count'>[],
): void {
  for (const item of items) if (!(item instanceof StoredRecord)) gone.add(item.firstPosition, item.count);
}

/** Adds the events without content among the items to the set. */
export function noteWithoutContent(gone: ForgottenPositions, items: Parameters<typeof noteReclaimed>[1]): void {
  for (const item of items) {
    if (!(item instanceof StoredRecord)) gone.add(item.firstPosition, item.count);
    else
      for (let i = 0; i < item.count; i += 1)
        if (item.fieldOffset(i, ERASED) !== -1) gone.add(item.firstPosition + i, 1);
  }
}

/**
 * Passes all events in the ranges that have lost their content to `remove`. That includes reclaimed
 * events, because an erasure cannot tell which of them were its own.
 */
export async function removeLostContent(
  view: StateView,
  ranges: PositionRanges,
  spend: (bytes: number) => Promise<void>,
  remove: (gone: Positions) => Promise<void>,
): Promise<void> {
  const gone = new ForgottenPositions();
  for (const [from, to] of ranges) {
    for await (const items of readRecords({ ...view, end: Math.min(to, view.end) }, from)) {
      noteWithoutContent(gone, items);
      await spend(sizeOf(items));
      if (!gone.isFull) continue;
      await remove(gone);
      gone.clear();
    }
  }
  await remove(gone);
}
