/**
 * What the steps of an import from another store share: the options, both stores, and the
 * checkpoint from which a later run goes on.
 */
import { GraveyarError } from '../../../client/index.ts';
import type { GraveyarClient } from '../../../client/index.ts';
import type { SourcePosition } from '../../../domain/event.ts';
import { CommandFailure, describeFailure } from '../../../exit/failure.ts';
import type { SourceEvent, SourceStore } from '../../../grpc/kurrent/source/source-store.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { TimeChanges } from '../event-times.ts';
import type { Finding } from './findings.ts';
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
}

export interface MoveContext extends StoreImportOptions {
  readonly source: SourceStore;
  readonly client: GraveyarClient;
  readonly record: MoveRecord;
  readonly ledger: Ledger;
}

/** Identifies an event of the source, so that another source is not taken for the same one. */
export type Anchor = Pick<SourceEvent, 'id' | 'streamId' | 'revision' | 'sourcePosition'>;

/** All events of the source up to `seen` are stored here and verified. Stored as JSON. */
export interface MoveCheckpoint {
  /** The last event that was read, of any stream. */
  readonly seen: Anchor | null;
  /** The last event that was copied. */
  readonly copied: Anchor | null;
  /** The position here after the last copied event. */
  readonly end: number;
  /** The number of copied events. */
  readonly events: number;
  /** The number of comparisons of stream reads while the events were copied. */
  readonly sampled: number;
  readonly times: TimeChanges;
  readonly exclude: readonly string[];
  readonly originalTimes: boolean;
  /** Metadata may have been written with the current time, so later events may lose their times. */
  readonly isFinishing: boolean;
  /** The outcome of the last step, once that has ended. */
  readonly finished: {
    readonly tookOver: boolean;
    /** The last position of the source before the step began. */
    readonly at: SourcePosition | null;
    readonly differences: number;
    /** The first of the differences, which later runs report again. */
    readonly examples: readonly Finding[];
  } | null;
}

/** The advice for a target that cannot be used. */
export const NEW_STORE_ADVICE =
  'import into a new store, started with --await-import if it has authentication or an archive';

/** The target cannot take a move, but perhaps a plain copy. Nothing was written. */
export class CannotMove extends CommandFailure {}

/** Throws the error again, as {@link CannotMove} if the target refuses the record of a move. */
export function asCannotMove(error: unknown): never {
  const isRefusal = error instanceof GraveyarError && ['MEMBER_OUTDATED', 'PERMISSION_DENIED'].includes(error.code);
  throw isRefusal ? new CannotMove(error.message, describeFailure(error).exitCode) : error;
}
