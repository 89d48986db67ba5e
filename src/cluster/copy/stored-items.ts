/**
 * Reads what a store has for each position, including what its readers no longer see.
 */
import { eraseEvents } from '../../storage/erase-events.ts';
import { Erasures } from '../../storage/event-state/erasures.ts';
import { readAllForwards } from '../../storage/event-state/read-all.ts';
import type { StateView } from '../../storage/event-state/state-view.ts';
import type { KeyValueReader } from '../../storage/key-value/key-value.ts';
import { StoredRecord } from '../../storage/record.ts';
import { RemovedRange } from '../../storage/removed-records.ts';
import type { PageItem } from '../../storage/removed-records.ts';
import type { CopySource } from './ports.ts';

/** The position after an item. */
export function endOf({ firstPosition, count }: PageItem): number {
  return firstPosition + count;
}

/** A view of the pages below `end` that hides nothing. */
export function storedView(keyValue: KeyValueReader, end: number): StateView {
  return {
    keyValue,
    end,
    tagKeys: { haveText: false },
    visible: (appends) => Promise.resolve(appends),
    forgottenBelow: (streamIds) => Promise.resolve(streamIds.map(() => 0)),
  };
}

/** The item without the content of erased events; the item itself if it has none. */
export function withoutErased(item: PageItem, erasures: Erasures): PageItem {
  if (!(item instanceof StoredRecord) || !erasures.any) return item;
  const isErased = erasures.of(item.streamId);
  return isErased === null ? item : eraseEvents(item, isErased);
}

/**
 * The items of the source, from the one that contains `from`. Erased content is left out, even if
 * the source still has it on disk. Throws STORAGE_CORRUPT at a gap.
 */
export async function* sourceItems({ reader, end }: CopySource, from: number): AsyncGenerator<PageItem, undefined> {
  const erasures = await Erasures.open(reader);
  for await (const items of readAllForwards(storedView(reader, end), from)) {
    for (const item of items) {
      if (item instanceof RemovedRange) {
        const first = Math.max(from, item.firstPosition);
        yield RemovedRange.of(first, Math.min(end, endOf(item)) - first, item.createdAt);
      } else {
        yield withoutErased(item, erasures);
      }
    }
  }
}
