/**
 * Encodes Raft messages. Every replicated byte passes through here, so the code is written by hand:
 * it computes the size before it writes the first byte, and copies entry data only once. A test
 * compares it with the generated code.
 */
import { ENTRY, RAFT, RAFT_MESSAGES } from '../../../lib/protobuf/tags.ts';
import {
  bytesLength,
  fieldLength,
  numberLength,
  writeBytes,
  writeField,
  writeHead,
  writeNumber,
} from '../../../lib/protobuf/write-fields.ts';
import type { Entry, Message, Snapshot } from '../../../raft/messages.ts';
import { Snapshot as SnapshotMessage } from '../../../wire/gen/graveyar/raft/v1/message.ts';

/** A message with its serialized size. */
export interface SizedMessage {
  readonly message: Message;
  /** Bytes of the serialized RaftMessage. */
  readonly size: number;
}

function entrySize({ type, term, index, data }: Entry): number {
  return numberLength(type) + numberLength(term) + numberLength(index) + bytesLength(data);
}

function snapshotBytes({ index, term, confState, data }: Snapshot): Uint8Array {
  return SnapshotMessage.encode({
    index,
    term,
    data: Buffer.from(data),
    confState: {
      voters: [...confState.voters],
      learners: [...confState.learners],
      votersOutgoing: [...confState.votersOutgoing],
      learnersNext: [...confState.learnersNext],
      autoLeave: confState.autoLeave,
    },
  }).finish();
}

/** Bytes of the serialized RaftMessage. */
export function messageSize(message: Message): number {
  let size =
    numberLength(message.type) +
    numberLength(message.to) +
    numberLength(message.from) +
    numberLength(message.term) +
    numberLength(message.logTerm) +
    numberLength(message.index) +
    numberLength(message.commit) +
    (message.reject ? 2 : 0) +
    numberLength(message.rejectHint);
  for (const entry of message.entries) size += fieldLength(entrySize(entry));
  if (message.snapshot !== null) size += fieldLength(snapshotBytes(message.snapshot).length);
  return size + bytesLength(message.context);
}

/** Encodes a RaftMessages with these messages, after `head` bytes that the caller fills in. */
export function encodeMessages(messages: readonly SizedMessage[], head = 0): Buffer {
  let total = head;
  for (const { size } of messages) total += fieldLength(size);
  const target = Buffer.allocUnsafe(total);
  let at = head;
  for (const { message, size } of messages) {
    at = writeMessage(target, writeHead(target, at, RAFT_MESSAGES, size), message);
  }
  return target;
}

function writeMessage(target: Buffer, start: number, message: Message): number {
  let at = writeNumber(target, start, RAFT.type, message.type);
  at = writeNumber(target, at, RAFT.to, message.to);
  at = writeNumber(target, at, RAFT.from, message.from);
  at = writeNumber(target, at, RAFT.term, message.term);
  at = writeNumber(target, at, RAFT.logTerm, message.logTerm);
  at = writeNumber(target, at, RAFT.index, message.index);
  for (const entry of message.entries) {
    at = writeHead(target, at, RAFT.entries, entrySize(entry));
    at = writeNumber(target, at, ENTRY.type, entry.type);
    at = writeNumber(target, at, ENTRY.term, entry.term);
    at = writeNumber(target, at, ENTRY.index, entry.index);
    at = writeBytes(target, at, ENTRY.data, entry.data);
  }
  at = writeNumber(target, at, RAFT.commit, message.commit);
  if (message.snapshot !== null) at = writeField(target, at, RAFT.snapshot, snapshotBytes(message.snapshot));
  at = writeNumber(target, at, RAFT.reject, message.reject ? 1 : 0);
  at = writeNumber(target, at, RAFT.rejectHint, message.rejectHint);
  return writeBytes(target, at, RAFT.context, message.context);
}
