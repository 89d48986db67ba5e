/**
 * One pass of a subscription over the store, from its progress up to a fixed end. It opens the
 * store's iterator when the first step is requested. It can be released at any time; a new pass
 * then continues from the progress.
 */
import type { CompiledFilter } from '../../domain/query/compiled-filter.ts';
import { lookupsOf, typeLookupOf } from '../../domain/query/lookup.ts';
import type { WorkSlices } from '../../lib/flow/work-slices.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { SubscriptionTarget } from '../event-pipeline.ts';
import { openAll } from '../read/read-plan.ts';
import { scan, wholeScan } from '../read/scan.ts';
import type { ScanPlan, ScanStep } from '../read/scan.ts';
import type { SubscriptionProgress } from './progress.ts';

export class CatchUpPass {
  /** The pass covers every position below it. */
  readonly end: number;
  readonly #steps: AsyncGenerator<ScanStep, void, undefined>;

  constructor(
    store: StoreReads,
    target: SubscriptionTarget,
    filter: CompiledFilter | null,
    progress: SubscriptionProgress,
    end: number,
    batchBytesMax: number,
    slices: WorkSlices,
  ) {
    this.end = end;
    this.#steps = passSteps(store, target, filter, progress, end, batchBytesMax, slices);
  }

  /** The next step; null when the pass has reached its end. */
  async step(): Promise<ScanStep | null> {
    const next = await this.#steps.next();
    return next.done === true ? null : next.value;
  }

  /** Releases the store's iterator. */
  release(): void {
    // The store itself reports a failed read, and this pass has no caller any more.
    this.#steps.return().catch(() => undefined);
  }
}

async function* passSteps(
  store: StoreReads,
  target: SubscriptionTarget,
  filter: CompiledFilter | null,
  progress: SubscriptionProgress,
  end: number,
  batchBytesMax: number,
  slices: WorkSlices,
): AsyncGenerator<ScanStep, void, undefined> {
  if (progress.position >= end) return;
  const bounds = { ...wholeScan, untilPosition: end, batchBytesMax, batchEventsMax: target.catchUpEvents };
  let plan: ScanPlan;
  if (target.kind === 'stream') {
    const { streamId } = target;
    const from = progress.revision ?? (await firstRevisionFrom(store, streamId, progress.position));
    progress.revision = from;
    plan = {
      ...bounds,
      by: 'revision',
      from,
      open: (next) => store.readStream(streamId, next, 'forwards'),
      store,
    };
  } else {
    const from = progress.position;
    const { includeSystem = false, visibility = null } = target;
    const types = typeLookupOf(target.filter);
    plan = {
      ...bounds,
      from,
      filter,
      includeSystem,
      visibility,
      ...openAll(store, filter, 'forwards', target.includeRemovals, true, lookupsOf(target.filter), types),
    };
  }
  yield* scan(plan, slices);
}

/**
 * The revision of the stream's first event at or after `position`, even if that event does not
 * exist yet.
 */
async function firstRevisionFrom(store: StoreReads, streamId: string, position: number): Promise<number> {
  const summary = await store.stream(streamId);
  if (summary === null) return 0;
  const { lastPosition, lastRevision } = summary;
  if (lastPosition < position) return lastRevision + 1;
  for await (const chunk of store.readStream(streamId, lastRevision, 'backwards')) {
    for (const append of chunk) {
      const before = Math.min(append.count, position - append.firstPosition);
      if (before > 0) return append.firstRevision + before;
    }
  }
  return 0;
}
