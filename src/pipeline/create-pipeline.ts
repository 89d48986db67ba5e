/**
 * Composes the pipeline: appends, reads and subscriptions over one store.
 */
import { systemClock } from '../lib/clock.ts';
import type { Clock } from '../lib/clock.ts';
import { WorkSlices } from '../lib/flow/work-slices.ts';
import type { AppendParts, AppendResult } from '../domain/append.ts';
import type { RecordedEvent } from '../domain/event.ts';
import type { ForkPoint } from '../domain/store-identity.ts';
import type { StoreReads } from '../storage/ports/store-reads.ts';
import type { Store } from '../storage/ports/store.ts';
import type { AppendOptions } from './append/append-options.ts';
import { AppendPipeline } from './append/append-pipeline.ts';
import { mayRemove } from './append/room-for-removals.ts';
import { readForks } from './check-store-identity.ts';
import type { Contact } from './contact.ts';
import { alwaysInTouch } from './contact.ts';
import type { EventPipeline } from './event-pipeline.ts';
import { isOfMove, Move } from './import/move.ts';
import { createReads } from './read/create-reads.ts';
import type { ReadSettings, Reads } from './read/create-reads.ts';
import { createSubscriptions } from './subscribe/create-subscriptions.ts';
import type { SubscriptionOptions, Subscriptions } from './subscribe/create-subscriptions.ts';
import { StreamAcls } from './system/stream-acls.ts';
import { SystemStream } from './system/system-stream.ts';
import type { FoldReports } from './system/system-stream.ts';

type Results = Promise<readonly AppendResult[]>;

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
  const jobSettings = { ...options.read, readsMax: JOB_READS_MAX };
  const readsOfJobs = createReads(jobReads, jobSettings, clock, contact, slices, appends.gaps);
  const subscriptions = createSubscriptions(storeReads, { ...options.subscribe, clock, contact, slices });
  let acls: StreamAcls | null = null;
  let forks: readonly ForkPoint[] | null = null;
  const follow: ComposedPipeline['follow'] = (streamId, fold, onProblem) =>
    new SystemStream(storeReads, streamId, fold, clock, { ...options, onProblem });
  const appendSequence: EventPipeline['appendSequence'] = (sequence, signal, importer) =>
    appends.append({ ...sequence, condition: null }, signal, { importer });
  let move: Move | null = null;
  const followedMove = (): Move => (move ??= new Move({ appendSequence, reads, follow, clock }));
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
    awaitsImport: () => appends.importWait.isAwaited(),
    appends,
    reads: own,
    subscriptions,
    append: (append, signal) => answered(store, append, appends.append(append, signal), signal),
    appendSequence: (sequence, signal, importer) => {
      const next = isOfMove(sequence) ? followedMove() : { appendSequence };
      return answered(store, sequence, next.appendSequence(sequence, signal, importer), signal);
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

type ReadMethods = Pick<Reads, 'readStream' | 'readAll' | 'loadStream' | 'loadAll' | 'listStreams' | 'metadata'>;

function readMethods({ readStream, readAll, loadStream, loadAll, listStreams, metadata }: Reads): ReadMethods {
  return { readStream, readAll, loadStream, loadAll, listStreams, metadata };
}

/**
 * Appends are answered before they are applied. Until a removal is applied, consumer groups would
 * still deliver events that the caller was told are gone.
 */
function answered(store: Store, { streams }: AppendParts, appended: Results, signal: AbortSignal): Results {
  if (!streams.some(mayRemove)) return appended;
  return appended.then(async (results) => {
    const end = Math.max(...results.map(({ lastPosition }) => lastPosition + 1));
    // The append is durable even if the wait fails.
    await store.waitForApplied(end, signal).catch(() => undefined);
    return results;
  });
}
