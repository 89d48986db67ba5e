/**
 * Composes the stages of a read that is too long for a load (`loads.ts`): begin (bounded) ->
 * consistency -> plan -> scan -> batches. A batch is read when the caller asks for it. When the
 * caller aborts or the server stops, the store's iterator is released at once, without waiting for
 * the caller to ask again.
 */
import { StoreError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { systemClock } from '../../lib/clock.ts';
import type { Clock } from '../../lib/clock.ts';
import { WorkSlices } from '../../lib/flow/work-slices.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import { checkOrigin, seenByRead } from '../check-store-identity.ts';
import type { Contact } from '../contact.ts';
import { alwaysInTouch } from '../contact.ts';
import { NO_EVENTS } from '../event-pipeline.ts';
import type { AllRead, EventBatch, EventPipeline, Loaded, ReadConsistency, StreamPage } from '../event-pipeline.ts';
import { QueryGaps } from '../query-gaps.ts';
import { searchRead } from '../search/search-read.ts';
import type { SearchParts } from '../search/search-read.ts';
import { Searches } from '../search/searches.ts';
import { awaitCatchUp, awaitConsistency } from './consistency.ts';
import { Loads } from './loads.ts';
import { Operations } from './operation.ts';
import { planAllRead, planStreamRead } from './read-plan.ts';
import { scan } from './scan.ts';
import type { ScanPlan, ScanStep } from './scan.ts';

export interface ReadSettings {
  /**
   * The maximum number of reads in progress; beyond: OVERLOADED. Each may hold a chunk of the store
   * and a batch, about 2 MiB.
   */
  readonly readsMax: number;
  /** How long a read waits for its consistency before DEADLINE_EXCEEDED. */
  readonly consistencyWaitMillis: number;
}

const defaultReadSettings: ReadSettings = { readsMax: 1024, consistencyWaitMillis: 10_000 };

/** The read methods of {@link EventPipeline}, with the same contracts. */
export interface Reads extends Pick<
  EventPipeline,
  'readStream' | 'readAll' | 'loadStream' | 'loadAll' | 'listStreams' | 'metadata'
> {
  /**
   * Resolves when this member has caught up with its cluster since it started, as every read waits
   * for it. Null: it has. Rejects like a read.
   */
  catchUp(signal: AbortSignal): Promise<void> | null;
  /** Reads in progress. */
  readonly active: number;
  /** Ends the reads in progress, and every later one, with NOT_SERVING. */
  stop(): void;
}

/**
 * Makes reads over `store`, which the caller owns. Missing settings are taken from
 * {@link defaultReadSettings}.
 */
export function createReads(
  store: StoreReads,
  settings: Partial<ReadSettings> = {},
  clock: Clock = systemClock,
  contact: Contact = alwaysInTouch,
  slices: WorkSlices = new WorkSlices(clock),
  gaps: QueryGaps = new QueryGaps(store),
): Reads {
  const { readsMax, consistencyWaitMillis } = { ...defaultReadSettings, ...settings };
  const operations = new Operations('reads', readsMax);
  const parts = { store, clock, contact, waitMillis: consistencyWaitMillis };
  const searches = new Searches(store, clock, slices);
  const loads = new Loads(parts, operations, gaps);
  const consistent = (consistency: ReadConsistency, signal: AbortSignal): Promise<void> =>
    awaitConsistency(parts, consistency, signal);

  async function* batches(
    read: AllRead | null,
    open: (signal: AbortSignal) => AsyncIterable<EventBatch>,
    signal: AbortSignal,
  ): AsyncGenerator<EventBatch, void, undefined> {
    const operation = operations.begin(signal);
    try {
      if (slices.over) await slices.next();
      if (read !== null) {
        if (read.store !== undefined) await checkOrigin(parts, read.store, seenByRead(read), operation.signal);
        await consistent(read.consistency, operation.signal);
      }
      yield* open(operation.signal);
    } finally {
      operation.end();
    }
  }

  return {
    get active() {
      return operations.active;
    },
    catchUp: (signal) => (store.caughtUp ? null : awaitCatchUp(parts, signal)),
    ...eventReads({ ...parts, searches, scan: (plan, signal) => scanned(plan, slices, signal) }, loads, batches),
    async listStreams(query, signal) {
      checkPageSize(query.limit);
      const operation = operations.begin(signal);
      try {
        await consistent(query.consistency, operation.signal);
        return await streamPage(store, query, clock, operation.signal);
      } finally {
        operation.end();
      }
    },
    async metadata(streamId, consistency, signal) {
      const operation = operations.begin(signal);
      try {
        await consistent(consistency, operation.signal);
        return await store.metadata(streamId);
      } finally {
        operation.end();
      }
    },
    stop: () => {
      operations.stop();
    },
  };
}

/**
 * Streams a read. `read` is null if a load has already checked the store and waited for the
 * consistency.
 */
type Batches = (
  read: AllRead | null,
  open: (signal: AbortSignal) => AsyncIterable<EventBatch>,
  signal: AbortSignal,
) => AsyncIterable<EventBatch>;

/** Reads of a stream or by a query try a load first. */
function eventReads(
  parts: SearchParts,
  loads: Loads,
  batches: Batches,
): Pick<Reads, 'loadStream' | 'loadAll' | 'readStream' | 'readAll'> {
  async function* planned(planning: Promise<ScanPlan | null>, signal: AbortSignal): AsyncGenerator<EventBatch> {
    const plan = await planning;
    signal.throwIfAborted();
    if (plan === null) return;
    for await (const { batch } of parts.scan(plan, signal)) if (batch !== null) yield batch;
  }

  return {
    loadStream: (read, signal) => loads.stream(read, signal),
    loadAll: (read, signal) => loads.all(read, signal),
    readStream: (read, signal) =>
      loadedOr(
        () => loads.stream(read, signal),
        () => batches(null, (own) => planned(planStreamRead(parts, read, own), own), signal),
      ),
    readAll(read, signal) {
      const { filter } = read;
      const open = (own: AbortSignal): AsyncIterable<EventBatch> =>
        filter?.kind === 'search'
          ? searchRead(parts, read, filter, own)
          : planned(planAllRead(parts, read, filter, own), own);
      if (read.reportsPosition === true) {
        return batches(read, (own) => withExamined(parts.store.appliedEnd, read.limit, open(own)), signal);
      }
      if (filter?.kind !== 'query' || read.includeRemovals === true) return batches(read, open, signal);
      return loadedOr(
        () => loads.all(read, signal),
        () => batches(null, open, signal),
      );
    },
  };
}

/**
 * Yields the batches of a forwards read, and then how far it has looked. `end` must be taken before
 * the read begins, because the read may miss what is applied later.
 */
async function* withExamined(
  end: number,
  limit: number | null,
  read: AsyncIterable<EventBatch>,
): AsyncGenerator<EventBatch> {
  let count = 0;
  let last = -1;
  for await (const batch of read) {
    count += batch.count;
    last = Math.max(last, batch.lastPosition);
    yield batch;
  }
  yield { ...NO_EVENTS, examined: count === limit ? last : Math.max(last, end - 1) };
}

/**
 * Yields the batch of a load, or the batches of `streamed` if the read does not fit into a load.
 */
async function* loadedOr(
  load: () => Promise<Loaded | null>,
  streamed: () => AsyncIterable<EventBatch>,
): AsyncGenerator<EventBatch, void, undefined> {
  const loaded = await load();
  if (loaded === null) yield* streamed();
  else if (loaded.batch !== null) yield loaded.batch;
}

/** The steps of a scan. Throws the signal's reason when it is aborted. */
async function* scanned(
  plan: ScanPlan,
  slices: WorkSlices,
  signal: AbortSignal,
): AsyncGenerator<ScanStep, void, undefined> {
  const steps = scan(plan, slices);
  const release = (): void => {
    // This caller is gone, and the store itself reports a failed read, which is final.
    steps.return().catch(() => undefined);
  };
  signal.addEventListener('abort', release, { once: true });
  try {
    for await (const step of steps) {
      signal.throwIfAborted();
      yield step;
    }
    signal.throwIfAborted();
  } finally {
    signal.removeEventListener('abort', release);
  }
}

function checkPageSize(limit: number): void {
  if (Number.isInteger(limit) && limit >= 1 && limit <= limits.pageSize) return;
  const rule = `1 to ${limits.pageSize}`;
  throw new StoreError('INVALID_ARGUMENT', `page_size must be ${rule}, but is ${limit}`, {
    field: 'page_size',
    limit: rule,
  });
}

/**
 * A page of streams ends early after this time, so that callers get progress within their deadline.
 * It must also have skipped this many streams, so that a slow moment alone never shortens a page.
 */
export const SHORT_PAGE = { millis: 250, skipped: 1000 };

/** Reads one stream more than the page has, to know whether another page follows. */
async function streamPage(
  store: StoreReads,
  { prefix, after, limit }: Parameters<Reads['listStreams']>[0],
  clock: Clock,
  signal: AbortSignal,
): Promise<StreamPage> {
  const end = clock.monotonicMillis() + SHORT_PAGE.millis;
  let reached: string | null = null;
  const found = await store.listStreams(prefix, after, limit + 1, (lastId, skipped) => {
    if (signal.aborted || (skipped >= SHORT_PAGE.skipped && clock.monotonicMillis() >= end)) reached = lastId;
    return reached !== null;
  });
  signal.throwIfAborted();
  const streams = found.slice(0, limit);
  return { streams, next: found.length > limit ? (streams.at(-1)?.streamId ?? null) : reached };
}
