/**
 * The port behind what the Cluster service offers for backups: the records of a running store, and
 * the state of its continuous archive. Types only.
 */
import type { Moments } from '../domain/removal/archive-checkpoint.ts';
import type { Ancestor, StoreIdentity } from '../domain/store-identity.ts';
import type { PageItem } from '../record/removed-records.ts';

/** Which records to read. */
export interface RecordRead {
  /** Null: none; only the identity and the end are wanted. */
  readonly from: number | null;
  /** The end of a transaction. Null: the end of everything that was acknowledged. */
  readonly end: number | null;
  /** Any other store rejects with STORE_CHANGED. Absent: any store will do. */
  readonly store?: StoreIdentity | undefined;
}

/** A part of a {@link RecordRead}. The first one has no items. */
export interface RecordBatch {
  readonly store: StoreIdentity;
  /** Only in the first one. */
  readonly ancestors?: readonly Ancestor[];
  readonly end: number;
  /** Only in the first one. See `current_at` in cluster.proto. */
  readonly currentAt?: number | undefined;
  readonly items: readonly PageItem[];
  /** See `LiveRecordSource`. Never decreases. */
  readonly consistentFrom: number;
}

/** The continuous archive, as this member knows it. See `ArchiveState` in cluster.proto. */
export interface ArchiveStatus {
  readonly target: string;
  readonly archivedEvents: number;
  readonly oldestUnarchivedMillis: number;
  readonly restorable: Moments | null;
  readonly lost: readonly Moments[];
  /** Null: archiving works. */
  readonly error: string | null;
}

/** How far an erasure has reached the archive. See `ErasingArchive` in cluster.proto. */
export interface ArchiveErasure {
  readonly target: string;
  readonly done: boolean;
  readonly error: string | null;
  readonly caveat: string | null;
}

export interface Backups {
  /**
   * Reads what the store has for each position, without erased content. Rejects like a read of all
   * streams. Checks no rights.
   */
  records(read: RecordRead, signal: AbortSignal): AsyncIterable<RecordBatch>;
  /** Null: the store is not archived, and this member has no target. Contacts nobody. */
  archive(): ArchiveStatus | null;
  /** For every erasure up to this position. Null: the store has no archive. */
  erasure(position: number): Promise<ArchiveErasure | null>;
}

/** The moments that cannot be archived from this member, because its disk was full. */
export interface Overrun extends Moments {
  /** Of the first record that was reclaimed before it was archived. */
  readonly position: number;
}
