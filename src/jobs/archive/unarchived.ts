/**
 * Finds the oldest event that the archive lacks. The archiver's own checkpoints do not count, or
 * each would call for the next one.
 */
import { ARCHIVE_STREAM } from '../../domain/removal/archive-checkpoint.ts';
import { endOf } from '../../storage/ports/record-source.ts';
import type { Store } from '../../storage/ports/store.ts';
import { RemovedRange } from '../../storage/record/removed-records.ts';

/** An event that waits for the archive. */
export interface UnarchivedEvent {
  readonly position: number;
  /** Microseconds since the epoch. */
  readonly createdAt: number;
}

/** Remembers its last search, so that asking again costs no read while nothing has changed. */
export class Unarchived {
  readonly #store: Pick<Store, 'records' | 'appliedEnd'>;
  #last = { archived: 0, next: 0, found: null as UnarchivedEvent | null };

  constructor(store: Pick<Store, 'records' | 'appliedEnd'>) {
    this.#store = store;
  }

  /**
   * Returns the oldest event from position `archived` on that must be archived, or null if there is
   * none. Rejects like a read.
   */
  async oldest(archived: number): Promise<UnarchivedEvent | null> {
    const search = this.#last.archived === archived ? this.#last : { archived, next: archived, found: null };
    this.#last = search;
    if (search.found !== null || search.next >= this.#store.appliedEnd) return search.found;
    for await (const items of this.#store.records(search.next)) {
      for (const item of items) {
        if (item instanceof RemovedRange || item.streamId !== ARCHIVE_STREAM) {
          return (search.found = { position: Math.max(archived, item.firstPosition), createdAt: item.createdAt });
        }
        search.next = endOf(item);
      }
    }
    return null;
  }
}
