/**
 * Encodes Raft messages. Every replicated byte passes through here, so the code is written by hand:
 * it computes the size before it writes the first byte, and copies entry data only once. Knows the
 * field numbers of RaftMessages and of the messages in it (graveyar.raft.v1); a test compares it
 * with the generated code.
 */
import { varintLength, writeVarint } from '../../../lib/varint.ts';
import type { Entry, Message, Snapshot } from '../../../raft/messages.ts';
import { Snapshot as SnapshotMessage } from '../../../wire/gen/graveyar/raft/v1/message.ts';

/** A message with its serialized size. */
export interface SizedMessage {
  readonly message: Message;
  /** Bytes of the serialized RaftMessage. */
  readonly size: number;
}

/** Size of a number field with a one-byte tag. A field with the value 0 is omitted. */
function numberSize(value: number): number {
  return value === 0 ? 0 : 1 + varintLength(value);
}

function bytesSize(length: number): number {
  return 1 + varintLength(length) + length;
}

function entrySize({ type, term, index, data }: Entry): number {
  const dataSize = data.length === 0 ? 0 : bytesSize(data.length);
  return numberSize(type) + numberSize(term) + numberSize(index) + dataSize;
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
    numberSize(message.type) +
    numberSize(message.to) +
    numberSize(message.from) +
    numberSize(message.term) +
    numberSize(message.logTerm) +
    numberSize(message.index) +
    numberSize(message.commit) +
    (message.reject ? 2 : 0) +
    numberSize(message.rejectHint);
  for (const entry of message.entries) size += bytesSize(entrySize(entry));
  if (message.snapshot !== null) size += bytesSize(snapshotBytes(message.snapshot).length);
  if (message.context.length > 0) size += bytesSize(message.context.length);
  return size;
}

/** Encodes a RaftMessages with these messages, after `head` bytes that the caller fills in. */
export function encodeMessages(messages: readonly SizedMessage[], head = 0): Buffer {
  let total = head;
  for (const { size } of messages) total += bytesSize(size);
  const writer = new Writer(total, head);
  for (const { message, size } of messages) {
    writer.tagAndNumber(18, size);
    writer.message(message);
  }
  return writer.bytes;
}

/** Writes into a buffer of precomputed size. */
class Writer {
  readonly bytes: Buffer;
  #at: number;

  constructor(size: number, at: number) {
    this.#at = at;
    this.bytes = Buffer.allocUnsafe(size);
  }

  message(message: Message): void {
    this.number(8, message.type);
    this.number(16, message.to);
    this.number(24, message.from);
    this.number(32, message.term);
    this.number(40, message.logTerm);
    this.number(48, message.index);
    for (const entry of message.entries) {
      this.tagAndNumber(58, entrySize(entry));
      this.#entry(entry);
    }
    this.number(64, message.commit);
    if (message.snapshot !== null) this.field(74, snapshotBytes(message.snapshot));
    this.number(80, message.reject ? 1 : 0);
    this.number(88, message.rejectHint);
    if (message.context.length > 0) this.field(98, message.context);
  }

  #entry({ type, term, index, data }: Entry): void {
    this.number(8, type);
    this.number(16, term);
    this.number(24, index);
    if (data.length > 0) this.field(34, data);
  }

  number(tag: number, value: number): void {
    if (value !== 0) this.tagAndNumber(tag, value);
  }

  field(tag: number, value: Uint8Array): void {
    this.tagAndNumber(tag, value.length);
    this.bytes.set(value, this.#at);
    this.#at += value.length;
  }

  tagAndNumber(tag: number, value: number): void {
    this.bytes[this.#at] = tag;
    this.#at = writeVarint(this.bytes, this.#at + 1, value);
  }
}
