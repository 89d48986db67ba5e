/**
 * The two ends of a copy, independent of their engines, and the note that marks a target as
 * incomplete.
 */
import * as z from 'zod';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { decodeChecked, encodeChecked } from '../../lib/text/checked-json.ts';
import { corruption } from '../../storage/record/corruption.ts';
import type { EventState } from '../../storage/state/event-state.ts';
import type { KeyValueReader } from '../../storage/key-value/key-value.ts';
import type { RecordSink } from '../../storage/ports/record-source.ts';

/** A copy must not begin, continue or be completed. The message says why, and what to do. */
export class CopyRefused extends Error {
  override readonly name = 'CopyRefused';
}

/** A store that is only read. */
export interface CopySource {
  readonly identity: StoreIdentity;
  /** Names the replica. Replicas of one store differ in what they have reclaimed. */
  readonly replica: string;
  readonly reader: KeyValueReader;
  /** Number of events when the source was opened. All of them are committed. */
  readonly end: number;
  /** Whether other members may have later events. */
  readonly mayLag: boolean;
  /**
   * This method is for a source whose servers may be reclaiming. It returns the number of events
   * that explain everything that was missing in the pages read so far. The number may be above
   * `end`, and is 0 if no page was rewritten.
   */
  readonly rewrittenAt?: () => number;
  /** Rejects with CopyRefused if this replica has events beyond `end`, or may get them. */
  assertStopped(): Promise<void>;
  close(): Promise<void>;
}

/** A store being written. No server starts on it before {@link CopyTarget.complete}. */
export interface CopyTarget extends RecordSink {
  readonly identity: StoreIdentity;
  /** A group ends when it has this many bytes or positions. */
  readonly groupsEndAt: { readonly bytes: number; readonly positions: number };
  /** Only for reading. */
  readonly state: EventState;
  /**
   * The events below this position were verified by an earlier attempt. A restore notes that only
   * when it refuses the events that follow.
   */
  readonly verified: number;
  /** Durably records that all events are verified. */
  noteVerified(): Promise<void>;
  /** Lets servers start, in one atomic step. */
  complete(): Promise<void>;
  close(): Promise<void>;
}

/** What a target is opened for. */
export interface CopyPurpose {
  /** See `CopySource.replica`. */
  readonly replica: string;
  /** The identity for a new target. With null, the target gets a random identity. */
  readonly kept: StoreIdentity | null;
  /** The only member of a directory; see `ForkOptions`. Default: `node-1`, without an owner. */
  readonly member?: { readonly name: string; readonly owner: string | null } | undefined;
}

const NOTE = z.object({ replica: z.string(), keepsIdentity: z.boolean(), verified: z.int().nonnegative() });

/** The note of an incomplete target, as JSON. */
export function encodeNote({ replica, kept }: CopyPurpose, verified: number): string {
  return encodeChecked({ replica, keepsIdentity: kept !== null, verified });
}

/**
 * The verified position in the note of a target; `text` is null if it has none. Throws CopyRefused
 * unless the target is an incomplete copy for this purpose.
 */
export function verifiedIn(text: string | null, { replica, kept }: CopyPurpose): number {
  if (text === null) {
    throw new CopyRefused(
      'the target has a store already: a copy into it was completed, or a server has used it; copy into a new directory or keyspace',
    );
  }
  const note = decodeChecked(text, NOTE);
  if (note === null) throw corruption('note of the incomplete copy', 'it cannot be read');
  if (note.replica !== replica) {
    throw new CopyRefused(
      `the target is an incomplete copy of ${note.replica}, but the source is ${replica}: repeat the earlier command, or use a new directory or keyspace`,
    );
  }
  if (note.keepsIdentity !== (kept !== null)) {
    const how = note.keepsIdentity ? 'with' : 'without';
    throw new CopyRefused(`this copy was begun ${how} --keep-identity, and must be continued ${how} it`);
  }
  return note.verified;
}

/** What a directory or keyspace holds. No server starts on an incomplete copy or restore. */
export type PlaceContent = 'nothing' | 'incomplete' | 'store';
