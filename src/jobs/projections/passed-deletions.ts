/**
 * Keeps an updated script from getting deletions that lie behind its position. The feed repeats a
 * stream's last deletion for ever. A state tells that it has followed the deletion, but nothing
 * tells that an earlier script has passed it. So such an update notes the time of its position.
 */
import { isDeepStrictEqual } from 'node:util';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { Deletion } from './feed.ts';
import type { Checkpoint } from './records.ts';
import type { ScriptDefinition } from './sandbox/script.ts';
import type { PartitionState } from './states.ts';

/** Returns whether the partition has followed the deletion, or an earlier script has passed it. */
export function isPassed(
  { input, below, isRepeated }: Deletion,
  { state, from }: PartitionState,
  { passedDeletions, backlog }: Pick<Checkpoint, 'passedDeletions' | 'backlog'>,
): boolean {
  // No earlier script has got the history of a stream that an added source brings.
  if (state === null && backlog !== null) return false;
  return from >= below || (isRepeated && input.createdAt <= (passedDeletions?.until ?? -1));
}

/** Returns what an update changes in the checkpoint. `readsHistory`: it has added a backlog. */
export async function passDeletions(
  store: StoreReads,
  { end, emptyAt }: Checkpoint,
  [old, script]: readonly [ScriptDefinition | undefined, ScriptDefinition],
  readsHistory: boolean,
): Promise<Partial<Checkpoint>> {
  const hasFollowedAll =
    old?.partitioning === 'stream' &&
    old.sharedPartition === null &&
    (old.handlesDeleted || !old.keepsDeleted) &&
    old.kurrentRules === script.kurrentRules &&
    (readsHistory || isDeepStrictEqual(old.source, script.source));
  if (hasFollowedAll || end === 0) return {};
  for await (const [last] of store.records(end - 1)) {
    if (last !== undefined) return { passedDeletions: { until: last.createdAt, emptyAt } };
  }
  return {};
}
