/**
 * Finds the newest event of a metadata stream. Reclaiming removes all others.
 */
import { subjectOf } from '../../../domain/removal/stream-metadata.ts';
import { corruption } from '../../record/corruption.ts';
import { StoredRecord } from '../../record/record.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import type { EventCache } from '../cache/event-cache.ts';
import { RecordLoader } from '../load/load-records.ts';
import { readHeads, itemWith } from '../state-view.ts';
import type { StateView } from '../state-view.ts';

/**
 * Returns the newest record of the metadata stream; null if the store has written none. Throws
 * STORAGE_CORRUPT.
 */
export async function newestMetadata(
  view: StateView,
  metadataStreamId: string,
  cache: EventCache | null = null,
): Promise<StoredAppend | null> {
  const loader = new RecordLoader(view.keyValue, cache);
  for (let before = -1; ;) {
    const [head = null] = await readHeads(view.keyValue, [metadataStreamId]);
    if (head === null) return null;
    const { lastPosition, lastRevision } = head;
    const wanted = { first: lastRevision, last: lastRevision };
    const loaded = await loader.ofStream({ streamId: metadataStreamId, head }, wanted, Infinity);
    const newest = loaded?.[0] ?? (await itemWith(view, lastPosition));
    if (newest instanceof StoredRecord) {
      if (!newest.isSystem) return null;
      // Custom metadata may wait for its erasure.
      const [shown = newest] = subjectOf(metadataStreamId) === null ? [] : await view.visible([newest], head);
      return shown;
    }
    if (lastPosition === before) {
      throw corruption(`record at position ${lastPosition}`, 'it is removed, but holds the newest metadata');
    }
    // A newer event may have replaced it meanwhile. Then the head has changed.
    before = lastPosition;
  }
}
