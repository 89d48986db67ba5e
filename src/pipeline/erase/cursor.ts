/**
 * What the batches of an erasure by selection share. Types only.
 */
import type { RecordedEvent } from '../../domain/event.ts';
import type { Unreached } from '../../domain/removal/erasure.ts';
import type { ArchivedRecords } from '../../storage/ports/backups.ts';
import type { CallerPipeline, EventPipeline } from '../event-pipeline.ts';

/** Where the next batch begins. */
export interface Cursor {
  /** Whether a dry run has counted the events below `end`, so that no later one may be erased. */
  readonly isCounted?: boolean | undefined;
  /** The events from this position on were appended after the selection began. */
  readonly end: number;
  /** A tag or a value goes from `search` to `removed`, and then searches again from `end` on. */
  readonly phase: 'streams' | 'deleted' | 'search' | 'removed' | 'meanwhile' | 'done';
  /** The listing goes on after this stream, and the search at this position. */
  readonly after: string | null;
  readonly from: number;
  /** How far the events of the next stream are counted, if one batch was not enough for that. */
  readonly count?: Count | undefined;
  /** Whether the search has passed events that neither the store nor the archive still has. */
  readonly passedReclaimed?: boolean | undefined;
  readonly unreached?: Unreached | undefined;
  /** With fields, the selection is gone through twice. This is set until the erasure begins. */
  readonly check?: CheckState | undefined;
}

/** See `FieldCheck`. */
export interface CheckState {
  readonly missing: readonly string[];
  readonly seen: number;
}

/** A stream, by its first position, has this many events with content below the revision. */
export type Count = readonly [firstPosition: number, revision: number, events: number];

/** The pipeline with all rights, for the duration of one call. */
export interface Caller {
  readonly system: CallerPipeline;
  readonly signal: AbortSignal;
}

export interface ErasureContext extends Caller {
  readonly system: CallerPipeline & Pick<EventPipeline, 'records'>;
  /** See `Backups.archived`. It is absent if the store has no archive. */
  readonly archived?: ((position: number) => Promise<ArchivedRecords>) | undefined;
  /** An erasure of fields must see each selected event. */
  readonly check?: Record<'takeReadable' | 'takeRemoved', (event: RecordedEvent) => unknown> | undefined;
  /** Whether the call should leave the rest to the next one. */
  readonly isLate: () => boolean;
}
