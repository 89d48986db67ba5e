/**
 * The ports by which a whole store moves, record by record: into a snapshot, or into a copy. They
 * carry what a store has for each position, including what its readers no longer see.
 */
import { assert } from '../../lib/assert.ts';
import type { ItemGroup } from '../record/group.ts';
import { RemovedRange } from '../record/removed-records.ts';
import type { PageItem } from '../record/removed-records.ts';

/** The records of a store below a position. */
export interface RecordSource {
  /** The end of a transaction. All events below it are committed. */
  readonly end: number;
  /**
   * Yields the items from the one that contains `from` to `end`, without gaps, in bounded chunks. A
   * removed range is cut to these bounds. Throws STORAGE_CORRUPT if a position is missing.
   */
  records(from: number): AsyncIterable<readonly PageItem[]>;
}

/** The records of a running store, which reclaims while it is read. */
export interface LiveRecordSource extends RecordSource {
  /**
   * The items yielded so far reproduce the store only from this number of events on, because later
   * events explain why some of them are reclaimed. The number is 0 if none is reclaimed. It may be
   * above `end`.
   */
  readonly consistentFrom: number;
}

/** A store that is being written, and serves nobody yet. */
export interface RecordSink {
  /** The position at which the next items must begin, and the time of the newest event. */
  tail(): { readonly nextPosition: number; readonly lastCreatedAt: number };
  add(group: ItemGroup): Promise<void>;
  /** Makes everything durable. */
  flush(): Promise<void>;
}

/** The position after an item. */
export function endOf({ firstPosition, count }: PageItem): number {
  return firstPosition + count;
}

/** Returns a source over an engine's forward read, which may go beyond `end`. */
export function recordSource(read: (from: number) => AsyncIterable<readonly PageItem[]>, end: number): RecordSource {
  return {
    end,
    async *records(from) {
      if (from >= end) return;
      let next = from;
      for await (const chunk of read(from)) {
        const items: PageItem[] = [];
        for (const one of chunk) {
          if (next >= end) break;
          const item = partOf(one, next, end);
          // If the receiver's history differs, `from` may be in the middle of an append here.
          const isFirst = next === from && item.firstPosition < next;
          assert(isFirst || item.firstPosition === next, () => `position ${next} is in the middle of an append`);
          items.push(item);
          next = endOf(item);
        }
        yield items;
        if (next >= end) return;
      }
    },
  };
}

/**
 * Yields the items from `from` on, in batches. A batch ends with the source, or where `isFull` says
 * so; it gets the batch's last item and its size.
 */
export async function* batchesOf(
  source: RecordSource,
  from: number,
  isFull: (last: PageItem, bytes: number) => boolean,
): AsyncGenerator<readonly PageItem[]> {
  let collected: PageItem[] = [];
  let bytes = 0;
  for await (const items of source.records(from)) {
    for (const item of items) {
      collected.push(item);
      bytes += item.bytes.length;
      if (!isFull(item, bytes)) continue;
      yield collected;
      collected = [];
      bytes = 0;
    }
  }
  if (collected.length > 0) yield collected;
}

function partOf(item: PageItem, from: number, to: number): PageItem {
  if (!(item instanceof RemovedRange)) return item;
  const first = Math.max(from, item.firstPosition);
  return RemovedRange.of(first, Math.min(to, endOf(item)) - first, item.createdAt);
}
