/**
 * Appends, as requested and as decided. Pure data.
 */
import type { ErasureRequest } from './removal/erasure.ts';
import type { EventId, ProposedEvent } from './event.ts';
import type { Query } from './query/query.ts';
import type { Retention } from './removal/retention.ts';
import type { StoreIdentity } from './store-identity.ts';

/** The state that a stream must be in. */
export type ExpectedVersion =
  | { readonly kind: 'any' }
  | { readonly kind: 'no-stream' }
  /** With `orMetadata`, a stream that has metadata but never had an event exists too. */
  | { readonly kind: 'stream-exists'; readonly orMetadata?: boolean }
  | { readonly kind: 'revision'; readonly revision: number };

/**
 * One stream's part of an append. The kinds differ only in their fields, and have no tag, so that
 * an ordinary append stays an object of three fields.
 */
export type StreamAppend = EventsAppend | ImportAppend | MetadataAppend | DeletionAppend | ErasureAppend;

/** Events for one stream: at least one, and no event id twice. Every kind has these fields. */
export interface BareAppend {
  readonly streamId: string;
  readonly events: readonly ProposedEvent[];
  readonly expectedVersion: ExpectedVersion;
  /** The store that the expected version was read from. By default, any store is accepted. */
  readonly store?: StoreIdentity | undefined;
}

/** An append of any kind, before it gets its expected version. */
export type UnversionedAppend = WithoutVersion<StreamAppend>;
type WithoutVersion<Part> = Part extends unknown ? Omit<Part, 'expectedVersion'> : never;

/** A kind has its own fields, and cannot have those of the other kinds. They read as undefined. */
type Kind<Own> = BareAppend & Own & { readonly [Field in Exclude<KindField, keyof Own>]?: never };
type KindField = keyof (EventsFields & ImportFields & ErasureFields) | keyof SetFields | keyof DeletionFields;

/** New events of an application, or of the store itself. */
export type EventsAppend = Kind<EventsFields>;

interface EventsFields {
  /** Whether the caller asks that a conflict bring the events after the expected version. */
  readonly missedEvents?: boolean;
}

/** Events that keep their time or their revisions from another store. */
export type ImportAppend = Kind<EventsFields & ImportFields>;

interface ImportFields {
  /**
   * When the events were created, in microseconds since the epoch. Undefined: now. The store may
   * take a later or an earlier time, because event times never go back.
   */
  readonly createdAt?: number | undefined;
  /** Only in a sequence: the revision that the first event must get. See `decide-jump.ts`. */
  readonly firstRevision?: number | undefined;
  /** The only event is a placeholder, which is removed at once. It needs `firstRevision`. */
  readonly leavesEmpty?: boolean;
}

/** The single event of a metadata stream (`$$<stream>`), which sets the stream's metadata. */
export type MetadataAppend = Kind<SetFields>;

interface SetFields extends Pick<ImportFields, 'createdAt'> {
  readonly change: 'set';
  /**
   * Whether the caller's API shows a deletion inside the metadata document, so that the document
   * may carry an outdated deletion.
   */
  readonly mayBeWrittenBack?: boolean;
  /** Whether the caller has said nothing about the ACL, so that the change must not remove one. */
  readonly omitsAcl?: boolean;
}

/** The single event of a metadata stream, which deletes the stream. See {@link MetadataChange}. */
export type DeletionAppend = Kind<DeletionFields>;

interface DeletionFields {
  readonly change: 'delete' | 'tombstone';
  /**
   * Whether a `delete` also clears the stream's metadata, except for its ACL. If the stream has
   * metadata but no events, that is all it does.
   */
  readonly clearsMetadata?: boolean;
}

/** The single event of the stream `$erasures`. The leader fills in the event's data. */
export type ErasureAppend = Kind<ErasureFields>;

interface ErasureFields {
  /** What the event erases. The expected version refers to the stream whose events are erased. */
  readonly erasure: ErasureRequest;
}

/**
 * What the event of a metadata stream does to the stream that it describes. The leader fills in the
 * event's metadata, and for a deletion also its data.
 *
 * - `set`: replaces the stream's metadata with the event's data. The expected version refers to the
 *   metadata stream.
 * - `delete`: deletes the stream until its next append. The expected version refers to the stream.
 * - `tombstone`: deletes the stream permanently. The expected version refers to the stream.
 */
