/**
 * Bundles streams while the member has next to nothing else to do, so that first loads gain too. It
 * follows the store's order, and bundles a window when it meets the last record of that window.
 */
import { visibleFrom } from '../../../domain/removal/retention.ts';
import { SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import { delay } from '../../../lib/clock.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { StoredRecord } from '../../record/record.ts';
import { recordsIn } from '../../record/removed-records.ts';
import { RecordLoader } from '../load/load-records.ts';
import { readRecords } from '../read/read-records.ts';
import type { ReclaimableState } from '../reclaimable-state.ts';
import { readHeads } from '../state-view.ts';
import type { FoundStream } from '../state-view.ts';
import { BUNDLE_BYTES_MAX, BUNDLE_RECORDS_MIN, WINDOW_REVISIONS, windowOf } from './bundle.ts';
import type { Bundles } from './bundles.ts';

/** The pass begins after this time with fewer than this many new events and reads in a second. */
export const IDLE_MILLIS = 10_000;
export const IDLE_RATE = 20;
/** It works this long, and then pauses as long as it has worked. */
const STEP_MILLIS = 20;
/**
 * It goes back this many events for each bundle that there can be. Older ones would only be
 * dropped.
 */
const EVENTS_PER_BUNDLE = 32;

/** Works until the signal is aborted, and then rejects with its reason. */
export async function bundleWhileIdle(
  state: ReclaimableState,
  bundles: Bundles,
  clock: Clock,
  signal: AbortSignal,
): Promise<never> {
  const activity = (): number => state.view().end + bundles.reads;
  let stepBegan = 0;
  const rest = async (millis: number): Promise<void> => {
    for (let wait = millis; ; wait = IDLE_MILLIS) {
      const before = activity();
      await delay(clock, wait, signal);
      if (activity() - before <= Math.ceil((IDLE_RATE * wait) / 1000) && bundles.hasRoom) break;
    }
    stepBegan = clock.monotonicMillis();
  };
  const pace = async (): Promise<void> => {
    signal.throwIfAborted();
    const worked = clock.monotonicMillis() - stepBegan;
    if (worked >= STEP_MILLIS || !bundles.hasRoom) await rest(Math.max(worked, STEP_MILLIS));
  };
  for (;;) {
    await rest(IDLE_MILLIS);
    bundles.passed = Math.max(bundles.passed, state.view().end - EVENTS_PER_BUNDLE * bundles.capacity);
    while (bundles.passed < state.view().end && state.isConsistent()) {
      const { records, end } = await nextRecords(state, bundles.passed);
      for (const [stream, record] of await lastOfWindows(state, records)) {
        await bundleWindow(state, bundles, stream, record);
        await pace();
      }
      bundles.passed = end;
      await pace();
    }
  }
}

/** Reads one chunk, because the pass may rest for hours before it needs the next one. */
async function nextRecords(
  state: ReclaimableState,
  from: number,
): Promise<{ readonly records: readonly StoredRecord[]; readonly end: number }> {
  const view = state.view();
  for await (const items of readRecords(view, from)) {
    const last = items.at(-1);
    if (last !== undefined) return { records: recordsIn(items), end: last.firstPosition + last.count };
  }
  return { records: [], end: view.end };
}

async function lastOfWindows(
  state: ReclaimableState,
  all: readonly StoredRecord[],
): Promise<(readonly [FoundStream, StoredRecord])[]> {
  const records = all.filter(
    ({ firstRevision, streamId }) =>
      firstRevision % WINDOW_REVISIONS >= BUNDLE_RECORDS_MIN - 1 && !streamId.startsWith(SYSTEM_PREFIX),
  );
  const streamIds = records.map(({ streamId }) => streamId);
  const heads = await readHeads(state.view().keyValue, streamIds);
  return records.flatMap((record, i) => {
    const head = heads[i] ?? null;
    const end = record.firstRevision + record.count;
    const isLast = head !== null && (end > head.lastRevision || windowOf(end) > windowOf(record.firstRevision));
    return isLast ? [[{ streamId: record.streamId, head }, record] as const] : [];
  });
}

async function bundleWindow(
  state: ReclaimableState,
  bundles: Bundles,
  stream: FoundStream,
  newest: StoredRecord,
): Promise<void> {
  const { streamId, head } = stream;
  const [{ stamp }, view] = [bundles, state.view()];
  const window = windowOf(newest.firstRevision);
  const [retention] = await state.retentions.of([streamId]);
  const kept = retention === undefined ? 0 : visibleFrom(retention, head.lastRevision, state.lastCreatedAt()).revision;
  const first = Math.max(kept, window * WINDOW_REVISIONS);
  const last = newest.firstRevision + newest.count - 1;
  const isTooLarge = ((last - first + 1) * newest.bytes.length) / newest.count > BUNDLE_BYTES_MAX;
  if (first > last || isTooLarge || !bundles.gainsFrom(head.streamNumber, first, last - first + 1)) return;
  const items = await new RecordLoader(view.keyValue, null).ofStream(stream, { first, last }, BUNDLE_BYTES_MAX);
  const records = recordsIn(items ?? []).filter(({ firstRevision }) => windowOf(firstRevision) === window);
  bundles.add(stamp, await view.visible(records));
}
