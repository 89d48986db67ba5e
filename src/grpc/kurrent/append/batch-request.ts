/**
 * Decodes the requests of BatchAppend. Written by hand, because the generated code copies all
 * bytes, and builds bigints for the correlation id. Knows the field numbers of
 * BatchAppendReq (streams.proto). Bytes are views into the message.
 */
import type { ProposedEvent } from '../../../domain/event.ts';
import { isStoreError } from '../../../domain/errors.ts';
import type { StoreError } from '../../../domain/errors.ts';
import { invalidArgument } from '../../../domain/validate/validate-text.ts';
import { UUID } from '../../../wire/gen/bigint/kurrent/v1/shared.ts';
import type { StreamIdentifier } from '../../../wire/gen/bigint/kurrent/v1/shared.ts';
import type { BatchAppendReq_Options } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { asBuffer, decodeRequest, skip, withLargeNumbers } from '../../../wire/request-reader.ts';
import type { RequestReader } from '../../../wire/request-reader.ts';
import { readProposedEvent } from './proposed-event.ts';

/** The options of an append. */
export interface BatchOptions extends Omit<BatchAppendReq_Options, 'deadlineOption'> {
  /** Infinity: there is no deadline. */
  deadlineMillis: number;
  /** Whether the deadline counts from the arrival of the request, and not from the epoch. */
  isRelative: boolean;
}

export interface BatchRequest {
  /** The message UUID, which the answer repeats. */
  readonly correlationId: Uint8Array;
  readonly options: BatchOptions | undefined;
  readonly events: ProposedEvent[];
  /** Why one of the events is invalid. Undefined: none is. */
  readonly invalid: StoreError | undefined;
  readonly isFinal: boolean;
}

/** The tags of BatchAppendReq, and of the messages in it. */
const REQUEST = { correlationId: 0x0a, options: 0x12, messages: 0x1a, isFinal: 0x20 } as const;
const OPTIONS = { stream: 0x0a, revision: 0x10, deadlineAt: 0x32, deadlineIn: 0x3a } as const;
const EXPECTED = { noStream: 0x1a, any: 0x22, streamExists: 0x2a } as const;
const TIME = { seconds: 0x08, nanos: 0x10 } as const;
const IDENTIFIER = { streamName: 0x1a } as const;
const MESSAGE = { id: 0x0a, metadata: 0x12, customMetadata: 0x1a, data: 0x22 } as const;
const ENTRY = { key: 0x0a, value: 0x12 } as const;

const NO_BYTES: Buffer = Buffer.alloc(0);
const STATES = new Map<number, BatchOptions['expectedStreamPosition']>([
  [EXPECTED.noStream, { $case: 'noStream', noStream: {} }],
  [EXPECTED.any, { $case: 'any', any: {} }],
  [EXPECTED.streamExists, { $case: 'streamExists', streamExists: {} }],
]);
const decoder = withLargeNumbers({ decode });

/** Throws INVALID_ARGUMENT when the message cannot be answered. */
export function readBatchRequest(message: Uint8Array): BatchRequest {
  return decodeRequest(decoder, message);
}

function decode(reader: RequestReader): BatchRequest {
  const events: ProposedEvent[] = [];
  let correlationId: Uint8Array = NO_BYTES;
  let options: BatchOptions | undefined;
  let invalid: StoreError | undefined;
  let isFinal = false;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === REQUEST.correlationId) correlationId = reader.bytes();
    else if (tag === REQUEST.options) options = readOptions(reader, reader.nestedEnd(reader.len));
    else if (tag === REQUEST.messages && invalid === undefined)
      invalid = addEvent(reader, reader.nestedEnd(reader.len), events);
    else if (tag === REQUEST.isFinal) isFinal = reader.bool();
    else skip(reader, tag);
  }
  if (correlationId.length === 0) throw invalidArgument('correlation_id', 'must be set');
  return { correlationId, options, events, invalid, isFinal };
}

function readOptions(reader: RequestReader, end: number): BatchOptions {
  const options: BatchOptions = {
    streamIdentifier: undefined,
    expectedStreamPosition: undefined,
    deadlineMillis: Infinity,
    isRelative: false,
  };
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === OPTIONS.stream) {
      options.streamIdentifier = readIdentifier(reader, reader.nestedEnd(end));
    } else if (tag === OPTIONS.revision) {
      options.expectedStreamPosition = { $case: 'streamPosition', streamPosition: BigInt(reader.uint64()) };
    } else if (tag === OPTIONS.deadlineAt || tag === OPTIONS.deadlineIn) {
      options.deadlineMillis = readMillis(reader, reader.nestedEnd(end));
      options.isRelative = tag === OPTIONS.deadlineIn;
    } else {
      options.expectedStreamPosition = STATES.get(tag) ?? options.expectedStreamPosition;
      skip(reader, tag);
    }
  }
  reader.expectEnd(end);
  return options;
}

/** Reads a Timestamp or a Duration, which have the same fields. */
function readMillis(reader: RequestReader, end: number): number {
  let seconds = 0;
  let nanos = 0;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === TIME.seconds) seconds = Number(reader.int64());
    else if (tag === TIME.nanos) nanos = reader.int32();
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  return seconds * 1000 + nanos / 1_000_000;
}

function readIdentifier(reader: RequestReader, end: number): StreamIdentifier {
  let streamName = NO_BYTES;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === IDENTIFIER.streamName) streamName = asBuffer(reader.bytes());
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  return { streamName };
}

/** Returns why the event cannot be added, if so. */
function addEvent(reader: RequestReader, end: number, events: ProposedEvent[]): StoreError | undefined {
  const metadata: Record<string, string> = {};
  let id: UUID | undefined;
  let customMetadata = NO_BYTES;
  let data = NO_BYTES;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === MESSAGE.id) id = UUID.decode(reader, reader.uint32());
    else if (tag === MESSAGE.metadata) readEntry(reader, reader.nestedEnd(end), metadata);
    else if (tag === MESSAGE.customMetadata) customMetadata = asBuffer(reader.bytes());
    else if (tag === MESSAGE.data) data = asBuffer(reader.bytes());
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  try {
    events.push(readProposedEvent({ id, metadata, customMetadata, data }));
    return undefined;
  } catch (error) {
    if (isStoreError(error)) return error;
    throw error;
  }
}

function readEntry(reader: RequestReader, end: number, metadata: Record<string, string>): void {
  let key = '';
  let value = '';
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === ENTRY.key) key = reader.name();
    else if (tag === ENTRY.value) value = reader.name();
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  if (key === 'type') metadata['type'] = value;
  else if (key === 'content-type') metadata['content-type'] = value;
}
