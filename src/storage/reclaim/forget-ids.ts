/**
 * Frees the space of forgotten events in the event id index. This rewrites a whole run, so it is
 * done only when at least a quarter of the entries can go, judging by a sample of the buckets.
 *
 * Each write is small and atomic, and lookups and merges continue meanwhile. No progress is stored:
 * after a crash, the next full pass finds what is left.
 *
 * Removing entries with their records would rewrite a bucket for each event. Removing them in
 * merges would slow appends, and miss the largest runs, which are never merged again.
 */
import type { ReclaimableState } from '../state/reclaimable-state.ts';
import type { LiveRun } from '../state/event-id-index/live-runs.ts';
import { eventIdBucketKey } from '../state/keys.ts';
import { checkedBucket, withoutForgotten } from '../state/event-id-index/id-bucket.ts';
import { compactRange } from './compact-ranges.ts';
import type { ForgottenPositions } from './forgotten-positions.ts';
import type { Pace } from '../../lib/flow/pace.ts';

const BUCKETS_AT_ONCE = 64;
/** Buckets in a sample. */
const SAMPLES = 16;
const FORGOTTEN_SHARE_MIN = 0.25;

/** Removes the entries of these events from the runs where it pays. Returns the bytes freed. */
export async function forgetIds(
  state: ReclaimableState,
  forgotten: ForgottenPositions,
  pace: Pick<Pace, 'spend'>,
  signal: AbortSignal,
): Promise<number> {
  const done = new Set<number>();
  let freed = 0;
  for (;;) {
    // Runs may be merged meanwhile. The new one is then looked at, too.
    const run = state.eventIds.runs.find(({ id, first, end }) => {
      return !done.has(id) && first < forgotten.end && end > forgotten.first;
    });
    if (run === undefined) return freed;
    done.add(run.id);
    if (!(await pays(state, run, forgotten))) continue;
    for (let bucket = run.fromBucket; bucket < run.toBucket; bucket += BUCKETS_AT_ONCE) {
      const removal = await state.eventIds.shrink(run, bucket, bucket + BUCKETS_AT_ONCE, (one) => forgotten.has(one));
      freed += removal.freed;
      await pace.spend(2 * removal.read - removal.freed, signal);
    }
    const keyOf = (bucket: number): Uint8Array => eventIdBucketKey(run.level, run.run, bucket);
    await compactRange(state.keyValue, keyOf, run.fromBucket, run.toBucket, pace, signal);
  }
}

/** Whether enough of the run can go. Hashes spread events evenly over its buckets. */
async function pays(state: ReclaimableState, run: LiveRun, forgotten: ForgottenPositions): Promise<boolean> {
  const { level, first, end, fromBucket, toBucket } = run;
  if (forgotten.countIn(first, end) < (end - first) * FORGOTTEN_SHARE_MIN) return false;
  const step = Math.max(1, Math.floor((toBucket - fromBucket) / SAMPLES));
  const keys: Uint8Array[] = [];
  for (let bucket = fromBucket; bucket < toBucket; bucket += step) keys.push(eventIdBucketKey(level, run.run, bucket));
  let before = 0;
  let after = 0;
  for (const value of await state.view().keyValue.getMany(keys)) {
    // Missing buckets were merged meanwhile.
    if (value === null) continue;
    before += value.length;
    after += withoutForgotten(checkedBucket(value), (place) => forgotten.has(first + place)).length;
  }
  return before > 0 && before - after >= before * FORGOTTEN_SHARE_MIN;
}
