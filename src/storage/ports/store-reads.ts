/**
 * The part of the store port that reads and follows the applied state. It changes nothing, so every
 * member offers it.
 */
import type { DecisionFacts, DecisionNeed } from '../../domain/append.ts';
import type { IndexStatus } from '../../domain/query/index-definition.ts';
import type { Lookup, TypeLookup } from '../../domain/query/lookup.ts';
import type { Query } from '../../domain/query/query.ts';
import type { VisibleFrom } from '../../domain/removal/retention.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import type { PageItem } from '../record/removed-records.ts';
import type { StoredAppend } from '../record/stored-append.ts';

export type ReadDirection = 'forwards' | 'backwards';

/** A stream in a listing. */
export interface StreamSummary {
  readonly streamId: string;
  readonly lastRevision: number;
  readonly firstPosition: number;
  readonly lastPosition: number;
}

/** The metadata of a stream. */
export interface StreamDocument {
  /** JSON. */
  readonly data: Uint8Array;
  /** The expected revision for the next change. */
  readonly revision: number;
  /** Whether the stream is deleted. */
  readonly deleted: boolean;
  /** The events below this revision were removed when the document was set. */
  readonly removedBelow: number;
  /** Whether `$forgetRemovedIds` applies. It does not if an older leader has stored it. */
  readonly forgetsIds?: true | undefined;
}

/** The most that one load returns: events of a stream, or appends of a query, and their bytes. */
export const LOAD_EVENTS_MAX = 128;
export const LOAD_BYTES_MAX = 128 * 1024;
/** The same limits for a long load. */
export const LONG_LOAD_EVENTS_MAX = 2048;
export const LONG_LOAD_BYTES_MAX = 1024 * 1024;

/** Returns whether a load may return these appends. */
export function fitsIntoLoad(appends: readonly StoredAppend[]): boolean {
  return (
    appends.length <= LOAD_EVENTS_MAX && appends.reduce((sum, { bytes }) => sum + bytes.length, 0) <= LOAD_BYTES_MAX
  );
}

/**
 * Returns whether a load may have this query. Only short queries qualify, because a load does not
 * pause between its types and tags.
 */
export function isShortQuery({ items }: Query): boolean {
  return items.reduce((sum, { types, tags }) => sum + types.length + tags.length, 0) <= 16;
}

/** The events that a load asks for. See `StreamRead`. */
export interface StreamLoad {
  readonly streamId: string;
  readonly direction: ReadDirection;
  readonly fromRevision: number | null;
  readonly limit: number | null;
  /** With this, the answer may have `events` instead of `appends`, and be as long as it says. */
  readonly encoded?: 'short' | 'long';
}

/** Exactly the events that a load asked for, as a ReadResponse message. */
export interface EncodedEvents {
  readonly wire: Uint8Array;
  /** Nothing else refers to `wire`. */
  readonly isOwn: true;
  readonly count: number;
  readonly lastRevision: number;
  readonly lastPosition: number;
}

export interface StreamPart {
  readonly events?: EncodedEvents;
  /** The revision is -1 if the stream does not exist. */
  readonly lastRevision: number;
  /**
   * The appends, in the direction of the load. The first and the last may have more events than the
   * load asked for.
   */
  readonly appends: readonly StoredAppend[];
}

/**
 * Receives every append as soon as it is visible to reads, in the order of positions. Leaves out
 * only events that were removed before this member received them. Must not throw.
 */
export type AppliedListener = (appends: readonly StoredAppend[]) => void;

/**
 * Whether a listing ends although it has fewer streams than its limit. The store asks between two
 * bounded steps, with the last id that it has examined, and the number of streams that it left out.
 */
export type EndsListing = (lastId: string, skipped: number) => boolean;

/** Whether a read needs the events of system streams: all, none, or those of some streams. */
export type NeedsSystem = boolean | ((streamId: string) => boolean);

/** The streams whose ids begin with a text, or one stream. */
export type WantedStreams = string | { readonly streamId: string };

export interface StoreReads {
  /** Null until this process belongs to a cluster. Constant after that, until the process ends. */
  readonly identity: StoreIdentity | null;

  /** Number of events visible to reads: exactly the positions below it exist. Never decreases. */
  readonly appliedEnd: number;

  /** Loads facts from the applied state. Sees at least everything applied before the call. */
  loadForDecision(need: DecisionNeed): Promise<DecisionFacts>;

  /**
   * Resolves when everything that any member acknowledged before the call is visible here. A
   * linearizable read may then begin.
   */
  awaitLinearizable(signal: AbortSignal): Promise<void>;

  /**
   * Whether {@link awaitLinearizable} has resolved since the store was opened, and the state is
   * consistent. Until it has resolved, reads may show what was removed or erased while this member
   * was away. While the state is inconsistent, because a snapshot is arriving, reads reject with
   * NOT_SERVING, including those in progress.
   */
  readonly caughtUp: boolean;

  /** Resolves when `appliedEnd >= end`. Rejects with the signal's reason if it is aborted. */
  waitForApplied(end: number, signal: AbortSignal): Promise<void>;

