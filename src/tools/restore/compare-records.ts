/**
 * Compares the records of two replicas of one history, which may have reclaimed and erased
 * different ones.
 */
import { endOf } from '../../storage/ports/record-source.ts';
import type { RecordSource } from '../../storage/ports/record-source.ts';
import { StoredRecord } from '../../storage/record/record.ts';
import { RemovedRange } from '../../storage/record/removed-records.ts';
import type { PageItem } from '../../storage/record/removed-records.ts';
import { isSame } from '../../storage/state/repeated-records.ts';

export interface Comparison {
  /** The number of events that both have, and whose bytes were compared. */
  readonly compared: number;
  /**
   * The first position at which the replicas differ, or that one of them lacks. It is null if they
   * agree.
   */
  readonly difference: number | null;
}

/** Compares the positions below `end`, which must be the end of a transaction. */
export async function compareRecords(
  sources: readonly [RecordSource, RecordSource],
  end: number,
  onProgress: (position: number) => void,
): Promise<Comparison> {
  const cursors = [new Cursor(sources[0]), new Cursor(sources[1])] as const;
  let compared = 0;
  try {
    for (let position = 0; position < end;) {
      const one = cursors[0].at(position) ?? (await cursors[0].fetch(position));
      const other = cursors[1].at(position) ?? (await cursors[1].fetch(position));
      if (one === undefined || other === undefined || !agree(one, other)) return { compared, difference: position };
      if (one instanceof StoredRecord && other instanceof StoredRecord) compared += one.count;
      position = Math.min(endOf(one), endOf(other), end);
      onProgress(position);
    }
    return { compared, difference: null };
  } finally {
    for (const cursor of cursors) await cursor.close();
  }
}

function agree(one: PageItem, other: PageItem): boolean {
  if (other instanceof StoredRecord) return isSame(one, other);
  if (one instanceof StoredRecord) return isSame(other, one);
  return one instanceof RemovedRange || other instanceof RemovedRange || endOf(one) === endOf(other);
}

/** Finds the items of ascending positions. */
class Cursor {
  readonly #chunks: AsyncIterator<readonly PageItem[]>;
  #items: readonly PageItem[] = [];
  #next = 0;

  constructor(source: RecordSource) {
    this.#chunks = source.records(0)[Symbol.asyncIterator]();
  }

  /** Returns undefined if the position is not in the current chunk. */
  at(position: number): PageItem | undefined {
    for (let item = this.#items[this.#next]; item !== undefined; item = this.#items[++this.#next]) {
      if (endOf(item) > position) return item;
    }
    return undefined;
  }

  /** Resolves with undefined if the source ends before the position. */
  async fetch(position: number): Promise<PageItem | undefined> {
    for (;;) {
      const chunk = await this.#chunks.next();
      if (chunk.done === true) return undefined;
      this.#items = chunk.value;
      this.#next = 0;
      const item = this.at(position);
      if (item !== undefined) return item;
    }
  }

  async close(): Promise<void> {
    await this.#chunks.return?.();
  }
}
