/**
 * The interface of the pipeline, which the API layer calls. Requests are well-formed, because the
 * API layer builds them with the validators of `src/domain`. The pipeline decides everything else.
 */
import type { Append, AppendResult, Sequence } from '../domain/append.ts';
import type { StoreError } from '../domain/errors.ts';
import type { MoveState } from '../domain/move/record.ts';
import type { Filter } from '../domain/query/filter.ts';
import type { SearchFindings } from '../domain/query/search-findings.ts';
import type { Search } from '../domain/query/search.ts';
import type { ForkPoint, StoreIdentity } from '../domain/store-identity.ts';
import type { ReadDirection, StoreReads, StreamDocument, StreamSummary } from '../storage/ports/store-reads.ts';
import type { PageItem } from '../storage/record/removed-records.ts';

export { LOAD_BYTES_MAX } from '../storage/ports/store-reads.ts';
export type { StreamDocument };

/** How fresh a read must be. */
export type ReadConsistency =
  | { readonly kind: 'linearizable' }
  | { readonly kind: 'at-least'; readonly position: number }
  | { readonly kind: 'local' };

/** Which streams a reader may see. Events of the others are left out. */
export interface Visibility {
  /**
   * Those of the streams that the reader may not see. Calls `streamIds` only if the answer depends
   * on them. Throws or rejects when the reader has lost all access.
   */
  readonly hidden: (streamIds: () => Iterable<string>) => ReadonlySet<string> | Promise<ReadonlySet<string>>;
}

export interface StreamRead {
  readonly streamId: string;
  readonly direction: ReadDirection;
  /** Null: the stream's first (forwards) or last (backwards) event. */
  readonly fromRevision: number | null;
  /** The maximum number of events; null: no limit. */
  readonly limit: number | null;
  readonly consistency: ReadConsistency;
  /**
   * The store that `fromRevision` belongs to. See `checkOrigin` for other stores. If it is absent,
   * any store will do.
   */
  readonly store?: StoreIdentity | undefined;
  /** Lets a load be long. Only a caller that accounts for the memory of the answer may set it. */
  readonly mayBeLong?: boolean;
}

export interface AllRead {
  readonly direction: ReadDirection;
  /**
   * `time` is in microseconds: a forwards read begins with the first event at or after it, a
   * backwards read with the last event at or before it. Null: the first or last event.
   */
  readonly from:
    | { readonly kind: 'position'; readonly position: number }
    | { readonly kind: 'time'; readonly micros: number }
    | null;
  readonly limit: number | null;
  readonly filter: Filter | Search | null;
  /** Whether to include events of system streams. Default: false. */
  readonly includeSystem?: boolean;
  /**
   * The read leaves out the system events, and the events of a move's take-over, below this
   * position. Loads ignore it.
   */
  readonly importedEnd?: number;
  /** Whether to include removal notices (`read/removal-notices.ts`). Default: false. */
  readonly includeRemovals?: boolean | undefined;
  /** Whether a forwards `readAll` ends with a batch that has `examined`. Loads ignore it. */
  readonly reportsPosition?: boolean | undefined;
  /** Absent: all streams. */
  readonly visibility?: Visibility;
  readonly consistency: ReadConsistency;
  /**
   * The store that the position belongs to. See `checkOrigin` for other stores. If it is absent,
   * any store will do.
   */
  readonly store?: StoreIdentity | undefined;
}

/**
 * Events in the requested order. `wire` is a complete ReadResponse message and is never modified.
 * Finish with a subscription's batch before asking for the next message: that may empty the batch.
 */
