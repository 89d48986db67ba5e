/**
 * Finds the events whose entries must leave the indexes (`../indexes`). Entries are removed by
 * their positions, so the pages are rewritten first, and a repetition does not need the erased
 * values.
 */
import { ERASED, ERASED_FIELDS } from '../../lib/protobuf/event-fields.ts';
import { endOf } from '../ports/record-source.ts';
import { StoredRecord } from '../record/record.ts';
import { recordsIn } from '../record/removed-records.ts';
import type { PageItem } from '../record/removed-records.ts';
import type { KeptEntries } from '../indexes/kept-entries.ts';
import { pagesFrom } from '../indexes/page-feed.ts';
import type { ReadPage } from '../indexes/page-feed.ts';
import type { PositionRanges } from '../state/position-ranges.ts';
import type { StateView } from '../state/state-view.ts';
import { ForgottenPositions } from './forgotten-positions.ts';
import { sizeOf } from './rewrite-pages.ts';

export type Positions = Pick<ForgottenPositions, 'first' | 'end' | 'has' | 'countIn'>;

/** Which entries to remove. */
export interface EntryRemoval {
  /** An erasure sets this. It removes only the entries of data and metadata, and adds these. */
  readonly kept?: KeptEntries;
  /** A run keeps its entries if it would lose a smaller share of them. The default is 0. */
  readonly shareMin?: number;
  /** Receives the bytes of runs while they are rewritten. */
  readonly onBytes?: (bytes: number) => void;
}

/** What the reclaimer asks of the indexes. */
export interface IndexRemoval {
  /** Returns the size of the runs and memtables that may have content of these events. */
  contentBytes(ranges: PositionRanges): Promise<number>;
  /** Call it after the pages were rewritten. */
  keptEntries(): KeptEntries;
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

/** Adds the events that have lost all content or some fields among the items to the set. */
export function noteLostContent(gone: ForgottenPositions, items: Parameters<typeof noteReclaimed>[1]): void {
  noteReclaimed(gone, items);
  for (const record of items.filter((item) => item instanceof StoredRecord)) {
    for (const ordinal of erasedOrdinals(record)) gone.add(record.firstPosition + ordinal, 1);
  }
}

function* erasedOrdinals(record: StoredRecord): Generator<number> {
  for (let ordinal = 0; ordinal < record.count; ordinal += 1) {
    const hasLostFields = record.hasErasedFields && record.fieldOffset(ordinal, ERASED_FIELDS) !== -1;
    if (hasLostFields || record.fieldOffset(ordinal, ERASED) !== -1) yield ordinal;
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
  indexes: Pick<IndexRemoval, 'keptEntries'>,
  remove: (gone: Positions, kept: KeptEntries) => Promise<void>,
): Promise<void> {
  const gone = new ForgottenPositions();
  let kept = indexes.keptEntries();
  const removeIfFull = async (): Promise<void> => {
    if (!gone.isFull && !kept.isFull) return;
    await remove(gone, kept);
    gone.clear();
    kept = indexes.keptEntries();
  };
  for await (const pages of pagesIn(view, ranges)) {
    for (const { position, appends } of pages) {
      noteReclaimed(gone, appends);
      for (const record of recordsIn(appends)) {
        for (const ordinal of erasedOrdinals(record)) {
          gone.add(record.firstPosition + ordinal, 1);
          kept.add(record, ordinal, position);
          if (kept.isFull) await removeIfFull();
        }
      }
    }
    await spend(sizeOf(pages.flatMap(({ appends }) => appends)));
    await removeIfFull();
  }
  await remove(gone, kept);
}

/** Yields each page once, even if several ranges touch it. */
async function* pagesIn(view: StateView, ranges: PositionRanges): AsyncGenerator<readonly ReadPage[]> {
  let next = 0;
  for (const [from, to] of ranges) {
    const end = Math.min(to, view.end);
    for (next = Math.max(next, from); next < end;) {
      const pages = await pagesFrom({ ...view, end }, next);
      next = Math.max(next, ...(pages.at(-1)?.appends.map(endOf) ?? []));
      yield pages;
    }
  }
}
