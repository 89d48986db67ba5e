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
  /** Folds a system stream into memory until it is stopped; see {@link SystemStream}. */
  follow(streamId: string, fold: (event: RecordedEvent) => void, onProblem?: FoldReports['onProblem']): SystemStream;
}

/**
 * Makes a pipeline over `store`. The caller owns the store: stop the pipeline, then close the
 * store.
 */
export function createPipeline(store: Store, options: PipelineOptions = {}): ComposedPipeline {
  const { clock = systemClock, contact = alwaysInTouch, storeReads = store, logger, onFatal } = options;
  const slices = new WorkSlices(clock);
  const appends = new AppendPipeline(store, { clock, slices, ...options.append }, storeReads);
  const reads = createReads(storeReads, options.read, clock, contact, slices, appends.gaps);
  const subscriptions = createSubscriptions(storeReads, { ...options.subscribe, clock, contact, slices });
  let acls: StreamAcls | null = null;
  let forks: readonly ForkPoint[] | null = null;
  const follow: ComposedPipeline['follow'] = (streamId, fold, onProblem) =>
    new SystemStream(storeReads, streamId, fold, clock, { logger, onFatal, onProblem });
  let move: Move | null = null;
  const followedMove = (): Move => (move ??= new Move({ appends, reads, follow, clock }));
  return {
    get acls() {
      return (acls ??= new StreamAcls(storeReads));
    },
    get move() {
      return followedMove();
    },
    follow,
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
    reads,
    subscriptions,
    append: (append, signal) => {
      const results = (isOfMove(append) ? followedMove() : appends).append(append, signal);
      return append.streams.some(mayRemove) ? onceVisible(store, results, signal) : results;
    },
    readStream: (read, signal) => reads.readStream(read, signal),
    readAll: (read, signal) => reads.readAll(read, signal),
    loadStream: (read, signal) => reads.loadStream(read, signal),
    loadAll: (read, signal) => reads.loadAll(read, signal),
    listStreams: (query, signal) => reads.listStreams(query, signal),
    metadata: (streamId, consistency, signal) => reads.metadata(streamId, consistency, signal),
    subscribe: (target, signal) => subscriptions.subscribe(target, signal),
    async stop() {
      // End subscriptions and reads first, so that they do not wait for the appends in progress.
      subscriptions.stop();
      reads.stop();
      acls?.stop();
      await appends.stop();
      move?.stream.stop();
    },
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
