/**
 * Erases the snapshots that command handlers have made of a projection's erased output.
 *
 * Invariant: it finds its work in `$erasures`, and the checkpoint passes the cause of that work
 * only afterwards. So the next leader completes it, and the status of an erasure waits for it.
 */
import { SNAPSHOT_PREFIX } from '../../../domain/removal/command-snapshot.ts';
import { isSystemStream } from '../../../domain/removal/stream-metadata.ts';
import { eraseSnapshotsIn } from '../../../pipeline/system/erase-snapshots.ts';
import { namedLikeSnapshots } from '../../../pipeline/system/find-snapshots.ts';
import type { RunnerParts } from '../runner-parts.ts';
import { erasuresIn } from '../store-events.ts';
import { originOf, reasonOf } from './clearing.ts';

/** Follows the projection's own erasures between two revisions of `$erasures`. Idempotent. */
export async function eraseOutputSnapshots(
  { store, pipeline: system, signal }: RunnerParts,
  name: string,
  from: number,
  end: number,
): Promise<void> {
  if ((await store.listStreams(SNAPSHOT_PREFIX, null, 1)).length === 0) return;
  for await (const [cause, streamId] of erasuresIn(store, from, end)) {
    if (streamId === null || isSystemStream(streamId) || originOf(cause)?.projection !== name) continue;
    const streams = await Array.fromAsync(namedLikeSnapshots(streamId, system, signal));
    await eraseSnapshotsIn(streams, { cause, reason: reasonOf(name), system, signal });
  }
}
