/**
 * Adds to a target the records that it lacks, in groups of the size that suits its engine. The next
 * group is read while one is written.
 */
import { batchesOf, endOf } from '../../storage/ports/record-source.ts';
import type { RecordSource } from '../../storage/ports/record-source.ts';
import { joinGroup } from '../../storage/record/group.ts';
import type { PageItem } from '../../storage/record/removed-records.ts';
import { itemsBehind } from '../../storage/state/repeated-records.ts';
import type { CopyTarget } from './ports.ts';

export interface AddOptions {
  readonly signal: AbortSignal;
  /** Reports how many events this call has added, and its total. */
  readonly onProgress: (done: number, total: number) => void;
  /** Overrides the size at which the target wants a group to end. */
  readonly groupBytes?: number | undefined;
}

/**
 * Adds the missing records. No write is in progress when the call settles. Rejects with the
 * signal's reason too.
 */
export async function addMissing(source: RecordSource, target: CopyTarget, options: AddOptions): Promise<void> {
  const { signal, onProgress, groupBytes = target.groupsEndAt.bytes } = options;
  const from = target.tail().nextPosition;
  let groupFrom = from;
  const isFull = (last: PageItem, bytes: number): boolean => {
    if (bytes < groupBytes && endOf(last) - groupFrom < target.groupsEndAt.positions) return false;
    groupFrom = endOf(last);
    return true;
  };
  let writing = Promise.resolve();
  onProgress(0, source.end - from);
  try {
    for await (const items of batchesOf(source, from, isFull)) {
      const group = joinGroup(items);
      await writing;
      signal.throwIfAborted();
      const { nextPosition, lastCreatedAt } = target.tail();
      writing = target.add(itemsBehind(group, nextPosition, lastCreatedAt)).then(() => {
        onProgress(target.tail().nextPosition - from, source.end - from);
      });
      // The promise is awaited later, so its error is not lost.
      writing.catch(() => undefined);
    }
  } finally {
    await writing;
  }
}
