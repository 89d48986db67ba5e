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
import type { StoreReads } from '../../ports/store-reads.ts';
import { checkOrigin, seenByRead } from '../check-store-identity.ts';
import type { Contact } from '../contact.ts';
import { alwaysInTouch } from '../contact.ts';
import type { AllRead, EventBatch, EventPipeline, Loaded, ReadConsistency, StreamPage } from '../event-pipeline.ts';
import { QueryGaps } from '../query-gaps.ts';
import { awaitCatchUp, awaitConsistency } from './consistency.ts';
import type { ConsistencyParts } from './consistency.ts';
import { Loads } from './loads.ts';
import { Operations } from './operation.ts';
import { planAllRead, planStreamRead } from './read-plan.ts';
import { scan } from './scan.ts';
import type { ScanPlan } from './scan.ts';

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
  const loads = new Loads(parts, operations, gaps);
  const consistent = (consistency: ReadConsistency, signal: AbortSignal): Promise<void> =>
    awaitConsistency(parts, consistency, signal);

  async function* batches(
    read: AllRead | null,
    makePlan: (signal: AbortSignal) => Promise<ScanPlan | null>,
    signal: AbortSignal,
  ): AsyncGenerator<EventBatch, void, undefined> {
    const operation = operations.begin(signal);
    try {
      if (slices.over) await slices.next();
      if (read !== null) {
        if (read.store !== undefined) await checkOrigin(parts, read.store, seenByRead(read), operation.signal);
        await consistent(read.consistency, operation.signal);
      }
      const plan = await makePlan(operation.signal);
      operation.signal.throwIfAborted();
      if (plan !== null) yield* scanned(plan, slices, operation.signal);
    } finally {
      operation.end();
    }
  }

  return {
    get active() {
      return operations.active;
    },
    catchUp: (signal) => (store.caughtUp ? null : awaitCatchUp(parts, signal)),
    ...eventReads(parts, loads, batches),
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
 * Streams a plan. `read` is null if a load has already checked the store and waited for the
 * consistency.
 */
type Batches = (
  read: AllRead | null,
  makePlan: (signal: AbortSignal) => Promise<ScanPlan | null>,
  signal: AbortSignal,
) => AsyncIterable<EventBatch>;

/** Reads of a stream or by a query try a load first. */
function eventReads(
  parts: ConsistencyParts,
  loads: Loads,
  batches: Batches,
): Pick<Reads, 'loadStream' | 'loadAll' | 'readStream' | 'readAll'> {
  return {
    loadStream: (read, signal) => loads.stream(read, signal),
    loadAll: (read, signal) => loads.all(read, signal),
    readStream: (read, signal) =>
      loadedOr(
        () => loads.stream(read, signal),
        () => batches(null, (own) => planStreamRead(parts, read, own), signal),
      ),
    readAll(read, signal) {
      const plan = (own: AbortSignal): Promise<ScanPlan | null> => planAllRead(parts, read, own);
      if (read.filter?.kind !== 'query') return batches(read, plan, signal);
      return loadedOr(
        () => loads.all(read, signal),
        () => batches(null, plan, signal),
      );
    },
  };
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

/** The batches of a scan. Throws the signal's reason when it is aborted. */
async function* scanned(
  plan: ScanPlan,
  slices: WorkSlices,
  signal: AbortSignal,
): AsyncGenerator<EventBatch, void, undefined> {
  const steps = scan(plan, slices);
  const release = (): void => {
    // This caller is gone, and the store itself reports a failed read, which is final.
    steps.return().catch(() => undefined);
  };
  signal.addEventListener('abort', release, { once: true });
  try {
    for await (const { batch } of steps) {
      signal.throwIfAborted();
      if (batch !== null) yield batch;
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
