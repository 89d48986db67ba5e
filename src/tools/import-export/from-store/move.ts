/**
 * What the steps of an import from another store share: the options and both stores.
 */
import type { GraveyarClient } from '../../../client/index.ts';
import type { SourceStore } from '../source/source-store.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Ledger } from './ledger.ts';
import type { MoveRecord } from './move-record.ts';

export interface StoreImportOptions {
  /** Streams to leave out. */
  readonly exclude: ReadonlySet<string>;
  /** Leaves the metadata to a later import, which can then add more events. */
  readonly eventsOnly: boolean;
  /** Goes on until it is interrupted. It requires `eventsOnly`. */
  readonly follow: boolean;
  readonly takeOver: boolean;
  readonly originalTimes: boolean;
  readonly dryRun: boolean;
  readonly clock: Clock;
  readonly interrupted: AbortSignal;
  /**
   * Gets the number of events that this run has copied, the fraction of the backlog that it has
   * read, and by how many microseconds the last event is older than the source's newest one.
   */
  readonly onProgress: (events: number, fraction: number, lagMicros: number) => void;
  /** The target has all events that the source had at this monotonic time, in milliseconds. */
  readonly onCaughtUp: (at: number) => void;
  /** Gets a few words on what the import does now. */
  readonly onStatus: (status: string) => void;
  /** Gets a problem that cannot wait for the report. It may contain any text of the source. */
  readonly onWarning: (warning: string) => void;
}

export interface MoveContext extends StoreImportOptions {
  readonly source: SourceStore;
  readonly client: GraveyarClient;
  readonly record: MoveRecord;
  readonly ledger: Ledger;
}

/** The advice for a target that cannot be used. */
export const NEW_STORE_ADVICE =
  'import into a new store, started with --await-import if it has authentication or an archive';
