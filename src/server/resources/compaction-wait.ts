/**
 * Keeps large appends from outrunning RocksDB's compaction. They fill memtables quickly, and each
 * memtable becomes a file of level 0. With 20 such files, RocksDB slows down all writes.
 */
import { delay } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Store } from '../../storage/ports/store.ts';

/** RocksDB begins a compaction at 4 files, so a wait for fewer than this ends by itself. */
export const LEVEL_0_FILES_MAX = 5;
/** Shorter than the time for which an append may wait in the queue. */
export const WAIT_MILLIS = 8_000;
const CHECK_MILLIS = 100;

/** Resolves when level 0 has room, or after {@link WAIT_MILLIS}. Never rejects. */
export async function untilCompacted(store: Pick<Store, 'gauges'>, clock: Clock): Promise<void> {
  const end = clock.monotonicMillis() + WAIT_MILLIS;
  while (clock.monotonicMillis() < end) {
    // A store that has failed or closed reports that to the append.
    const gauges = await store.gauges().catch(() => null);
    if ((gauges?.get('rocksdb_level0_files') ?? 0) < LEVEL_0_FILES_MAX) return;
    await delay(clock, CHECK_MILLIS);
  }
}