export type MetadataChange = (SetFields | DeletionFields)['change'];

/** Fails the append when an event after `afterPosition` matches `query`. Null: any event counts. */
export interface AppendCondition {
  readonly query: Query;
  readonly afterPosition: number | null;
  /**
   * Whether the condition ignores a match in this stream. With `isByField`, only items with fields
   * match. It is asked for each match in turn, until one counts. It may reject, which fails the
   * append. Default: all matches count.
   */
  readonly ignores?: (streamId: string, isByField: boolean) => Promise<boolean>;
}

/** Fails the append unless a stream is in this state. The append need not write to the stream. */
export interface StreamCheck {
  readonly streamId: string;
  readonly expectedVersion: ExpectedVersion;
}

/**
 * One atomic append to one stream (AppendEvent) or to several (AppendTransaction). A stream may
 * have several parts if they only add events, all with different ids. Expected versions refer to
 * the state before the append.
 */
export interface Append {
  readonly streams: readonly StreamAppend[];
  readonly condition: AppendCondition | null;
  /** Default: none. */
  readonly checks?: readonly StreamCheck[];
  /** The feature level that all members must have, or the append fails with MEMBER_OUTDATED. */
  readonly level?: number | undefined;
  /**
   * The store that all expected versions and the condition were read from. By default, any store is
   * accepted.
   */
  readonly store?: StoreIdentity | undefined;
}

/**
 * What an import sends. Each part is an append of its own. The parts are decided in order until one
 * is refused, and only the parts before it have a result.
 */
export interface Sequence extends Pick<Append, 'streams' | 'level' | 'store'> {
  readonly condition?: never;
}

/** The streams that an append or a sequence touches. */
export type AppendParts = Pick<Append, 'streams' | 'checks'>;

/** The place of one stream's part of an append. Revisions and positions are inclusive. */
export interface AppendResult {
  readonly firstRevision: number;
  readonly lastRevision: number;
  readonly firstPosition: number;
  readonly lastPosition: number;
  /** True when the events existed before this append. */
  readonly duplicate: boolean;
  /** Whether the events are the first ones since their stream was deleted. */
  readonly recreated?: true;
}

/** The end of a stream that exists. */
export interface StreamHead {
  /**
   * Identifies the stream in keys. It is the position of the stream's first event, so it is unique
   * and the same on every replica.
   */
  readonly streamNumber: number;
  readonly lastRevision: number;
  readonly lastPosition: number;
}

/** One stream's part of a decided append. Its place is final, and it is not validated again. */
export interface DecidedAppend {
  readonly streamId: string;
  readonly streamNumber: number;
  readonly firstRevision: number;
  readonly firstPosition: number;
  /** Microseconds since the epoch. */
  readonly createdAt: number;
  readonly events: readonly ProposedEvent[];
  /**
   * Whether the next append belongs to the same transaction: readers see both or neither. Default
   * false.
   */
  readonly continues?: boolean;
}

/** What must be loaded to decide an append. */
export interface DecisionNeed {
  /** Streams whose heads are needed, each with the events whose ids to look up in it. */
  readonly streams: ReadonlyMap<string, readonly Pick<ProposedEvent, 'id'>[]>;
  /** Streams whose metadata documents are needed. Default: none. */
  readonly documents?: readonly string[];
  /**
   * The highest first revision that an append names, by stream id. A stream that ends before it may
   * jump, so its document and the head of its metadata stream are needed too. Default: none.
   */
  readonly firstRevisions?: ReadonlyMap<string, number>;
}

/**
 * The facts loaded for a {@link DecisionNeed}, complete: a stream or id that is missing from a map
 * does not exist.
 */
export interface DecisionFacts {
  readonly heads: ReadonlyMap<string, StreamHead>;
  /** Retentions of the needed streams, except those that remove nothing. */
  readonly retentions: ReadonlyMap<string, Retention>;
  /** Metadata documents, by the id of the stream that they describe. */
  readonly documents: ReadonlyMap<string, Uint8Array>;
  /** Revisions of existing events, by stream id and event id. */
  readonly revisions: ReadonlyMap<string, ReadonlyMap<EventId, number>>;
}
