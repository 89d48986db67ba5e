/**
 * Size and time limits of the peer protocol.
 */
import { limits } from '../../domain/limits.ts';
import { KiB, MiB } from '../../lib/sizes.ts';

/**
 * The newest version of the protocol that this member speaks. Raised when members of the old and
 * the new version cannot understand each other.
 */
export const PROTOCOL_VERSION = 2;

/**
 * The oldest version that it speaks. Two members understand each other when their windows overlap.
 * A release speaks at least the newest version of the release before it, so that a rolling upgrade
 * works.
 */
export const OLDEST_PROTOCOL_VERSION = 2;

/** A frame from a process that has not proved that it is a member. */
export const GUEST_PAYLOAD_MAX = 16 * KiB;

/** A request from a member, and its answer. */
export const REQUEST_PAYLOAD_MAX = 128 * KiB;

/** A frame of Raft messages without entries. */
export const CONTROL_PAYLOAD_MAX = 2 * MiB;

/**
 * A frame with entries or snapshot records. One entry may hold a group that was almost full when
 * its last append, of maximum size, was added.
 */
export const RECORDS_PAYLOAD_MAX = 3 * limits.requestBytes;

/**
 * Raft messages are batched into one frame up to this size. A larger message gets its own frame.
 */
export const BATCH_BYTES = 1 * MiB;

/** Memory for a chunk of a snapshot whose size is not known yet. Most have about this size. */
export const SNAPSHOT_CHUNK_MEMORY = 1 * MiB;

const SNAPSHOT_WINDOW_MAX = 8 * MiB;

/**
 * How many bytes of a snapshot may be sent but not confirmed, or received but not applied, if a
 * member has `memory` bytes for all snapshots.
 */
export function snapshotWindow(memory: number): number {
  return Math.min(SNAPSHOT_WINDOW_MAX, memory);
}

/** From the first byte to the end of the handshake. A connection that takes longer is closed. */
export const HANDSHAKE_MILLIS = 3_000;

/** How long a guest may wait for its answer: being added takes a configuration change. */
export const GUEST_MILLIS = 30_000;

/** A snapshot transfer in which no byte arrives for this long is aborted. */
export const SNAPSHOT_STALL_MILLIS = 15_000;