export interface EventBatch {
  readonly wire: Uint8Array;
  /** Nothing else refers to `wire`, so the receiver may pass it to `freeIfOwn`. */
  readonly isOwn?: true;
  /** The number of events. It is at least 1, unless the batch has `progress` or `examined`. */
  readonly count: number;
  /** Revision and position of the batch's last event. */
  readonly lastRevision: number;
  readonly lastPosition: number;
  /** How far the search has come, in each batch of a search. See the message SearchProgress. */
  readonly progress?: {
    readonly nextPosition: number | undefined;
    readonly examined: number;
    readonly remaining: number;
    readonly advice?: string | undefined;
    readonly count?: number;
    readonly findings?: SearchFindings;
  };
  /** The position up to which the read has returned every match. It is -1 in an empty store. */
  readonly examined?: number;
}

/** The base of a batch that only reports how far a read has come. */
export const NO_EVENTS: EventBatch = { wire: new Uint8Array(0), count: 0, lastRevision: -1, lastPosition: -1 };

/** The whole answer to a short read. */
export interface Loaded {
  /** Null means that the read has no events. */
  readonly batch: EventBatch | null;
}

export interface LoadedStream extends Loaded {
  /** The revision of the stream's last event, which the batch need not contain. */
  readonly lastRevision: number;
}

export type SubscriptionTarget = (
  | {
      readonly kind: 'stream';
      readonly streamId: string;
      readonly start: SubscriptionStart;
      /**
       * Whether a tombstone also ends the subscription while it is live, with STREAM_TOMBSTONED. By
       * default, only a read of the store finds the tombstone.
       */
      readonly endsAtTombstone?: boolean;
      /** Whether a start after revision 0 waits for that event. By default, it must exist. */
      readonly awaitsFirstEvent?: boolean;
    }
  | {
      readonly kind: 'all';
      readonly filter: Filter | Search | null;
      readonly start: SubscriptionStart;
      /** As in {@link AllRead}. */
      readonly includeSystem?: boolean;
      readonly includeRemovals?: boolean | undefined;
      readonly visibility?: Visibility;
      /**
       * Each time this many more positions were examined, counted from the start, a message reports
       * at least the last of them at once. By default, only the settings decide when checkpoints
       * are sent.
       */
      readonly checkpointEvery?: number | undefined;
    }
) & {
  /**
   * The store that the start belongs to. See `checkOrigin` for other stores. If it is absent, any
   * store will do, unless `needsStore` is set.
   */
  readonly store?: StoreIdentity | undefined;
  /** Whether a start without `store` must be older than every fork. See `checkUnknownOrigin`. */
  readonly needsStore?: boolean;
  /**
   * Whether `caught-up` follows all events that were acknowledged before the request, which needs a
   * leader. By default, it follows those that this member has applied.
   */
  readonly linearizable?: boolean;
  /**
   * The most events in a batch that is read from the store. By default, only bytes limit a batch.
   */
  readonly catchUpEvents?: number | undefined;
  /** What the subscription catches up through. By default, it uses the reads of applications. */
  readonly storeReads?: StoreReads;
};

/** `after`: after this revision (stream) or position (all). */
export type SubscriptionStart =
  | { readonly kind: 'beginning' }
  | { readonly kind: 'after'; readonly value: number }
  | { readonly kind: 'end' };

/**
 * `position` is the last position examined; null when there was none. `nextPosition` is the first
 * one that will be.
 */
export type SubscriptionMessage =
  | {
      readonly kind: 'confirmed';
      readonly subscriptionId: string;
      readonly nextPosition: number;
      readonly includesRemovals?: true;
    }
  | { readonly kind: 'events'; readonly batch: EventBatch }
  | { readonly kind: 'caught-up'; readonly position: number | null }
  | { readonly kind: 'fell-behind'; readonly position: number | null }
  | { readonly kind: 'checkpoint'; readonly position: number };

export interface StreamPage {
  readonly streams: readonly StreamSummary[];
  /** The id after which the next page begins, or null if no page follows. Any page may be empty. */
  readonly next: string | null;
}

/** The caller of a sequence, unless that is an administrator. */
export interface Importer {
  readonly user: string;
  /** Returns the error for a jump that would remove the stream's events, or null if it may. */
  readonly refusalOfRemoval: (streamId: string) => StoreError | null;
}