  /** Calls `listener` for everything applied from now on. Returns a function that stops this. */
  onApplied(listener: AppliedListener): () => void;

  /**
   * Makes committed appends visible without delay, until the returned function is called. Call that
   * only once. Otherwise a member may gather appends for a few milliseconds. Absent if the store
   * never does.
   */
  keepCurrent?(): () => void;

  /**
   * Resolves when the appends that this member has gathered as the leader are visible. Returns null
   * if they already are. Rejects with the signal's reason. Absent if the store never gathers.
   */
  applyGathered?(signal: AbortSignal): Promise<void> | null;

  /**
   * The stream. Null if it does not exist: it has no events or is deleted. Rejects with
   * STREAM_TOMBSTONED.
   */
  stream(streamId: string): Promise<StreamSummary | null>;

  /**
   * The position of an event of the stream, removed or not. Null if the stream has no such
   * revision, or if it was deleted since it had one.
   */
  positionOf(streamId: string, revision: number): Promise<number | null>;

  /**
   * Appends in the order of the store, in bounded chunks. Forwards: starts at the append that
   * contains `from`, or the first after it. Backwards: starts at the append that contains `from`,
   * or the last before it. Reads a consistent snapshot of what is applied when the iteration
   * begins, without removed events. Chunks may be empty. Ending the iteration early releases its
   * resources. With `streams`, it may leave out the appends of all other streams. It
   * may leave out system events that are not needed, and is then faster where there are many. It
   * may also leave out the events that `types`, or any one of the `lookups`, does not ask for.
   */
  readAll(
    from: number,
    direction: ReadDirection,
    streams?: WantedStreams,
    needsSystem?: NeedsSystem,
    lookups?: readonly Lookup[],
    types?: TypeLookup | null,
  ): AsyncIterable<readonly StoredAppend[]>;

  /**
   * Like {@link readAll} for the appends of one stream, by revision. Empty if the stream does not
   * exist.
   */
  readStream(streamId: string, from: number, direction: ReadDirection): AsyncIterable<readonly StoredAppend[]>;

  /**
   * Like {@link readAll}, but with at least all appends that contain an event matching the query,
   * found through the indexes. The caller tests the events. Chunks may be empty.
   */
  readQuery(
    query: Query,
    from: number,
    direction: ReadDirection,
    lookups?: readonly Lookup[],
  ): AsyncIterable<readonly StoredAppend[]>;

  /** Like {@link readAll} forwards, with only the appends at these ascending positions. */
  readAt(positions: readonly number[]): AsyncIterable<readonly StoredAppend[]>;

  /**
   * Yields what the store has for each position, from the item that contains `from` on, without
   * gaps, in bounded chunks: also removed events, and what is left of reclaimed ones. Only erased
   * content is left out. A removed range may begin before `from`, and end beyond `appliedEnd`.
   */
  records(from: number): AsyncIterable<readonly PageItem[]>;

  /**
   * Answers {@link stream} and {@link readStream} in one piece. Concurrent loads share their reads
   * of the engine. Returns null if the events do not fit into a load, or only {@link readStream}
   * can find them.
   */
  loadStream(load: StreamLoad): Promise<StreamPart | null>;

  /** Answers {@link readQuery} in one piece, like {@link loadStream}. */
  loadQuery(query: Query, from: number, direction: ReadDirection): Promise<readonly StoredAppend[] | null>;

  /** Like {@link loadQuery}, for lookups. It also returns null unless an index has all events. */
  loadIndexed(
    lookups: readonly Lookup[],
    from: number,
    direction: ReadDirection,
  ): Promise<readonly StoredAppend[] | null>;

  /** The indexes as this member has them, including the built-in ones that are off. */
  indexes(): Promise<readonly IndexStatus[]>;

  /**
   * Whether the next chunk of an iteration would have to wait for memory. The iteration would hold
   * its last chunk meanwhile, outside the budget, so end it and begin another. Absent without a
   * budget.
   */
  isShortOfMemory?(): boolean;

  /**
   * Increases whenever an applied change of metadata may have removed events that were read before.
   * 0 if no stream ever had metadata, so that nothing was ever removed.
   */
  readonly removals: number;

  /**
   * The currently visible part of each given stream that has a maximum age or count. Such events
   * expire without a change of {@link removals}.
   */
  expiries(streamIds: readonly string[]): Promise<ReadonlyMap<string, VisibleFrom>>;

  /**
   * The stream's metadata document and the revision of its event. Null if the stream never had
   * metadata. Rejects with STREAM_TOMBSTONED.
   */
  metadata(streamId: string): Promise<StreamDocument | null>;

  /**
   * The first position whose event was created at or after `micros`, or `appliedEnd` if there is
   * none.
   */
  positionAtTime(micros: number): Promise<number>;

  /**
   * Existing streams, in the byte order of their ids: up to `limit` streams whose ids begin with
   * `prefix`, starting after the id `after`, or from the first if it is null. System streams are
   * included only if `prefix` begins with `$`, or if they have inherited events.
   */
  listStreams(
    prefix: string,
    after: string | null,
    limit: number,
    ends?: EndsListing,
  ): Promise<readonly StreamSummary[]>;
}
