/**
 * Turns a batch of the Raft log into payloads of the segment log, in pieces that each become
 * durable atomically. Pure.
 */
import { StoreError } from '../../../domain/errors.ts';
import type { Entry, Snapshot } from '../../../raft/messages.ts';
import { frameBytes } from '../segment-log/frame.ts';
import { PAYLOAD_BYTES_MAX, payloadLength } from '../segment-log/payload-size.ts';
import type { PayloadParts } from '../segment-log/types.ts';
import type { LogBase, RaftPayload } from './payload-codec.ts';
import { encodeBase, encodeEntry, encodeHardState, ENTRY_HEAD_BYTES } from './payload-codec.ts';
import type { PersistBatch } from './types.ts';

/** Maximum size of an entry's data. */
const ENTRY_BYTES_MAX = PAYLOAD_BYTES_MAX - ENTRY_HEAD_BYTES;
/** Maximum size of a snapshot's data. The log stores a description of the state, not the state. */
export const SNAPSHOT_DATA_BYTES_MAX = 1 << 20;

/** A part of a batch. */
export interface Piece {
  /** Each payload, decoded and encoded. */
  readonly payloads: { readonly payload: RaftPayload; readonly parts: PayloadParts }[];
  /** Size as frames. */
  bytes: number;
}

/**
 * Returns the payloads in this order: snapshot, entries, hard state. A piece is at most about
 * `pieceBytes` long, unless its only entry is longer. Throws INVALID_ARGUMENT when an entry or a
 * snapshot's description is too large.
 */
export function splitBatch({ snapshot, entries = [], hardState }: PersistBatch, pieceBytes: number): Piece[] {
  let piece: Piece = { payloads: [], bytes: 0 };
  const pieces = [piece];
  const add = (payload: RaftPayload, parts: PayloadParts): void => {
    piece.payloads.push({ payload, parts });
    piece.bytes += frameBytes(payloadLength(parts));
  };
  if (snapshot) {
    const base = fromSnapshot(snapshot);
    add({ kind: 'base', base }, encodeBase(base));
  }
  for (const entry of entries) {
    const parts = encodeCheckedEntry(entry);
    if (piece.bytes > 0 && piece.bytes + payloadLength(parts) > pieceBytes) {
      if (hardState) {
        // Term and vote come first, and the commit index never exceeds what a crash may leave.
        const reached = { ...hardState, commit: Math.min(hardState.commit, entry.index - 1) };
        add({ kind: 'hardState', hardState: reached }, encodeHardState(reached));
      }
      piece = { payloads: [], bytes: 0 };
      pieces.push(piece);
    }
    add({ kind: 'entry', entry }, parts);
  }
  if (hardState) add({ kind: 'hardState', hardState }, encodeHardState(hardState));
  return piece.bytes === 0 ? [] : pieces;
}

function encodeCheckedEntry(entry: Entry): PayloadParts {
  if (entry.data.length <= ENTRY_BYTES_MAX) return encodeEntry(entry);
  const message = `A log entry has ${entry.data.length} bytes, but at most ${ENTRY_BYTES_MAX} are allowed.`;
  throw new StoreError('INVALID_ARGUMENT', message, { field: 'entry.data', limit: `${ENTRY_BYTES_MAX} bytes` });
}

function fromSnapshot({ index, term, confState, data }: Snapshot): LogBase {
  if (data.length <= SNAPSHOT_DATA_BYTES_MAX) return { origin: 'snapshot', index, term, confState, data };
  const message = `A snapshot's description has ${data.length} bytes, but at most ${SNAPSHOT_DATA_BYTES_MAX} are allowed.`;
  throw new StoreError('INVALID_ARGUMENT', message, {
    field: 'snapshot.data',
    limit: `${SNAPSHOT_DATA_BYTES_MAX} bytes`,
  });
}
