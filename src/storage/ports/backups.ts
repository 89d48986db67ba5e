/**
 * The port behind what the Cluster service offers for backups: the records of a running store, and
 * the state of its continuous archive. Types only.
 */
import type { ArchivePeriod } from '../../domain/removal/archive-checkpoint.ts';
import type { Ancestor, StoreIdentity } from '../../domain/store-identity.ts';
import type { PageItem } from '../record/removed-records.ts';

/** Which records to read. */
export interface RecordRead {
  /**
   * The position at which to begin. Null asks for no records, but only for the identity and the
   * end.
   */
  readonly from: number | null;
  /**
   * The position at which to stop, which must end a transaction. Null stands for the end of
   * everything that was acknowledged.
   */
  readonly end: number | null;
  /** Any other store rejects with STORE_CHANGED. If this is absent, any store will do. */
  readonly store?: StoreIdentity | undefined;
}

/** A part of a {@link RecordRead}. The first batch has no items. */
export interface RecordBatch {
  readonly store: StoreIdentity;
  /** The lineages from which the store descends. Only the first batch has this field. */
  readonly ancestors?: readonly Ancestor[];
  readonly end: number;
  /** Only the first batch has this field. See `current_at` in cluster.proto. */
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
  readonly secondsLeft?: number | undefined;
  readonly restorable: ArchivePeriod | null;
  readonly lost: readonly ArchivePeriod[];
  /** Null means that archiving works. */
  readonly error: string | null;
}

/** How far an erasure has reached the archive. See `ErasingArchive` in cluster.proto. */
export interface ArchiveErasure {
  readonly target: string;
  readonly done: boolean;
  readonly error: string | null;
  readonly caveat: string | null;
  /** The other lineages of the target that keep erased content, until they are retired. */
  readonly unretired?: readonly string[];
}

/** The items of one file of the archive. Null means that it has not reached them yet. */
export type ArchivedRecords = readonly PageItem[] | 'unreadable' | null;

export interface Backups {
  /**
   * Reads what the store has for each position, without erased content. Rejects like a read of all
   * streams. Checks no rights.
   */
  records(read: RecordRead, signal: AbortSignal): AsyncIterable<RecordBatch>;
  /** Returns null if the store is not archived, and this member has no target. Contacts nobody. */
  archive(): ArchiveStatus | null;
  /** Reports on all erasures up to this position. Returns null if the store has no archive. */
  erasure(position: number, signal: AbortSignal): Promise<ArchiveErasure | null>;
  /**
   * Returns the file of the continuous archive that has this position, with removed events and with
   * content that waits for its erasure. Only the leader can. It is absent without a target.
   */
  readonly archived?: ((position: number, signal: AbortSignal) => Promise<ArchivedRecords>) | undefined;
}

/** The moments that cannot be archived from this member, because its disk was full. */
export interface Overrun extends ArchivePeriod {
  /** The position of the first record that was reclaimed before it was archived. */
  readonly position: number;
}