/** The pipeline, as a caller uses it. */
export type CallerPipeline = Omit<EventPipeline, 'stop' | 'forks' | 'awaitsImport' | 'move' | 'records'>;

export interface EventPipeline {
  /** Cluster id and lineage of the store. Null while this process belongs to no cluster. */
  readonly identity: StoreIdentity | null;

  /**
   * Returns the forks that led to this store, oldest first. Waits, and rejects like a read, until
   * this member has caught up. Pass null as `signal` if the member has just committed an append,
   * and so need not wait.
   */
  forks(signal: AbortSignal | null): Promise<readonly ForkPoint[]>;

  /** The move into this store, if there is one. It is known once {@link forks} has resolved. */
  readonly move: { readonly state: MoveState | null };

  /** Whether the store still awaits an import, as far as this member has applied. */
  awaitsImport(): Promise<boolean>;

  /**
   * Decides and commits one atomic append, which is durable when the promise resolves. Returns one
   * result for each stream, in order. When a caller submits appends one after the other without
   * awaiting, they are decided in that order. Only an append whose condition needs a search of the
   * store may be decided later. Rejects with StoreError. Aborting before the decision cancels the
   * append; aborting later only ends the wait.
   * If a stream has several parts, each gets a result; for a repetition, each of `wholeStreams`.
   * A change of metadata, a deletion and an erasure are also visible on this member by then.
   */
  append(append: Append, signal: AbortSignal): Promise<readonly AppendResult[]>;

  /**
   * Like {@link append} for each part, in the same queue. Returns the results of the parts before
   * the first refusal, and rejects only if that is the first part.
   */
  appendSequence(sequence: Sequence, signal: AbortSignal, importer?: Importer): Promise<readonly AppendResult[]>;

  /**
   * Rejects with STREAM_NOT_FOUND when the stream has no events. A forwards read that begins after
   * the stream's next revision is empty, or rejects with BEYOND_END if it names a store. A batch is
   * read only when the caller asks for it.
   */
  readStream(read: StreamRead, signal: AbortSignal): AsyncIterable<EventBatch>;

  /** Rejects with BEYOND_END when a forwards read begins after the store's next position. */
  readAll(read: AllRead, signal: AbortSignal): AsyncIterable<EventBatch>;

  /**
   * Answers {@link readStream} in one piece, with the same errors. Loads that wait at the same time
   * share their work. Returns null if the read does not fit into one piece. The caller must then
   * stream it.
   */
  loadStream(read: StreamRead, signal: AbortSignal): Promise<LoadedStream | null>;

  /** Like {@link loadStream} for {@link readAll}. Only a query or an indexed search can fit. */
  loadAll(read: AllRead, signal: AbortSignal): Promise<Loaded | null>;

  /**
   * Rejects with BEYOND_END when the store has not reached the start. After that it ends only when
   * it is aborted (rejects with the signal's reason), or when the server stops or loses its cluster
   * (NOT_SERVING). A message is produced only when the consumer asks for it, which gives
   * back-pressure.
   */
  subscribe(target: SubscriptionTarget, signal: AbortSignal): AsyncIterable<SubscriptionMessage>;

  listStreams(
    query: {
      readonly prefix: string;
      readonly after: string | null;
      readonly limit: number;
      readonly consistency: ReadConsistency;
    },
    signal: AbortSignal,
  ): Promise<StreamPage>;

  /** The stream's metadata, or null when it never had any. Rejects with STREAM_TOMBSTONED. */
  metadata(streamId: string, consistency: ReadConsistency, signal: AbortSignal): Promise<StreamDocument | null>;

  /** See `StoreReads.records`. They include removed events, so no caller may get them. */
  records(from: number, signal: AbortSignal): AsyncIterable<readonly PageItem[]>;

  /**
   * Rejects new requests (NOT_SERVING), ends reads and subscriptions, and finishes the admitted
   * appends. Resolves when all appends are answered.
   */
  stop(): Promise<void>;
}
