/**
 * Composes the pipeline: appends, reads and subscriptions over one store.
 */
import { systemClock } from '../lib/clock.ts';
import type { Clock } from '../lib/clock.ts';
import { WorkSlices } from '../lib/flow/work-slices.ts';
import type { AppendResult } from '../domain/append.ts';
import type { RecordedEvent } from '../domain/event.ts';
import type { ForkPoint } from '../domain/store-identity.ts';
import type { StoreReads } from '../ports/store-reads.ts';
import type { Store } from '../ports/store.ts';
import type { AppendOptions } from './append/append-options.ts';
import { AppendPipeline } from './append/append-pipeline.ts';
import { mayRemove } from './append/room-for-removals.ts';
import { readForks } from './check-store-identity.ts';
import type { Contact } from './contact.ts';
import { alwaysInTouch } from './contact.ts';
import type { EventPipeline } from './event-pipeline.ts';
import { createReads } from './read/create-reads.ts';
import type { ReadSettings, Reads } from './read/create-reads.ts';
import { createSubscriptions } from './subscribe/create-subscriptions.ts';
import type { SubscriptionOptions, Subscriptions } from './subscribe/create-subscriptions.ts';
import { isOfMove, Move } from './system/move.ts';
import { StreamAcls } from './system/stream-acls.ts';
import { SystemStream } from './system/system-stream.ts';
import type { FoldReports } from './system/system-stream.ts';

export interface PipelineOptions extends Pick<FoldReports, 'logger' | 'onFatal'> {
  readonly clock?: Clock;
  /** Whether this member is in contact with its cluster. Default: always. */
  readonly contact?: Contact;
  /**
   * The store's reads within a memory budget. By default, the pipeline reads the store directly,
   * without a budget.
   */
  readonly storeReads?: StoreReads;
  /** The share of `storeReads` that {@link ComposedPipeline.forJobs} uses. Default: all of it. */
  readonly jobReads?: StoreReads;
  readonly append?: Partial<AppendOptions>;
  readonly read?: Partial<ReadSettings>;
  readonly subscribe?: Omit<SubscriptionOptions, 'clock' | 'contact' | 'slices'>;
}

/** The pipeline with its parts, for metrics and for the owners of system streams. */
export interface ComposedPipeline extends EventPipeline {
  readonly appends: AppendPipeline;
  readonly reads: Reads;
  readonly subscriptions: Subscriptions;
  /** The access control lists of streams. Followed from the first use on. */
  readonly acls: StreamAcls;
  /**
   * The state of a move from another store. The pipeline begins to follow it at the first access.
   */
  readonly move: Move;
  /**
   * The same pipeline for background work. Its reads have a limit of their own and only a share of
   * the memory, so that thousands of consumer groups cannot get an application's reads refused.
   */
  readonly forJobs: ComposedPipeline;
  /** See {@link StoreReads.readAt}. It reads what this member has applied, as a job does. */
  readonly readAt: StoreReads['readAt'];
  /** Folds a system stream into memory until it is stopped; see {@link SystemStream}. */
  follow(streamId: string, fold: (event: RecordedEvent) => void, onProblem?: FoldReports['onProblem']): SystemStream;
}

/**
 * The reads of jobs wait for memory and are not refused. The number of jobs is what limits them.
 */
const JOB_READS_MAX = 32_768;

/**
 * Makes a pipeline over `store`. The caller owns the store: stop the pipeline, then close the
 * store.
 */
export function createPipeline(store: Store, options: PipelineOptions = {}): ComposedPipeline {
  const { clock = systemClock, contact = alwaysInTouch, storeReads = store, jobReads = storeReads } = options;
  const slices = new WorkSlices(clock);
  const appends = new AppendPipeline(store, { clock, slices, ...options.append }, storeReads);
  const reads = createReads(storeReads, options.read, clock, contact, slices, appends.gaps);
  const readsOfJobs = createReads(
    jobReads,
    { ...options.read, readsMax: JOB_READS_MAX },
    clock,
    contact,
    slices,
    appends.gaps,
  );
  const subscriptions = createSubscriptions(storeReads, { ...options.subscribe, clock, contact, slices });
  let acls: StreamAcls | null = null;
  let forks: readonly ForkPoint[] | null = null;
  const follow: ComposedPipeline['follow'] = (streamId, fold, onProblem) =>
    new SystemStream(storeReads, streamId, fold, clock, { ...options, onProblem });
  let move: Move | null = null;
  const followedMove = (): Move => (move ??= new Move({ appends, reads, follow, clock }));
  const pipelineOver = (own: Reads, subscribe: EventPipeline['subscribe']): ComposedPipeline => ({
    get forJobs() {
      return forJobs;
    },
    get acls() {
      return (acls ??= new StreamAcls(storeReads));
    },
    get move() {
      return followedMove();
    },
    follow,
    readAt: (positions) => jobReads.readAt(positions),
    get identity() {
      return store.identity;
    },
    async forks(signal) {
      if (forks !== null) return forks;
      if (signal !== null) await reads.catchUp(signal);
      const found = await readForks(storeReads);
      await followedMove().stream.settled();
      return (forks ??= found);
    },
    awaitsImport: () => appends.awaitsImport(),
    appends,
    reads: own,
    subscriptions,
    append: (append, signal) => {
      const results = (isOfMove(append) ? followedMove() : appends).append(append, signal);
      return append.streams.some(mayRemove) ? onceVisible(store, results, signal) : results;
    },
    ...readMethods(own),
    subscribe,
    async *records(from, signal) {
      await storeReads.awaitLinearizable(signal);
      for await (const items of storeReads.records(from)) {
        signal.throwIfAborted();
        yield items;
      }
    },
    async stop() {
      // End subscriptions and reads first, so that they do not wait for the appends in progress.
      for (const part of [subscriptions, reads, readsOfJobs, acls]) part?.stop();
      await appends.stop();
      move?.stream.stop();
    },
  });
  const forJobs = pipelineOver(readsOfJobs, (target, signal) =>
    subscriptions.subscribe({ ...target, storeReads: jobReads }, signal),
  );
  return pipelineOver(reads, (target, signal) => subscriptions.subscribe(target, signal));
}

function readMethods(reads: Reads): Omit<Reads, 'catchUp' | 'active' | 'stop'> {
  return {
    readStream: (read, signal) => reads.readStream(read, signal),
    readAll: (read, signal) => reads.readAll(read, signal),
    loadStream: (read, signal) => reads.loadStream(read, signal),
    loadAll: (read, signal) => reads.loadAll(read, signal),
    listStreams: (query, signal) => reads.listStreams(query, signal),
    metadata: (streamId, consistency, signal) => reads.metadata(streamId, consistency, signal),
  };
}

/**
 * Appends are answered before they are applied. Until a removal is applied, consumer groups would
 * still deliver events that the caller was told are gone.
 */
async function onceVisible(
  store: Store,
  appended: Promise<readonly AppendResult[]>,
  signal: AbortSignal,
): Promise<readonly AppendResult[]> {
  const results = await appended;
  const end = Math.max(...results.map(({ lastPosition }) => lastPosition + 1));
  // The append is durable even if the wait fails.
  await store.waitForApplied(end, signal).catch(() => undefined);
  return results;
}
