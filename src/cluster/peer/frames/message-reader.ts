/**
 * Decodes Raft messages. Entry data and contexts are views into the received bytes. Knows the field
 * numbers of RaftMessage (graveyar.raft.v1). The receiver checks whether a message makes sense
 * (`src/cluster/checks`).
 */
import { ENTRY, RAFT, RAFT_MESSAGES } from '../../../lib/protobuf/tags.ts';
import type { Entry, Message, MessageType, Snapshot } from '../../../raft/messages.ts';
import { EMPTY_CONF_STATE } from '../../../raft/messages.ts';
import { Snapshot as SnapshotMessage } from '../../../wire/gen/graveyar/raft/v1/message.ts';
import { decodeRequest, RequestReader, skip } from '../../../wire/request-reader.ts';

const noBytes: Uint8Array = new Uint8Array(0);
const noEntries: readonly Entry[] = [];

/** Decodes a serialized RaftMessages. Throws INVALID_ARGUMENT. */
export function readMessages(bytes: Uint8Array): Message[] {
  return decodeRequest({ decode: readAll }, bytes);
}

/** Decodes one serialized RaftMessage. Throws INVALID_ARGUMENT. */
export function readMessage(bytes: Uint8Array): Message {
  return decodeRequest({ decode: (reader) => readRaftMessage(reader, reader.len) }, bytes);
}

function readAll(reader: RequestReader): Message[] {
  const messages: Message[] = [];
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === RAFT_MESSAGES) messages.push(readRaftMessage(reader, reader.nestedEnd(reader.len)));
    else skip(reader, tag);
  }
  reader.expectEnd(reader.len);
  return messages;
}

function readRaftMessage(reader: RequestReader, end: number): Message {
  let entries: Entry[] | null = null;
  let snapshot: Snapshot | null = null;
  let context: Uint8Array = noBytes;
  let reject = false;
  /** By field number. */
  const numbers = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === RAFT.entries) (entries ??= []).push(readEntry(reader, reader.nestedEnd(end)));
    else if (tag === RAFT.snapshot) snapshot = readSnapshot(reader.bytes());
    else if (tag === RAFT.reject) reject = reader.safeInteger() !== 0;
    else if (tag === RAFT.context) context = reader.bytes();
    else if ((tag & 7) === 0 && tag >>> 3 < numbers.length && tag !== 0) numbers[tag >>> 3] = reader.safeInteger();
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  const [, type = 0, to = 0, from = 0, term = 0, logTerm = 0, index = 0, , commit = 0, , , rejectHint = 0] = numbers;
  return {
    type: type as MessageType,
    to,
    from,
    term,
    logTerm,
    index,
    entries: entries ?? noEntries,
    commit,
    snapshot,
    reject,
    rejectHint,
    context,
  };
}

function readEntry(reader: RequestReader, end: number): Entry {
  let type = 0;
  let term = 0;
  let index = 0;
  let data: Uint8Array = noBytes;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === ENTRY.type) type = reader.safeInteger();
    else if (tag === ENTRY.term) term = reader.safeInteger();
    else if (tag === ENTRY.index) index = reader.safeInteger();
    else if (tag === ENTRY.data) data = reader.bytes();
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  return { type: type as Entry['type'], term, index, data };
}

function readSnapshot(bytes: Uint8Array): Snapshot {
  const { index, term, confState, data } = SnapshotMessage.decode(new RequestReader(bytes));
  return { index, term, confState: confState ?? EMPTY_CONF_STATE, data };
}
