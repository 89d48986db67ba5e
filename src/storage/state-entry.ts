/**
 * What the log gives the event state to apply. Types only.
 */
import type { EncodedGroup } from './record/group.ts';

/** The parts of a log entry that concern the state. */
export interface StateEntry {
  readonly index: number;
  readonly term: number;
  /** Null for an entry without appends, which only advances the applied index. */
  readonly group: EncodedGroup | null;
  /** The configuration in force from this entry on; opaque here. */
  readonly confState?: Uint8Array;
}

/** The log position that a snapshot of another member's state represents. */
export interface InstalledSnapshot {
  readonly index: number;
  readonly term: number;
  /** The configuration as of `index`; opaque here. */
  readonly confState: Uint8Array;
  /** Number of events as of `index`. */
  readonly nextPosition: number;
}
