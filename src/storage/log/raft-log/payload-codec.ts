/**
 * Encodes and decodes what the Raft log writes, as payloads of the segment log.
 *
 * Layout: src/storage/FORMAT.md, section "Raft log". All numbers are little-endian; 64-bit ones are
 * safe integers. The segment log has verified the bytes, so a payload that does not decode was
 * written by other code, which the caller reports as STORAGE_CORRUPT.
 */
import { assert } from '../../../lib/assert.ts';
import type { ConfState, Entry, HardState } from '../../../raft/messages.ts';
import { isEntryType } from '../../../raft/messages.ts';
import type { PayloadParts } from '../segment-log/types.ts';
import { ByteReader } from './byte-reader.ts';
import { ByteWriter } from './byte-writer.ts';

const KIND = { entry: 1, hardState: 2, snapshot: 3, compaction: 4, checkpoint: 5 } as const;

/** Replaces all entries up to `index`. */
export interface LogBase {
  /**
   * `empty`: nothing is replaced. `compaction`: this member's own state replaces the entries.
   * `snapshot`: the state of another member does.
   */
  readonly origin: 'empty' | 'compaction' | 'snapshot';
  readonly index: number;
  /** Term of the entry at `index`. */
  readonly term: number;
  readonly confState: ConfState;
  /** The data of the snapshot; empty for other origins. */
  readonly data: Uint8Array;
}

/** Everything that a reader must know about the frames before a segment. */
export interface LogCheckpoint {
  readonly hardState: HardState;
  readonly base: LogBase;
  /** Index of the last entry; `base.index` if there is none. */
  readonly lastIndex: number;
}

/** A decoded payload. Its byte arrays are views into the encoded bytes. */
export type RaftPayload =
  | { readonly kind: 'entry'; readonly entry: Entry }
  | { readonly kind: 'hardState'; readonly hardState: HardState }
  | { readonly kind: 'base'; readonly base: LogBase }
  | { readonly kind: 'checkpoint'; readonly checkpoint: LogCheckpoint };

/** Bytes before an entry's data. */
export const ENTRY_HEAD_BYTES = 18;

const HARD_STATE_BYTES = 24;
const ORIGINS = ['empty', 'compaction', 'snapshot'] as const;

/** Encodes the entry without copying its data. */
export function encodeEntry(entry: Entry): PayloadParts {
  const head = new ByteWriter(ENTRY_HEAD_BYTES);
  head.uint8(KIND.entry);
  head.uint8(entry.type);
  head.uint64(entry.term);
  head.uint64(entry.index);
  return entry.data.length === 0 ? [head.bytes] : [head.bytes, entry.data];
}

/** Encodes the hard state as one part. */
export function encodeHardState(hardState: HardState): PayloadParts {
  const writer = new ByteWriter(1 + HARD_STATE_BYTES);
  writer.uint8(KIND.hardState);
  writeHardState(writer, hardState);
  return [writer.bytes];
}

/**
 * Encodes a base, which replaces the entries up to `base.index`. `base.origin` must not be `empty`.
 */
export function encodeBase(base: LogBase): PayloadParts {
  assert(base.origin !== 'empty', 'an empty base is not written');
  const writer = new ByteWriter(1 + baseBytes(base));
  writer.uint8(base.origin === 'snapshot' ? KIND.snapshot : KIND.compaction);
  writeBase(writer, base);
  return [writer.bytes];
}

/** Encodes the checkpoint as one part. Only the first payload of a segment may be a checkpoint. */
export function encodeCheckpoint(checkpoint: LogCheckpoint): PayloadParts {
  const writer = new ByteWriter(1 + HARD_STATE_BYTES + 8 + 1 + baseBytes(checkpoint.base));
  writer.uint8(KIND.checkpoint);
  writeHardState(writer, checkpoint.hardState);
  writer.uint64(checkpoint.lastIndex);
  writer.uint8(ORIGINS.indexOf(checkpoint.base.origin));
  writeBase(writer, checkpoint.base);
  return [writer.bytes];
}

/**
 * Decodes a payload. Null if the bytes are not a valid one, or a number is not a safe integer.
 */
export function decodePayload(bytes: Uint8Array): RaftPayload | null {
  const reader = new ByteReader(bytes);
  const payload = readPayload(reader);
  return reader.failed || (payload?.kind !== 'entry' && reader.left > 0) ? null : payload;
}

function readPayload(reader: ByteReader): RaftPayload | null {
  const kind = reader.uint8() as (typeof KIND)[keyof typeof KIND];
  switch (kind) {
    case KIND.entry: {
      const type = reader.uint8();
      const term = reader.uint64();
      const index = reader.uint64();
      if (!isEntryType(type)) return null;
      return { kind: 'entry', entry: { type, term, index, data: reader.rest() } };
    }
    case KIND.hardState:
      return { kind: 'hardState', hardState: readHardState(reader) };
    case KIND.snapshot:
      return { kind: 'base', base: readBase(reader, 'snapshot') };
    case KIND.compaction:
      return { kind: 'base', base: readBase(reader, 'compaction') };
    case KIND.checkpoint: {
      const hardState = readHardState(reader);
      const lastIndex = reader.uint64();
      const origin = ORIGINS[reader.uint8()];
      if (origin === undefined) return null;
      return { kind: 'checkpoint', checkpoint: { hardState, lastIndex, base: readBase(reader, origin) } };
    }
    default:
      kind satisfies never;
      return null;
  }
}

function writeHardState(writer: ByteWriter, { term, vote, commit }: HardState): void {
  writer.uint64(term);
  writer.uint64(vote);
  writer.uint64(commit);
}

function readHardState(reader: ByteReader): HardState {
  return { term: reader.uint64(), vote: reader.uint64(), commit: reader.uint64() };
}

function baseBytes({ confState, data }: LogBase): number {
  let members = 0;
  for (const ids of memberLists(confState)) members += 4 + 8 * ids.length;
  return 16 + members + 1 + 4 + data.length;
}

function writeBase(writer: ByteWriter, { index, term, confState, data }: LogBase): void {
  writer.uint64(index);
  writer.uint64(term);
  for (const ids of memberLists(confState)) {
    writer.uint32(ids.length);
    for (const id of ids) writer.uint64(id);
  }
  writer.uint8(confState.autoLeave ? 1 : 0);
  writer.uint32(data.length);
  writer.append(data);
}

function readBase(reader: ByteReader, origin: LogBase['origin']): LogBase {
  const index = reader.uint64();
  const term = reader.uint64();
  const voters = readMembers(reader);
  const learners = readMembers(reader);
  const votersOutgoing = readMembers(reader);
  const learnersNext = readMembers(reader);
  const autoLeave = reader.uint8() !== 0;
  // Copied, because it outlives the payload's buffer.
  const data = reader.take(reader.uint32()).slice();
  return { origin, index, term, confState: { voters, learners, votersOutgoing, learnersNext, autoLeave }, data };
}

function memberLists(confState: ConfState): readonly (readonly number[])[] {
  return [confState.voters, confState.learners, confState.votersOutgoing, confState.learnersNext];
}

function readMembers(reader: ByteReader): number[] {
  const count = reader.uint32();
  const ids: number[] = [];
  for (let i = 0; i < count && !reader.failed; i++) ids.push(reader.uint64());
  return ids;
}
